/** A downstream peer keeps a forwarder's transactions out of blocks until the HTLC upstream has expired. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { BroadcastRejectedError } from '../../src/bitcoin/chain/errors.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { expiryOf, learn } from '../harness/crashes/flows.ts';
import { channelOf, isClosed, quiet, tell } from '../harness/endings/endings.ts';
import { addDescendants, forceClose, line } from '../harness/endings/forwarding-line.ts';
import { bigChild, mineAbove, mineUntil, paidSat, statuses } from '../harness/mesh/adversity.ts';

/** The payee's commitment waits in the mempool with so many descendants. Miners take 4.4 sat/vB, and it pays 4. */
async function pinned(count: number) {
  const held = await line('descendants', 400_000_000n);
  const { mesh, forwarder, payee } = held;
  mesh.cut(forwarder, payee);
  await tell(mesh, payee, forwarder, forceClose);
  await quiet(mesh);
  await addDescendants(mesh, payee, forwarder, count);
  payee.crash();
  const isIn = () => isClosed(forwarder, payee) || channelOf(forwarder, payee).lifecycle === 'closing';
  return { ...held, isIn, block: () => mineAbove(mesh, 1_100) };
}

/** The forwarder's commitment is confirmed, and its HTLC expires with the next block. */
async function aboutToExpire(seed: string, amountMsat: bigint) {
  const held = await line(seed, amountMsat);
  const { mesh, forwarder, payee, holder, hash, pair } = held;
  const expiry = expiryOf(forwarder, payee);
  mesh.cut(forwarder, payee);
  await tell(mesh, forwarder, payee, forceClose);
  await quiet(mesh);
  await mineUntil(mesh, 'it is about to expire', () => mesh.chain.height >= expiry - 1);
  const payeeClaims = async () => {
    const known = new Set(pair.offered.keys());
    await learn(pair, holder, hash);
    return [...pair.offered.values()].find((each) => !known.has(each.getId()) && payee.broadcasts.has(each.getId()))!;
  };
  return { ...held, expiry, payeeClaims };
}

describe('a forwarder', () => {
  // With 24 the commitment has all the descendants that bitcoind allows, but for the carve-out.
  it.each([1, 2, 24])(
    "gets a commitment into a block while the peer's waits with %d small descendants",
    async (count) => {
      const { mesh, payer, upstreamExpiry, isIn, block } = await pinned(count);
      await mineUntil(mesh, 'the end', () => isIn() || mesh.chain.height >= upstreamExpiry, block);
      expect(isIn()).toBe(true);
      await mineUntil(mesh, 'the payment ends', () => statuses(payer)[0] !== '400000000 inFlight', block);
      expect(statuses(payer)).toEqual(['400000000 failed']);
      expect(mesh.chain.height).toBeLessThan(upstreamExpiry - 3);
    },
  );

  it("replaces the peer's commitment if a mempool without the carve-out takes no child for it", async (test) => {
    test.skip(Mesh.usualChainBackend === 'p2p', "a light node never hears bitcoind's refusal");
    const { mesh, forwarder, payee, isIn, block } = await pinned(1);
    const { chain } = forwarder.node.options;
    const broadcast = chain.broadcast.bind(chain);
    const isChild = ({ ins }: Transaction) => ins.some(({ hash }) => !mesh.chain.has(hash));
    chain.broadcast = (transaction) =>
      isChild(transaction)
        ? Promise.reject(new BroadcastRejectedError(transaction.getId(), 'too-large-cluster'))
        : broadcast(transaction);
    await mineUntil(mesh, 'a commitment is in a block', isIn, block);
    expect(channelOf(forwarder, payee).value.lifecycle).toEqual({ closing: 'local' });
  });

  // A light node pays for the two commitments in turns, so both heights are tried.
  it.each([0, 1])(
    "lets its owner pay more for the peer's commitment, under the txid of its own (%d)",
    async (later) => {
      const { mesh, forwarder, payee, isIn, block } = await pinned(2);
      if (later > 0) await block();
      const api = nodeApi(forwarder.node);
      await tell(mesh, forwarder, payee, forceClose);
      await quiet(mesh);
      const closing = async () => (await api.pending({})).channels[0]!.closing!;
      const { txid } = await mesh.outcome(api.bumpfee({ txid: (await closing()).txid!, feeratePerKw: 3_000 }));
      expect((await closing()).bump?.txid).toBe(txid);
      await quiet(mesh);
      await block();
      expect(isIn()).toBe(true);
    },
  );

  it('takes the preimage from the mempool of its own bitcoind', async () => {
    const { mesh, payer, forwarder, payee, alarms, upstreamExpiry, payeeClaims } = await aboutToExpire(
      'mempool',
      50_000_000n,
    );
    const from = mesh.chain.height;
    await bigChild(mesh, payee, await payeeClaims());
    payee.crash();
    await mineUntil(
      mesh,
      'upstream expires',
      () => mesh.chain.height >= upstreamExpiry,
      () => mineAbove(mesh, 1_100),
    );
    for (let blocks = 0; blocks < 3; blocks++) await mineAbove(mesh);
    expect(statuses(payer)).toEqual(['50000000 succeeded']);
    expect(alarms()).toEqual([]);
    // It swept its own balance, and did not bid against the payee.
    expect(paidSat(mesh, forwarder, from)).toBeLessThan(1_000n);
  });

  it('sees a preimage between two blocks, and keeps it through a crash', async () => {
    const { mesh, payer, forwarder, payee, payeeClaims } = await aboutToExpire('between blocks', 50_000_000n);
    mesh.cut(payer, forwarder);
    await payeeClaims();
    payee.crash();
    await mesh.runFor(31_000);
    forwarder.crash();
    await mesh.chain.setFees({ mempoolMinimum: 100_000 });
    expect(mesh.chain.hasUnconfirmed).toBe(false);
    forwarder.start();
    mesh.heal(payer, forwarder);
    await mesh.until('the payment ends', () => statuses(payer)[0] !== '50000000 inFlight');
    expect(statuses(payer)).toEqual(['50000000 succeeded']);
  });

  it('broadcasts an evicted claim again without waiting for a block', async () => {
    const { mesh, payee } = await aboutToExpire('evicted', 50_000_000n);
    payee.crash();
    await mineAbove(mesh);
    for (let evictions = 0; evictions < 3; evictions++) {
      expect(mesh.chain.hasUnconfirmed).toBe(true);
      await mesh.chain.setFees({ mempoolMinimum: 100_000 });
      await mesh.chain.setFees({ mempoolMinimum: 0 });
      expect(mesh.chain.hasUnconfirmed).toBe(false);
      await mesh.runFor(31_000);
    }
  });

  it('pays nothing for haste through two hours of congestion while the HTLC upstream is far from its expiry', async () => {
    const { mesh, payer, forwarder, payee, expiry, alarms } = await aboutToExpire('congestion', 400_000_000n);
    payee.crash();
    await mineUntil(
      mesh,
      'the congestion ends',
      () => mesh.chain.height >= expiry + 12,
      () => mineAbove(mesh, 100_000),
    );
    const from = mesh.chain.height;
    await mineUntil(mesh, 'the payment ends', () => statuses(payer)[0] !== '400000000 inFlight');
    expect(statuses(payer)).toEqual(['400000000 failed']);
    expect(paidSat(mesh, forwarder, from)).toBeLessThan(3_000n);
    expect(alarms()).toEqual([]);
  });
});
