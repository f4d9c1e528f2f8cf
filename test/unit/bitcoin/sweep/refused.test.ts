// @module-tag long
import { describe, expect, it } from 'vitest';
import { BroadcastRejectedError } from '../../../../src/bitcoin/chain/errors.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig } from '../../../harness/sweep/fixtures.ts';

const mineEmpty = (rig: SweepRig): void => void rig.chain.call('generateblock', rig.chain.miner.address, []);

/** The chain refuses every transaction for this reason, until the returned function is called. */
function refuse(rig: SweepRig, reason: string): () => void {
  rig.onOffer = ([first]) => {
    throw new BroadcastRejectedError(first!.getId(), reason);
  };
  return () => void (rig.onOffer = () => {});
}

/** Returns the claim of a received HTLC on a confirmed commitment of ours. */
function received(rig: SweepRig, channelIndex: number) {
  const closing = rig.close({ owner: 'us', channelIndex, htlcs: [htlcOf(0n, 'received', 200_000n, 5_000)] });
  rig.confirm(closing);
  return (blocksLeft: number) => htlcTransaction(closing, 0n, { deadline: rig.height + 1 + blocksLeft });
}

describe('a transaction that the chain refuses', () => {
  it.each(['too-long-mempool-chain', 'mempool min fee not met'])(
    'frees its UTXO, and takes it again once it is accepted (%s)',
    async (reason) => {
      const rig = new SweepRig();
      const claim = received(rig, 1)(100);
      const accept = refuse(rig, reason);
      await rig.update([claim]);
      expect([rig.utxosSat(), rig.booked()]).toEqual([[1_000_000n], []]);
      rig.restart();
      accept();
      await rig.update([claim]);
      expect([rig.utxosSat(), rig.booked()]).toEqual([[], [rig.only().getId()]]);
    },
  );

  it('keeps its UTXO while the mempool holds the transaction that it was to replace', async () => {
    const rig = new SweepRig();
    const claim = received(rig, 1)(100);
    await rig.update([claim]);
    const first = rig.only().getId();
    refuse(rig, 'too many potential replacements');
    rig.feeratePerKw = 9_000;
    mineEmpty(rig);
    await rig.update([claim]);
    expect(rig.sweeper.status(claim.claim.outpoint)?.txid).not.toBe(first);
    expect(rig.utxosSat()).toEqual([]);
  });

  it('leaves the only UTXO to a new claim, which needs no split for it', async () => {
    const rig = new SweepRig();
    const [early, late] = [received(rig, 1), received(rig, 2)];
    const accept = refuse(rig, 'too-long-mempool-chain');
    await rig.update([early(100)]);
    accept();
    await rig.update([early(100), late(10)]);
    expect(rig.mempool().map((each) => each.getId())).toEqual([rig.sweeper.status(late(10).claim.outpoint)?.txid]);
  });

  it('frees the UTXO of a split that no claim needs any more', async () => {
    const rig = new SweepRig();
    const claims = [received(rig, 1), received(rig, 2)].map((claim) => claim(15));
    refuse(rig, 'mempool min fee not met');
    await rig.update(claims);
    expect(rig.utxosSat()).toEqual([]);
    await rig.update([]);
    expect(rig.utxosSat()).toEqual([1_000_000n]);
  });

  it.each([
    ['pays the estimate if no fee could have helped', 12, 0n, 2_000n],
    ['pays its budget all the same if it was blocked until the last block', 17, 40_000n, 51_000n],
  ])('%s', async (_name, blocks, minSat, maxSat) => {
    const rig = new SweepRig();
    const bump = bumpOf(rig.close({ owner: 'us' }), { deadline: rig.height + 18, valueAtStakeSat: 100_000n });
    const accept = refuse(rig, 'too many potential replacements');
    for (let each = 0; each < blocks; each++) {
      await rig.update([], [bump]);
      mineEmpty(rig);
    }
    accept();
    await rig.update([], [bump]);
    const feeSat = rig.mempool().reduce((sum, each) => sum + rig.feeOf(each), 0n);
    expect(feeSat).toBeGreaterThan(minSat);
    expect(feeSat).toBeLessThan(maxSat);
  });
});

describe('an RBF attempt that takes a larger UTXO', () => {
  /** The first transaction spends the UTXO of 6,000 sat, which cannot pay the estimate of the next round. */
  async function outgrown(...moreSat: bigint[]) {
    const rig = new SweepRig({ utxosSat: [6_000n, 500_000n, ...moreSat] });
    const closing = rig.close({ owner: 'us', channelIndex: 2 });
    const claim = received(rig, 1)(30);
    await rig.update([claim]);
    const feeSat = rig.feeOf(rig.only());
    rig.estimates.set(12, 9_000);
    mineEmpty(rig);
    return { rig, claim, closing, feeSat };
  }

  it('leaves the balance right if it is refused, and the earlier transaction confirms', async () => {
    const { rig, claim, feeSat } = await outgrown();
    refuse(rig, 'too many potential replacements');
    await rig.update([claim]);
    rig.chain.mine();
    await rig.update([]);
    expect([rig.wallet.balance().confirmedSat, rig.booked()]).toEqual([506_000n - feeSat, []]);
  });

  it('confirms later if it is refused, and a withdrawal takes the UTXO of the earlier transaction', async () => {
    const { rig, claim } = await outgrown(400_000n);
    const accept = refuse(rig, 'too many potential replacements');
    await rig.update([claim]);
    const { address } = rig.chain.miner;
    rig.chain.send(
      rig.wallet.buildSend({ address, amountSat: 3_700n, feeratePerKw: 5_000, reference: 'a' }).transaction,
    );
    accept();
    await rig.update([claim]);
    expect(rig.chain.mempool).toContain(rig.sweeper.status(claim.claim.outpoint)?.txid);
    rig.chain.mine();
    expect(rig.chain.mempool).toEqual([]);
  });

  it('does not delay a commitment whose CPFP transaction is made in the same round', async () => {
    const { rig, claim, closing } = await outgrown();
    const bump = bumpOf(closing, { deadline: rig.height + 2, valueAtStakeSat: 100_000n });
    await rig.update([claim], [bump]);
    expect(rig.chain.mempool).toContain(rig.sweeper.status(bump.bump.anchor!.outpoint)?.txid);
    for (const _ of [1, 2, 3]) await rig.update([claim], [bump]);
    expect(rig.chain.mempool).toContain(rig.sweeper.status(bump.bump.anchor!.outpoint)?.txid);
  });
});
