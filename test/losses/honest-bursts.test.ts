/** The defence against padding must not close or stall the channels of honest peers, whose bursts look the same. */
import { describe, expect, it } from 'vitest';
import { channelOf, openBetween } from '../harness/endings/endings.ts';
import { meshOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { apiOf, endOfPayment, pays } from '../harness/opening/trio.ts';

describe.each([
  { format: 'zero-fee', utxosSat: [20_000n], count: 30, tags: [] },
  { format: 'zero-fee', utxosSat: [], count: 110, tags: ['long'] },
  { format: 'anchors', utxosSat: [20_000n], count: 120, tags: ['long'] },
  { format: 'anchors', utxosSat: [], count: 120, tags: ['long'] },
])('two nodes with a $format channel and UTXOs of $utxosSat sat', ({ format, utxosSat, count, tags }) => {
  it('settle bursts both ways, beside a large HTLC that fails in the end', { tags }, async () => {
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

describe('a payee without UTXOs, whose allowance is in use', () => {
  async function crowded() {
    const mesh = await meshOf('crowded', ['payer', 'payee']);
    const [payer, payee] = [mesh.named('payer'), mesh.named('payee')];
    await openBetween(mesh, payer, payee, 4_000_000n, 0n);
    await withCoins(mesh, payee, []);
    const { invoice, paymentHash } = await mesh.outcome(apiOf(payee).holdinvoice({ amountMsat: 200_000_000n }));
    await mesh.outcome(payer.node.payments.pay({ invoice: invoice! }));
    await mesh.runFor(1_000);
    async function begin(amountMsat: bigint) {
      const hash = await mesh.outcome(mesh.pay(payer, payee, amountMsat));
      return () => payer.node.payments.getPayment(hash).status;
    }
    const makeRoom = () => mesh.outcome(apiOf(payee).cancelinvoice({ paymentHash }));
    return { mesh, payee, begin, makeRoom };
  }

  it('lets payments wait, and takes them one after the other once there is room', async () => {
    const { mesh, payee, begin, makeRoom } = await crowded();
    const statuses = [await begin(200_000_000n), await begin(200_000_000n)];
    await mesh.runFor(3_000);
    expect([statuses.map((status) => status()), payee.node.risk.totalSat()]).toEqual([
      ['inFlight', 'inFlight'],
      200_000n,
    ]);
    await makeRoom();
    await mesh.runFor(13_000);
    expect(statuses.map((status) => status())).toEqual(['succeeded', 'succeeded']);
  });

  it('refuses a payment after 16 seconds, and at once if it would not fit alone', async () => {
    const { mesh, begin } = await crowded();
    const statuses = [await begin(100_000_000n), await begin(300_000_000n)];
    await mesh.runFor(2_000);
    expect(statuses.map((status) => status())).toEqual(['inFlight', 'failed']);
    await mesh.runFor(15_000);
    expect(statuses[0]!()).toBe('failed');
  });

  it('takes a waiting payment after a restart', async () => {
    const { mesh, payee, begin, makeRoom } = await crowded();
    const status = await begin(100_000_000n);
    await mesh.runFor(1_000);
    await makeRoom();
    expect(status()).toBe('inFlight');
    await restart(mesh, payee, true);
    expect(status()).toBe('succeeded');
  });
});
