/**
 * Computes the fees that get a transaction confirmed before its deadline. Feerates are integers in sat per 1,000 weight
 * units, fees are bigint satoshis. These functions read neither a clock nor a chain.
 */

import { FLOOR_FEERATE_PER_KW, INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import type { Sat } from '../../../protocols/units.ts';

/** The highest feerate: 1,000 sat per virtual byte. An estimate above it must be wrong. */
export const MAX_FEERATE_PER_KW = 250_000;

/**
 * The number of blocks before a deadline at which the fee begins to exceed the estimate. It is BOLT 5's
 * `security_delay` and BOLT 2's fulfillment deadline.
 */
export const URGENT_BLOCKS = 18;

/** The minimum number of blocks over which a fee ramps up, even if the deadline is near or already missed. */
export const MIN_RAMP_BLOCKS = 4;

/**
 * The confirmation targets, in blocks, for which we request estimates. The last is for transactions without a deadline.
 */
export const ESTIMATE_TARGETS = [2, 6, 12, 36, 144] as const;

export type FeeEstimates = Readonly<Record<(typeof ESTIMATE_TARGETS)[number], number>>;

/** Returns the fee for a weight, rounded up. */
export function feeOf(weight: number, feeratePerKw: number): Sat {
  return (relayWeight(weight) * BigInt(feeratePerKw) + 999n) / 1000n;
}

/** Returns the feerate of a fee, rounded down. */
export function feerateOf(feeSat: Sat, weight: number): number {
  return weight <= 0 ? 0 : Number((feeSat * 1000n) / relayWeight(weight));
}

/** Rounds a weight up to whole virtual bytes, of four weight units each, as nodes do. */
function relayWeight(weight: number): bigint {
  return BigInt(Math.ceil(weight / 4) * 4);
}

/** Returns the estimate for the longest confirmation target that does not exceed `blocks`. */
export function estimateFor(estimates: FeeEstimates, blocks: number | undefined): number {
  const [soonest, ...later] = ESTIMATE_TARGETS;
  const target = later.filter((each) => blocks === undefined || each <= blocks).at(-1) ?? soonest;
  return bounded(estimates[target]);
}

/**
 * Returns the feerate for a transaction without a deadline. Like every estimate, it is at least the mempool minimum.
 */
export function minFeerate(estimates: FeeEstimates): number {
  return Math.min(...ESTIMATE_TARGETS.map((target) => bounded(estimates[target])));
}

/** How urgent a transaction is. */
export interface DeadlineTiming {
  /** The height of the last block. */
  readonly height: number;
  /** The transaction must confirm below this height. Undefined if nothing is lost by waiting. */
  readonly deadline: number | undefined;
  /** The height of the first broadcast. */
  readonly sinceHeight: number;
}

/** The highest feerates that a transaction may pay. */
export interface FeerateLimits {
  /** The absolute limit. */
  readonly max: number;
  /** The limit up to which an approaching deadline may raise the feerate above the estimate. */
  readonly maxForUrgency: number;
}

/** Returns the number of blocks in which the transaction can still confirm in time. Below 1, the deadline is missed. */
export function blocksLeft({ height, deadline }: Pick<DeadlineTiming, 'height' | 'deadline'>): number | undefined {
  return deadline === undefined ? undefined : deadline - 1 - height;
}

/**
 * Returns the target feerate of a transaction.
 *
 * The first broadcast pays the estimate. In the last 18 blocks before the deadline, the feerate rises towards the
 * limit. The rise follows the cube of the time since the first broadcast, so most of the budget is spent only at the
 * very end. The result is capped by the limits and by `MAX_FEERATE_PER_KW`, so it may be below the estimate.
 */
export function wantedFeerate(
  estimates: FeeEstimates,
  timing: DeadlineTiming,
  { max, maxForUrgency }: FeerateLimits,
): number {
  const estimate = Math.min(estimateFor(estimates, blocksLeft(timing)), max);
  const limit = Math.min(max, maxForUrgency, MAX_FEERATE_PER_KW);
  if (timing.deadline === undefined || limit <= estimate) return estimate;
  const end = timing.deadline - 1;
  const start = Math.max(timing.sinceHeight, end - URGENT_BLOCKS);
  const span = Math.max(end - start, MIN_RAMP_BLOCKS);
  const gone = Math.min(Math.max(timing.height - start, 0), span);
  return estimate + Number((BigInt(limit - estimate) * BigInt(gone) ** 3n) / BigInt(span) ** 3n);
}

/**
 * Returns the fee budget, which is half of the value at stake. A penalty may use the whole value, since we would
 * otherwise get none of it.
 */
export function budgetSat(valueSat: Sat, isPenalty: boolean): Sat {
  return isPenalty ? valueSat : valueSat / 2n;
}

/**
 * Returns the minimum fee of an RBF attempt, under BIP 125, rules 3 and 4, and Bitcoin Core's rule that the feerate
 * must rise too. We require only the smallest rise, since a transaction with many small fee inputs can afford no more.
 */
export function replacementFee(old: { readonly feeSat: Sat; readonly weight: number }, weight: number): Sat {
  const byFee = old.feeSat + feeOf(weight, INCREMENTAL_FEERATE_PER_KW);
  const byFeerate = feeOf(weight, feerateOf(old.feeSat, old.weight) + 1);
  return byFee > byFeerate ? byFee : byFeerate;
}

/**
 * Whether a transaction that pays `current` should be replaced by one that pays `wanted`. In general `wanted` must be a
 * quarter higher. Near the deadline, the incremental relay feerate is enough.
 */
export function isWorthReplacing(current: number, wanted: number, blocksLeft: number | undefined): boolean {
  if (blocksLeft !== undefined && blocksLeft <= URGENT_BLOCKS) return wanted >= current + INCREMENTAL_FEERATE_PER_KW;
  return wanted >= current + Math.max(Math.ceil(current / 4), INCREMENTAL_FEERATE_PER_KW);
}

function bounded(feeratePerKw: number): number {
  return Math.min(Math.max(Math.ceil(feeratePerKw), FLOOR_FEERATE_PER_KW), MAX_FEERATE_PER_KW);
}
