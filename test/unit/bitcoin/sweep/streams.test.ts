// @module-tag long
import { describe, expect, it } from 'vitest';
import { SweepRig } from '../../../harness/sweep/fixtures.ts';
import { closingOf, openStreams, takeRefund } from '../../../harness/sweep/streams.ts';

/** Mines blocks that leave the mempool where it is. */
function pass(rig: SweepRig, blocks = 1): void {
  for (let i = 0; i < blocks; i++) rig.chain.call('generateblock', rig.chain.miner.address, []);
}

describe('the closing of stream channels', () => {
  it('takes many in one transaction, to the satoshi, and pays the fee from what they earned', async () => {
    const rig = new SweepRig({ utxosSat: [] });
    const claims = openStreams(rig, 50).map((stream, index) => closingOf(stream, 10_000_000n + BigInt(index) * 1_500n));
    await rig.update(claims);
    const closing = rig.only();
    expect(closing.ins).toHaveLength(50);
    expect(closing.virtualSize() / 50).toBeLessThan(155);
    const earnedSat = claims.reduce((sum, { claim }) => sum + claim.amountSat - claim.pairedOutput!.amountSat, 0n);
    expect(closing.outs).toHaveLength(51);
    expect(new Set(closing.outs.slice(0, 50).map(({ value }) => value))).toEqual(
      new Set(claims.map(({ claim }) => claim.pairedOutput!.amountSat)),
    );
    expect(closing.outs[50]!.value).toBe(earnedSat - rig.feeOf(closing));
    expect(rig.confirms(closing)).toBe(true);
    rig.sync();
    expect(rig.utxosSat()).toEqual([closing.outs[50]!.value]);
  });

  it('leaves out a channel whose payer was faster, and takes the others', async () => {
    const rig = new SweepRig({ utxosSat: [] });
    const streams = openStreams(rig, 50, { blocks: 10 });
    const claims = streams.map((stream) => closingOf(stream, 20_000_000n));
    await rig.update(claims);
    // No block takes the closing until the channels expire.
    pass(rig, 10);
    takeRefund(rig, streams[17]!);
    const left = claims.filter((_, index) => index !== 17);
    for (let block = 0; block < 10 && rig.utxosSat().length < 49; block++) {
      await rig.update(left);
      rig.chain.mine();
      rig.sync();
    }
    const earnedSat = rig.utxosSat().reduce((sum, amountSat) => sum + amountSat, 0n);
    // All payers could take their refunds by now, and the race may cost half of what is at stake.
    expect(earnedSat).toBeGreaterThanOrEqual(49n * 10_000n);
  });

  it('pays more as the expiry nears, at fifty times the fees, and never more than it brings', async () => {
    const rig = new SweepRig({ utxosSat: [] });
    const [stream] = openStreams(rig, 1, { blocks: 144 });
    const claim = closingOf(stream!, 49_000_000n);
    await rig.update([claim]);
    const first = rig.only();
    const firstFeeSat = rig.feeOf(first);
    rig.feeratePerKw = 50_000;
    let last = first;
    for (let left = 143; left > 1; left--) {
      pass(rig);
      await rig.update([claim]);
      last = rig.only();
    }
    expect(rig.feeOf(last)).toBeGreaterThan(20n * firstFeeSat);
    expect(last.outs[0]!.value).toBe(first.outs[0]!.value);
    expect(last.outs[1]!.value).toBeGreaterThan(0n);
    expect(rig.confirms(last)).toBe(true);
  });

  it('costs more than half of what it brings if all would be lost otherwise', async () => {
    const rig = new SweepRig({ utxosSat: [] });
    const [stream] = openStreams(rig, 1, { blocks: 40 });
    const claim = closingOf(stream!, 10_000_000n);
    // A closing costs some 7,600 sat.
    rig.feeratePerKw = 10_000;
    await rig.update([claim]);
    expect(rig.mempool()).toEqual([]);
    pass(rig, 22);
    await rig.update([claim]);
    const closing = rig.only();
    expect(rig.feeOf(closing)).toBeGreaterThan(5_000n);
    expect(closing.outs[1]!.value).toBeGreaterThan(0n);
    expect(rig.confirms(closing)).toBe(true);
  });

  it('waits where too little was paid to be worth its fee', async () => {
    const rig = new SweepRig();
    const [stream] = openStreams(rig, 1);
    const claim = closingOf(stream!, 100_000n);
    await rig.update([claim]);
    expect(rig.mempool()).toEqual([]);
    expect(rig.sweeper.isPostponed(claim.claim.outpoint)).toBe(true);
  });
});
