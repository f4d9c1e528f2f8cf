import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { estimateFeeratePerKw, sampleOf, type FeeSample } from '../../../../src/bitcoin/light/fee-estimator.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { ESTIMATE_TARGETS } from '../../../../src/bitcoin/sweep/fee-policy.ts';

const FLOOR = 253;
const full = (feeratePerKw: number) => ({ feeratePerKw, weight: 3_990_000 });
const EMPTY = { feeratePerKw: 0, weight: 0 };
const chainOf = (blocks: Omit<FeeSample, 'height'>[]): FeeSample[] =>
  blocks.map((each, height) => ({ height, ...each }));
const busy = (count: number) => Array.from({ length: count }, () => full(5_000));
const estimates = (samples: FeeSample[]) =>
  ESTIMATE_TARGETS.map((target) => estimateFeeratePerKw(samples, target, FLOOR));
const all = (value: number | undefined) => ESTIMATE_TARGETS.map(() => value);

describe('fee estimates from blocks', () => {
  it('takes the fees from the coinbase, by the subsidy of its height', () => {
    const [coinbase, other] = [new Transaction(), new Transaction()];
    coinbase.addOutput(new Uint8Array(), 312_500_400n);
    const at = (height: number) =>
      sampleOf(BITCOIN_NETWORKS.main, { height, hash: '', previousHash: '', transactions: [coinbase, other] });
    expect(at(840_000)).toEqual({ height: 840_000, feeratePerKw: 10_000, weight: 40 });
    expect(at(839_999).feeratePerKw).toBe(0);
  });

  it('has no estimate, and not the floor, until six blocks follow a gap', () => {
    const samples = chainOf(busy(100));
    expect(estimates([])).toEqual(all(undefined));
    expect(estimates(samples.toSpliced(50, 45))).toEqual(all(undefined));
    expect(estimates(samples.toSpliced(50, 44))).toEqual(all(5_000));
  });

  it.each([full(1e9), full(0), EMPTY, { feeratePerKw: 1e9, weight: 400 }])('is not moved by one block of %j', (odd) => {
    for (let at = 0; at < 6; at++) expect(estimates(chainOf(busy(6).with(at, odd)))).toEqual(all(5_000));
  });

  it('bounds what a miner of four in six blocks gains by paying itself', () => {
    expect(estimates(chainOf([...busy(140), ...Array.from({ length: 4 }, () => full(1e9))]))).toEqual([
      20_000, 20_000, 5_000, 5_000, 5_000,
    ]);
  });

  it('gives the floor once most blocks have room', () => {
    const half = { feeratePerKw: 2_000, weight: 2_000_000 };
    expect(estimates(chainOf([...busy(100), half, half, EMPTY, half]))).toEqual(all(FLOOR));
  });
});
