/** The sum at risk shows what a peer can take, and its limits hold for every way of being paid. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { nodeApi } from '../../src/features/all/node.ts';
import { expiryOf, hold, Holder } from '../harness/crashes/flows.ts';
import { rewrite } from '../harness/dishonest/splicing.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, openBetween, tell } from '../harness/endings/endings.ts';
import { copyOf } from '../harness/endings/zero-fee.ts';
import { meshOf, pairOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { mineAbove, mineOnly, mineUntil } from '../harness/mesh/adversity.ts';
import { pays } from '../harness/opening/trio.ts';

describe('the sum at risk', () => {
  it.each(['offer', 'keysend', 'blinded', 'hold'])(
    'a node without UTXOs takes at most 250,000 sat at a time by %s',
    async (way) => {
      const pair = await pairOf('ways', true, 0n);
      const { mesh, opener, accepter } = pair;
      await withCoins(mesh, accepter, []);
      await restart(mesh, accepter, true);
      const [payee, payer] = [nodeApi(accepter.node), nodeApi(opener.node)];
      const pay = async (amountMsat: bigint) => {
        if (way === 'keysend') return void (await mesh.outcome(mesh.keysend(opener, accepter, amountMsat)));
        const made =
          way === 'offer'
            ? accepter.node.offers.offers
                .create({ amountMsat, description: `tea ${amountMsat}` })
                .then(({ text }) => text)
            : (way === 'hold' ? payee.holdinvoice({ amountMsat }) : payee.invoice({ amountMsat, blind: true })).then(
                ({ invoice }) => invoice!,
              );
        await mesh.outcome(made.then((invoice) => payer.pay({ invoice, timeoutSeconds: 5 })).catch(() => {}));
      };
      let mostSat = 0n;
      rewrite(
        accepter,
        () => void (mostSat = [mostSat, accepter.node.risk.totalSat()].reduce((a, b) => (a > b ? a : b))),
      );
      await pay(251_000_000n);
      await mesh.runFor(70_000);
      const refused = channelOf(accepter, opener).data.toLocalMsat;
      await pay(240_000_000n);
      await mesh.runFor(10_000);
      // A held payment sends no message.
      if (way === 'hold') mostSat = accepter.node.risk.totalSat();
      expect([refused, mostSat >= 240_000n && mostSat <= 250_000n]).toEqual([0n, true]);
    },
  );

  it('two peers share the 250,000 sat of a node without UTXOs, also after its restart', async () => {
    const mesh = await meshOf('two', ['a', 'b', 'node'], { zeroFee: true });
    const [a, b, node] = [mesh.named('a'), mesh.named('b'), mesh.named('node')];
    for (const each of [a, b]) await openBetween(mesh, each, node, 1_000_000n, 0n);
    await withCoins(mesh, node, []);
    const holder = new Holder(node);
    const hash = await mesh.outcome(mesh.pay(a, node, 200_000_000n));
    await mesh.until('the HTLC is committed', () => holder.holds(hash));
    a.crash();
    await holder.answer(mesh, hash);
    await restart(mesh, node);
    // The HTLC is shown under the first part that fits it, and is unbacked as well.
    expect(node.node.risk.report()).toMatchObject({ countedSat: 200_000n, partsSat: { unverified: 200_000n } });
    expect([await pays(mesh, b, node, 60_000_000n), await pays(mesh, b, node, 40_000_000n)]).toEqual([
      'failed',
      'succeeded',
    ]);
  });

  it('shows a settled payment until its claim is confirmed, also after a restart', async () => {
    const pair = await pairOf('shown', true, 0n);
    const { mesh, opener, accepter, accepterHolds } = pair;
    const hash = await hold(pair, opener, accepterHolds, 300_000_000n);
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    const sums = [accepter.node.risk.totalSat()];
    await tell(mesh, accepter, opener, { type: 'forceClose' });
    await restart(mesh, accepter);
    sums.push(accepter.node.risk.totalSat());
    await mineAbove(mesh);
    await restart(mesh, accepter);
    sums.push(accepter.node.risk.totalSat());
    for (let blocks = 0; blocks < 5; blocks++) await mineAbove(mesh);
    expect([...sums, accepter.node.risk.totalSat()]).toEqual([300_000n, 300_000n, 300_000n, 0n]);
  });

  it('a node without UTXOs loses no more than it has shown to a payer that vanishes', async () => {
    const pair = await pairOf('vanishes', true, 500_000_000n);
    const { mesh, opener, accepter, accepterHolds } = pair;
    await withCoins(mesh, accepter, []);
    const hash = await hold(pair, opener, accepterHolds, 250_000_000n);
    const [expiry, lean] = [expiryOf(opener, accepter), copyOf(opener, accepter)];
    opener.crash();
    await accepterHolds.answer(mesh, hash);
    const shownSat = accepter.node.risk.totalSat();
    await mesh.mine(expiry - mesh.chain.height);
    await mineOnly(mesh, [lean.commitment, ...lean.htlcTransactions]);
    await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener));
    expect(750_000n - walletSat(accepter)).toBeLessThan(shownSat + 1_000n);
  });
});
