// @module-tag long
import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../../../protocols/hex.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig } from '../../../harness/sweep/fixtures.ts';

/** Returns the claim of a received HTLC on a confirmed commitment of ours. */
function received(rig: SweepRig, channelIndex: number, amountSat: bigint) {
  const htlcs = [htlcOf(0n, 'received', amountSat, 5_000)];
  const closing = rig.close({ owner: 'us', channelIndex, toLocalSat: 300_000n, htlcs });
  rig.confirm(closing);
  return (blocksLeft: number) => htlcTransaction(closing, 0n, { deadline: rig.height + 1 + blocksLeft });
}

const mine = (rig: SweepRig, txids: readonly string[]) =>
  rig.chain.call('generateblock', rig.chain.miner.address, txids).hash;

describe('a split of a coin', () => {
  it('gives two urgent claims a coin each', async () => {
    const rig = new SweepRig();
    const claims = [received(rig, 1, 200_000n), received(rig, 2, 201_000n)].map((claim) => claim(15));
    await rig.update(claims);
    expect(rig.only().outs).toHaveLength(3);
    rig.chain.mine();
    await rig.update(claims);
    expect(rig.mempool().map(({ ins }) => ins.length)).toEqual([2, 2]);
    expect(rig.alarmCodes()).toEqual([]);
  });

  describe.each([
    ['has a higher amount', 'amount_sat = amount_sat + 777'],
    ['does not exist', 'output_index = 77'],
    ['has another key', 'address_index = (address_index | 3) + 1'],
  ])('in a wallet with one sound UTXO and one that %s', (_, damage) => {
    it.each([900_000n, 2_000_000n])('funds four urgent claims, if that one has %i sat', async (damagedSat) => {
      const rig = new SweepRig({ utxosSat: [1_000_000n, damagedSat] });
      rig.database.run(`UPDATE wallet_outputs SET ${damage} WHERE amount_sat = ?`, damagedSat);
      rig.restart();
      let claims = [1, 2, 3, 4].map((index) => received(rig, index, 200_000n)).map((claim) => claim(15));
      // Without a split, the sound UTXO would pay for one claim in each block.
      for (let block = 0; block < 3; block++) {
        await rig.update(claims);
        rig.chain.mine();
        claims = claims.filter(({ claim: { outpoint } }) =>
          rig.chain.call('gettxout', displayTxid(outpoint.txid), outpoint.outputIndex),
        );
      }
      expect(claims).toEqual([]);
    });
  });

  it('leaves a claim alone that has one block left', async () => {
    const rig = new SweepRig();
    const [small, large] = [received(rig, 1, 200_000n), received(rig, 2, 201_000n)];
    await rig.update([small(1)]);
    const txid = rig.only().getId();
    await rig.update([small(1), large(18)]);
    expect(rig.only().getId()).toBe(txid);
  });

  it('takes no coin from a claim for a commitment that the coin cannot pay for', async () => {
    const rig = new SweepRig({ utxosSat: [30_000n] });
    rig.feeratePerKw = 2_500;
    const claim = received(rig, 1, 200_000n);
    const htlcs = Array.from({ length: 120 }, (_, id) => htlcOf(BigInt(id), 'received', 1_000n, 5_000));
    const full = rig.close({ owner: 'us', channelIndex: 2, toLocalSat: 300_000n, htlcs });
    await rig.update([claim(15)], [bumpOf(full, { deadline: rig.height + 15, valueAtStakeSat: 201_000n })]);
    expect(rig.chain.mempool).toContain(rig.sweeper.status(claim(15).claim.outpoint)?.txid);
  });

  it('is not replaced once a withdrawal builds on it', async () => {
    const rig = new SweepRig();
    const claims = [received(rig, 1, 200_000n), received(rig, 2, 201_000n)].map((claim) => claim(15));
    await rig.update(claims);
    const { address } = rig.chain.miner;
    const sent = rig.wallet.buildSend({ address, amountSat: 100_000n, feeratePerKw: 1_000, reference: 'rent' });
    rig.wallet.recordWithdrawal(sent, false);
    rig.chain.send(sent.transaction);
    for (const _ of [1, 2]) {
      mine(rig, []);
      await rig.update(claims);
    }
    expect(rig.wallet.expects(sent.txid)).toBe(true);
    expect(rig.chain.mempool).toContain(sent.txid);
  });

  it('goes on after a reorg has removed the coin of another claim', async () => {
    const rig = new SweepRig({ utxosSat: [30_000n] });
    const [first, second] = [received(rig, 1, 400_000n), received(rig, 2, 50_000n)];
    const [large, small] = [first(7), second(99)];
    await rig.update([large]);
    const block = mine(rig, rig.chain.mempool);
    await rig.update([small]);
    rig.chain.call('invalidateblock', block);
    for (let blocks = 0; blocks < 7; blocks++) {
      mine(rig, []);
      let offers = 0;
      rig.onOffer = () => void offers++;
      await rig.update([large, small]);
      expect(offers).toBeGreaterThan(0);
    }
  });
});

