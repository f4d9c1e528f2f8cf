/** The defence against padding must not close or stall the channels of honest peers, whose bursts look the same. */
import { describe, expect, it } from 'vitest';
import { channelOf, openBetween } from '../harness/endings/endings.ts';
import { meshOf, withCoins } from '../harness/losses/attacks.ts';
import { apiOf, endOfPayment, pays } from '../harness/opening/trio.ts';

describe.each([
  { format: 'zero-fee', utxosSat: [20_000n], count: 30, tags: [] },
  { format: 'zero-fee', utxosSat: [], count: 110, tags: ['long'] },
  { format: 'anchors', utxosSat: [20_000n], count: 120, tags: ['long'] },
  { format: 'anchors', utxosSat: [], count: 120, tags: ['long'] },
])('two nodes with a $format channel and UTXOs of $utxosSat sat', ({ format, utxosSat, count, tags }) => {
  it('settle bursts both ways, beside a large HTLC that fails in the end', { timeout: 300_000, tags }, async () => {
    const mesh = await meshOf('bursts', ['alice', 'bob'], { zeroFee: format === 'zero-fee' });
    const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
    await openBetween(mesh, alice, bob, 4_000_000n, 2_000_000_000n);
    for (const node of [alice, bob]) await withCoins(mesh, node, utxosSat);
    const both = [
      [alice, bob],
      [bob, alice],
    ] as const;
    const held = await Promise.all(
      both.map(async ([payer, payee]) => {
        const { invoice, paymentHash } = await mesh.outcome(apiOf(payee).holdinvoice({ amountMsat: 100_000_000n }));
        void apiOf(payer)
          .pay({ invoice: invoice! })
          .catch(() => {});
        return paymentHash;
      }),
    );
    await mesh.runFor(1_000);
    expect([alice, bob].map(({ node }) => node.risk.report().partsSat.unbacked)).toEqual([100_000n, 100_000n]);

    const burst = both.flatMap(([payer, payee]) =>
      Array.from({ length: count }, () => ({ payer, begun: mesh.keysend(payer, payee, 500_000n) })),
    );
    const statuses = new Set<string>();
    for (const { payer, begun } of burst) statuses.add((await endOfPayment(mesh, payer, begun)).status);
    for (const [place, [, payee]] of both.entries())
      await mesh.outcome(apiOf(payee).cancelinvoice({ paymentHash: held[place]! }));
    await mesh.runFor(5_000);

    expect([...statuses]).toEqual(['succeeded']);
    const { lifecycle, htlcs } = channelOf(alice, bob);
    expect([lifecycle, htlcs.size]).toEqual(['normal', 0]);
    expect(await pays(mesh, bob, alice)).toBe('succeeded');
  });
});
