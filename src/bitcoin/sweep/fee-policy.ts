/**
 * Computes the fees needed to confirm a transaction before its deadline. Feerates are integers in sat per 1,000 weight
 * units, and fees are bigints in satoshis. These functions are pure: they do not access the clock or the chain.
 */

import { FLOOR_FEERATE_PER_KW, INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, type Sat } from '../../../protocols/units.ts';

/** The highest feerate that we pay, 1,000 sat/vB. We assume that any higher estimate is wrong. */
export const MAX_FEERATE_PER_KW = 250_000;

/**
 * This many blocks before a deadline, we start raising the feerate above the estimate. The value matches both BOLT 5's
 * `security_delay` and BOLT 2's fulfillment deadline.
 */
export const URGENT_BLOCKS = 18;

/** The minimum number of blocks over which a fee ramps up, unless it would then end after a final deadline. */
export const MIN_RAMP_BLOCKS = 4;

/** An RBF attempt must raise the feerate by this much (BIP 125, rule 4), which includes a margin for rounding. */
const MIN_STEP_PER_KW = 1.25 * INCREMENTAL_FEERATE_PER_KW;

/**
 * The confirmation targets, in blocks, for which we request estimates. Transactions without a deadline use the longest
 * target.
 */
export const ESTIMATE_TARGETS = [2, 6, 12, 36, 144] as const;

export type FeeEstimates = Readonly<Record<(typeof ESTIMATE_TARGETS)[number], number>> & {
  /** True if the backend has no estimate for the next blocks, so that these figures are old or assumed. */
  readonly isMissing?: true;
};

/** Returns the fee for a weight, rounded up. */
export function feeOf(weight: number, feeratePerKw: number): Sat {
  return (relayWeight(weight) * BigInt(feeratePerKw) + 999n) / 1000n;
}

/** Returns the feerate that results from paying `feeSat` for `weight`, rounded down. */
export function feerateOf(feeSat: Sat, weight: number): number {
  return weight <= 0 ? 0 : Number((feeSat * 1000n) / relayWeight(weight));
}

/** Rounds a weight up to a multiple of 4, because Bitcoin nodes compute feerates from whole virtual bytes. */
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
  /** True if the budget must be offered by the deadline, however late the first broadcast was. */
  readonly isFinal?: boolean;
}

/** The highest feerates that a transaction may pay. */
export interface FeerateLimits {
  /** The absolute limit. */
  readonly max: number;
  /** As a deadline approaches, we raise the feerate above the estimate, but only up to this limit. */
  readonly maxForUrgency: number;
}

/**
 * Returns the number of blocks in which the transaction can still confirm in time. A result below 1 means that the
 * deadline has been missed.
 */
export function blocksLeft({ height, deadline }: Pick<DeadlineTiming, 'height' | 'deadline'>): number | undefined {
  return deadline === undefined ? undefined : deadline - 1 - height;
}

/**
 * Returns the target feerate of a transaction.
 *
 * The first broadcast pays the estimate. In the last 18 blocks before the deadline, the feerate ramps up towards
 * `maxForUrgency`. The ramp never starts before the first broadcast. It follows a cubic curve, so most of the budget is
 * spent only at the very end. With `isFinal`, a late first broadcast makes the ramp steeper. A bid so close
 * to the limit that no RBF attempt could follow goes to the limit at once.
 *
 * The result never exceeds `max` or `MAX_FEERATE_PER_KW`, even if the estimate is higher.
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
  const span = timing.isFinal === true && start < end ? end - start : Math.max(end - start, MIN_RAMP_BLOCKS);
  const gone = Math.min(Math.max(timing.height - start, 0), span);
  const ramped = estimate + Number((BigInt(limit - estimate) * BigInt(gone) ** 3n) / BigInt(span) ** 3n);
  return limit - ramped < MIN_STEP_PER_KW ? limit : ramped;
}

/**
 * Returns the fee budget, which is half of the value at stake. A penalty transaction may spend the whole value on fees,
 * since the cheating peer gets all of it if the penalty does not confirm.
 */
export function budgetSat(valueSat: Sat, isPenalty: boolean): Sat {
  return isPenalty ? valueSat : valueSat / 2n;
}

/**
 * Returns the minimum fee for replacing `old` by RBF. The fee must satisfy rules 3 and 4 of BIP 125. Bitcoin Core also
 * requires the new feerate to exceed the old feerate.
 *
 * To meet Bitcoin Core's requirement, we add only 1 sat/kw to the old feerate. A larger increase would be unaffordable
 * for a transaction that pays its fee from many small UTXOs.
 */
export function replacementFee(old: { readonly feeSat: Sat; readonly weight: number }, weight: number): Sat {
  const byFee = old.feeSat + feeOf(weight, INCREMENTAL_FEERATE_PER_KW);
  const byFeerate = feeOf(weight, feerateOf(old.feeSat, old.weight) + 1);
  // A cluster mempool compares feerates by weight, without rounding up to virtual bytes.
  const byWeight = (old.feeSat * BigInt(weight)) / BigInt(old.weight) + 1n;
  return maxOf(byFee, maxOf(byFeerate, byWeight));
}

/**
 * Returns whether it is worth replacing a transaction to raise its feerate from `current` to `wanted`. Normally the
 * feerate must rise by at least 25%. Near the deadline, a rise by the incremental relay feerate is enough.
 */
export function isWorthReplacing(current: number, wanted: number, blocksLeft: number | undefined): boolean {
  if (blocksLeft !== undefined && blocksLeft <= URGENT_BLOCKS) return wanted >= current + INCREMENTAL_FEERATE_PER_KW;
  return wanted >= current + Math.max(Math.ceil(current / 4), INCREMENTAL_FEERATE_PER_KW);
}

function bounded(feeratePerKw: number): number {
  return Math.min(Math.max(Math.ceil(feeratePerKw), FLOOR_FEERATE_PER_KW), MAX_FEERATE_PER_KW);
}
