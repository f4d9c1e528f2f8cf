/** Zero-fee commitments in a bought channel and on a standby. */
// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { formatOf } from '../../machines/channel/opening/channel-type.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { Holder } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, quiet, tell } from '../harness/endings/endings.ts';
import { Machines } from '../harness/failover/machines.ts';
import { Street } from '../harness/liquidity/shop.ts';
import { alarms } from '../harness/losses/attacks.ts';
import { mineAbove, mineUntil } from '../harness/mesh/adversity.ts';
import { restartWith } from '../harness/opening/dual.ts';

describe('a zero-fee channel that a shop without UTXOs has bought', () => {
  async function bought() {
    const street = await Street.create({}, [], {
      zeroFee: true,
      policyOf: () => ({ minimumDepth: 3, toSelfDelay: 6 }),
    });
    // Runnel sells only channels with anchors. This provider stands for one that sells the other type.
    const { opener } = street.provider.node;
    const begin = opener.begin.bind(opener);
    opener.begin = (requests, ...more) =>
      begin(
        requests.map((each) => ({ ...each, isSold: false })),
        ...more,
      );
    expect(await street.pay(await street.invoice(240_000n))).toEqual(['succeeded']);
    const { data } = channelOf(street.shop, street.provider);
    expect(formatOf(data)).toBe('zero_fee');
    return { street, ownSat: data.toLocalMsat / 1_000n, ...street };
  }

  it('pays the shop if it closes by force before the funding transaction is confirmed, and the provider is there', async () => {
    const { mesh, shop, provider, ownSat } = await bought();
    expect(shop.node.risk.totalSat()).toBeGreaterThanOrEqual(ownSat);
    await tell(mesh, shop, provider, { type: 'forceClose' });
    await mineUntil(mesh, 'it is closed', () => isClosed(shop, provider));
    expect(walletSat(shop)).toBeGreaterThan(ownSat - 1_000n);
  });

  it('stays locked with an alarm if the provider vanishes, until a deposit of 5,000 sat', async () => {
    const { street, mesh, shop, provider, ownSat } = await bought();
    await street.mine(3);
    provider.crash();
    await tell(mesh, shop, provider, { type: 'forceClose' });
    for (let blocks = 0; blocks < 8; blocks++) await mineAbove(mesh);
    expect([walletSat(shop), alarms(shop)]).toEqual([0n, expect.arrayContaining(['no_fee_coins'])]);
    mesh.chain.fund([{ script: shop.node.wallet.newAddress().script, amountSat: 5_000n }]);
    await mineUntil(mesh, 'it is closed', () => isClosed(shop, provider));
    expect(walletSat(shop)).toBeGreaterThan(ownSat);
  });
});

describe('a standby', () => {
  it.each(['before the deadline', 'while the commitment waits'])(
    'enforces a payment in a zero-fee channel if the leader is lost %s',
    async (when) => {
      const site = await Machines.create('zero-fee');
      onTestFinished(() => site.end());
      const { mesh } = site;
      const [leader, bob] = [site.leader!, mesh.named('bob')];
      await restartWith(mesh, bob, { opensZeroFee: true });
      await mesh.runFor(10_000);
      await mesh.outcome(
        mesh.openChannel(bob, leader.program, 2_900_000n, { pushMsat: 1_400_000_000n, announce: false }),
      );
      await quiet(mesh);
      await mesh.mine(1);
      await mesh.runFor(5_000);
      const holder = new Holder(leader.program);
      // This is so small that the node would withhold the commitment if its state were unverified.
      const { invoice, paymentHash } = await mesh.outcome(
        apiOfNode(leader.program.node).invoice({ amountMsat: 100_000_000n }),
      );
      const old = bob.node.channels.ofPeer(leader.program.nodeId).find(({ data }) => formatOf(data) !== 'zero_fee')!;
      await mesh.outcome(mesh.close(bob, old.index));
      await mesh.runFor(2_000);
      await mesh.outcome(bob.node.payments.pay({ invoice: invoice! }));
      const hash = Buffer.from(paymentHash, 'hex');
      await mesh.until('it stands', () => holder.holds(hash));
      await mesh.runFor(1_000);
      bob.crash();
      await holder.answer(mesh, hash);
      const find = ({ node }: typeof bob) =>
        node.channels.ofPeer(bob.nodeId).find(({ data }) => formatOf(data) === 'zero_fee')!;
      const { cltvExpiry } = [...find(leader.program).htlcs.rows()][0]!.details;
      if (when !== 'before the deadline') {
        await mesh.mine(cltvExpiry - 18 - mesh.chain.height);
        await mesh.runFor(2_000);
        expect(find(leader.program).lifecycle).toBe('failed');
      }
      leader.kill({ losesDisk: true });
      const { program: alice } = await site.untilLeader(leader);
      await mesh.runFor(40_000);
      const isClaimed = () => find(alice).data.outputs.some(({ kind, spend }) => kind === 'htlc' && spend?.by === 'us');
      while (mesh.chain.height < cltvExpiry && !isClaimed()) {
        await mesh.mine(1);
        await mesh.runFor(2_000);
      }
      expect(isClaimed()).toBe(true);
    },
  );
});