describe('a commitment that cannot pay the estimate', () => {
  /** The commitment costs 55,000 sat at the estimate, and has a little more at stake than the claim. */
  function padded(utxoSat: bigint, claimSat: bigint, largestAtStakeSat: bigint) {
    const rig = new SweepRig({ utxosSat: [utxoSat] });
    rig.feeratePerKw = 2_500;
    rig.estimates.set(144, 1_000);
    const claim = received(rig, 1, claimSat)(15);
    const htlcs = Array.from({ length: 120 }, (_, id) => htlcOf(BigInt(id), 'received', 1_000n, 5_000));
    const full = rig.close({ owner: 'us', channelIndex: 2, toLocalSat: 300_000n, htlcs });
    const valueAtStakeSat = claimSat + 2_000n;
    const bump = bumpOf(full, {
      deadline: rig.height + 15,
      valueAtStakeSat,
      largestAtStakeSat,
      numHtlcTransactions: 3,
      ownSat: valueAtStakeSat,
    });
    const isClaimed = () => rig.chain.mempool.includes(rig.sweeper.status(claim.claim.outpoint)?.txid ?? '');
    return { rig, claim, bump, isClaimed };
  }

  it.each([
    ['from the wallet', 45_000n, 300_000n, 200_000n],
    ['within its budget', 90_000n, 80_000n, 1_000n],
  ])('%s leaves the only UTXO to a smaller claim', async (_name, ...amounts) => {
    const { rig, claim, bump, isClaimed } = padded(...amounts);
    await rig.update([claim], [bump]);
    expect(isClaimed()).toBe(true);
  });

  it('gets the UTXO if the wallet and the budget suffice after all', async () => {
    const { rig, claim, bump, isClaimed } = padded(70_000n, 300_000n, 200_000n);
    await rig.update([claim], [bump]);
    expect([isClaimed(), rig.chain.mempool.includes(bump.bump.ownTxid)]).toEqual([false, true]);
  });

  it('pays what it can, and gives the UTXO up for a later claim', async () => {
    const { rig, claim, bump, isClaimed } = padded(45_000n, 300_000n, 200_000n);
    await rig.update([], [bump]);
    expect(rig.chain.mempool).toContain(bump.bump.ownTxid);
    await rig.update([claim], [bump]);
    mine(rig, [
      rig
        .mempool()
        .find(({ ins }) => ins[0]!.witness.length === 2 && ins.length === 1)!
        .getId(),
    ]);
    await rig.update([claim], [bump]);
    expect(isClaimed()).toBe(true);
  });
});

it('offers the whole budget of a late claim in its last block', async () => {
  const rig = new SweepRig();
  const claim = received(rig, 1, 16_000n)(1);
  await rig.update([claim]);
  mine(rig, []);
  await rig.update([claim]);
  expect(rig.sweeper.status(claim.claim.outpoint)?.feeSat).toSatisfy((sat: bigint) => sat > 7_900n && sat <= 8_000n);
});
