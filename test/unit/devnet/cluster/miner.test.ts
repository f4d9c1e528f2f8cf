import { describe, expect, it } from 'vitest';
import type { WaitingTransaction } from '../../../../src/devnet/cluster/chain/blocks.ts';
import { Miner } from '../../../../src/devnet/cluster/chain/miner.ts';

/** Makes a transaction of 250 vbytes, whose fee in sat is then its feerate in sat/kw. */
const waiting = (txid: string, feeSat: bigint, ...parents: string[]): WaitingTransaction => ({
  txid,
  feeSat,
  vsize: 250,
  parents,
});

function minerFrom(leastFeeratePerKw: number): Miner {
  const miner = new Miner({ call: () => Promise.reject(new Error('expected no call')) });
  miner.leastFeeratePerKw = leastFeeratePerKw;
  return miner;
}

describe("a cluster's miner", () => {
  it('takes what pays the least feerate, and nothing below it', () => {
    expect(minerFrom(1_000).choose([waiting('low', 999n), waiting('even', 1_000n)], 1)).toEqual(['even']);
  });

  it('takes a parent that its child pays for, and then a sibling that pays for itself', () => {
    const mempool = [waiting('parent', 0n), waiting('sibling', 1_000n, 'parent'), waiting('child', 2_000n, 'parent')];
    expect(minerFrom(1_000).choose(mempool, 1)).toEqual(['parent', 'sibling', 'child']);
    expect(minerFrom(1_001).choose(mempool, 1)).toEqual([]);
  });

  it('leaves a withheld transaction and its children out, up to its last height', () => {
    const miner = minerFrom(0);
    miner.withheld.set('parent', 7);
    const mempool = [waiting('parent', 500n), waiting('other', 500n), waiting('child', 9_000n, 'parent')];
    expect(miner.choose(mempool, 7)).toEqual(['other']);
    expect(miner.choose(mempool, 8)).toEqual(['parent', 'other', 'child']);
  });
});
