/** Zero-fee commitments in a bought channel and on a standby. */
// @module-tag long
import { equals } from 'uint8arrays';
import { describe, expect, it, onTestFinished } from 'vitest';
import { localCommitment } from '../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../machines/channel/context.ts';
import { formatOf } from '../../machines/channel/opening/channel-type.ts';
import { SHARED_ANCHOR_SCRIPT } from '../../machines/commitment/scripts.ts';
import { signedCommitment } from '../../src/lightning/channels/channel-wire.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { Holder } from '../harness/crashes/flows.ts';
import { walletSat } from '../harness/endings/books.ts';
import { channelOf, isClosed, quiet, tell } from '../harness/endings/endings.ts';
import { Machines } from '../harness/failover/machines.ts';
import { Street } from '../harness/liquidity/shop.ts';
import { alarms, largeChild, withCoins } from '../harness/losses/attacks.ts';
import { mineAbove, mineOnly, mineUntil } from '../harness/mesh/adversity.ts';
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
  /** The leader has fulfilled a payment in a zero-fee channel, and the payer will not answer any more. */
  async function withPayment() {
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
    await mesh.mine(1);
    await mesh.outcome(bob.node.payments.pay({ invoice: invoice! }));
    const hash = Buffer.from(paymentHash, 'hex');
    await mesh.until('it stands', () => holder.holds(hash));
    await mesh.runFor(1_000);
    const find = ({ node }: typeof bob) => [...node.channels.all()].find(({ data }) => formatOf(data) === 'zero_fee')!;
    const { cltvExpiry } = [...find(leader.program).htlcs.rows()][0]!.details;
    async function fulfil(): Promise<void> {
      bob.crash();
      await holder.answer(mesh, hash);
    }
    /** Kills the leader with its disk, and tells whether its successor claims the HTLC before the expiry. */
    async function isClaimedAfterTakeover(): Promise<boolean> {
      leader.kill({ losesDisk: true });
      const { program: alice } = await site.untilLeader(leader);
      await mesh.runFor(40_000);
      const isClaimed = () => find(alice).data.outputs.some(({ kind, spend }) => kind === 'htlc' && spend?.by === 'us');
      while (mesh.chain.height < cltvExpiry && !isClaimed()) {
        await mesh.mine(1);
        await mesh.runFor(2_000);
      }
      return isClaimed();
    }
    return { mesh, alice: leader.program, bob, find, cltvExpiry, fulfil, isClaimedAfterTakeover };
  }

  it.each(['before the deadline', 'while the commitment waits'])(
    'enforces a payment in a zero-fee channel if the leader is lost %s',
    async (when) => {
      const { mesh, alice, find, cltvExpiry, fulfil, isClaimedAfterTakeover } = await withPayment();
      await fulfil();
      if (when !== 'before the deadline') {
        await mesh.mine(cltvExpiry - 18 - mesh.chain.height);
        await mesh.runFor(2_000);
        expect(find(alice).lifecycle).toBe('failed');
      }
      expect(await isClaimedAfterTakeover()).toBe(true);
    },
  );

  it("without UTXOs inherits the peer's commitment that the mempool has evicted", async () => {
    const { mesh, alice, bob, find, fulfil, isClaimedAfterTakeover } = await withPayment();
    await withCoins(mesh, alice, []);
    const { data, htlcs, keys } = find(bob);
    const request = localCommitment(negotiated(data), htlcs, (at) => keys.channel.perCommitmentPoint(at), 'latest');
    const commitment = signedCommitment(request, data.localSignatures!.signature, keys, request.commitmentNumber);
    const anchor = commitment.outs.findIndex(({ script }) => equals(script, SHARED_ANCHOR_SCRIPT));
    await bob.node.options.chain.submitPackage([commitment, largeChild(bob, commitment, anchor, 4_000n)]);
    await fulfil();
    await mineOnly(mesh);
    await mesh.chain.setFees({ mempoolMinimum: 10_000 });
    expect(await mesh.chain.rpc.call('getrawmempool', [])).toEqual([]);
    await mesh.chain.setFees({ mempoolMinimum: 0 });
    expect(walletSat(alice)).toBe(0n);
    expect(await isClaimedAfterTakeover()).toBe(true);
  });
});
