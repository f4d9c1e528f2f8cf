/**
 * Estimates feerates from the newest blocks. Without the outputs that a block spends, the fee of a single transaction
 * is unknown. The coinbase shows their sum, and so the block's mean feerate, which is above the lowest that it took.
 */
import type { Block } from '../chain/chain.ts';
import { MAX_FEERATE_PER_KW } from '../sweep/fee-policy.ts';
import type { BitcoinNetwork } from './networks.ts';

/** Holds what a block's transactions paid. Both numbers leave out the coinbase. */
export interface FeeSample {
  readonly height: number;
  readonly feeratePerKw: number;
  readonly weight: number;
}

/** The node keeps samples of so many of the newest blocks. */
export const SAMPLED_BLOCKS = 144;
/** There is no estimate without samples of so many of the newest blocks. */
export const NEEDED_BLOCKS = 6;

/** A block has room for 4,000,000 weight units, but some miners fill theirs only nearly. */
const FULL_WEIGHT = 3_600_000;
/** If fewer of the newest six blocks are full, the mempool has been emptied. */
const LEAST_FULL_BLOCKS = 3;
/**
 * A miner can pay itself any fee for free, but to make a block look cheap it must give up fees. So no estimate exceeds
 * this multiple of the second cheapest of the newest six blocks. To lift that limit, a miner needs five of them.
 */
const MOST_MULTIPLE = 4;

/** From each target on, it is enough to pay a quantile of the newest full blocks. No single block decides one. */
const HORIZONS = [
  { targetBlocks: 0, blocks: 3, quantile: 0.5 },
  { targetBlocks: 6, blocks: 6, quantile: 0.5 },
  { targetBlocks: 12, blocks: 18, quantile: 0.5 },
  { targetBlocks: 36, blocks: 72, quantile: 0.25 },
  { targetBlocks: 144, blocks: SAMPLED_BLOCKS, quantile: 0.1 },
] as const;

/** Returns the sample of a whole block. */
export function sampleOf(network: BitcoinNetwork, { height, transactions }: Block): FeeSample {
  const [coinbase, ...others] = transactions;
  const subsidySat = 5_000_000_000n >> BigInt(Math.floor(height / network.halvingBlocks));
  const feesSat = (coinbase?.outs ?? []).reduce((sum, { value }) => sum + value, -subsidySat);
  const weight = others.reduce((sum, each) => sum + each.weight(), 0);
  // A miner may claim less than it is owed.
  const feeratePerKw = weight === 0 || feesSat < 0n ? 0 : Math.ceil((Number(feesSat) * 1000) / weight);
  return { height, feeratePerKw, weight };
}

/**
 * Returns the feerate for a confirmation within `targetBlocks`, which is at least the floor. `samples` are ordered by
 * height and must end at the tip. Those before a gap are too old to count. If too few remain, the result is undefined
 * and never the floor, since the node may have slept into a spike.
 */
export function estimateFeeratePerKw(
  samples: readonly FeeSample[],
  targetBlocks: number,
  floorPerKw: number,
): number | undefined {
  const afterGap = samples.findLastIndex(({ height }, index) => samples[index - 1]?.height !== height - 1);
  const recent = samples.slice(afterGap);
  if (recent.length < NEEDED_BLOCKS) return undefined;
  const newest = recent.slice(-NEEDED_BLOCKS);
  if (newest.filter(isFull).length < LEAST_FULL_BLOCKS) return floorPerKw;
  const full = recent.filter(isFull);
  const enough = HORIZONS.filter((horizon) => horizon.targetBlocks <= targetBlocks).map(({ blocks, quantile }) =>
    quantileOf(full.slice(-blocks), quantile),
  );
  // Miners begin with an empty block while they check its parent, whatever the mempool holds.
  const limit =
    MOST_MULTIPLE *
    quantileOf(
      newest.filter(({ weight }) => weight > 0),
      0,
    );
  return Math.max(floorPerKw, Math.min(...enough, limit, MAX_FEERATE_PER_KW));
}

const isFull = ({ weight }: FeeSample): boolean => weight >= FULL_WEIGHT;

/** Returns a quantile of three or more feerates, but never the lowest, which one miner could choose. */
function quantileOf(samples: readonly FeeSample[], quantile: number): number {
  const feerates = samples.map(({ feeratePerKw }) => feeratePerKw).sort((a, b) => a - b);
  return feerates[Math.max(1, Math.floor(quantile * (feerates.length - 1)))] as number;
}
