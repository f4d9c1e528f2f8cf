/** States what docs/operating/security.md allows a node to lose. The figures are written out, so that no fault in the node moves them. */
import { maxOf, minOf, type Sat } from '../../../../../protocols/units.ts';
import { feeOf } from '../../../../bitcoin/sweep/fee-policy.ts';

/** HTLCs that are too small for an output may add up to this in one commitment. */
export const DUST_EXPOSURE_SAT = 50_000n;
/** A node whose wallet cannot enforce them still takes HTLCs up to this sum. A pending splice has it too. */
export const UNENFORCED_SAT = 250_000n;
/** A buyer trusts all providers together with this much. */
export const TRUSTED_SAT = 250_000n;
/**
 * A peer locks coins in a dual funding for so long: before the node has signed, if no mempool has the funding, and if
 * no block has it.
 */
export const LOCK = { unsignedMinutes: 30, missingBlocks: 6, unconfirmedBlocks: 144 } as const;
/** The CPFP transaction of the node's own zero-fee commitment may pay this much, however little the node has in it. */
export const LEAST_CHILD_BUDGET_SAT = 2_500n;
/** Beyond half of the node's money, those transactions pay this much a day, unless the owner has asked for the close. */
export const DAILY_SUBSIDY = { sat: 5_000n, blocks: 144 } as const;
/** This node has put `addedSat` into a dual funding at this height, out of UTXOs of `lockedSat`. */
export interface Contributed {
  readonly addedSat: Sat;
  readonly lockedSat: Sat;
  readonly height: number;
}
/** To take its UTXOs back, a node outbids a dual funding with at most this fee (docs/operating/channels.md). */
export function outbiddingSat({ addedSat, lockedSat, height }: Contributed, nowHeight: number): Sat {
  const days = BigInt(Math.floor((nowHeight - height) / LOCK.unconfirmedBlocks));
  return maxOf(addedSat / 100n, minOf(days * maxOf(lockedSat / 1_000n, 2_000n), lockedSat / 10n));
}
/** BOLT 2, "`cltv_expiry_delta` Selection": a node goes on chain 18 blocks before an expiry, and 12 of these may pass. */
const LAST_BLOCKS = 18;
const BLOCKS_TO_CONFIRM = 12;

/** A child of a commitment, and an HTLC transaction, weigh this much with a coin and its change. */
export const CHILD_WEIGHT = 720;
export const HTLC_CLAIM_WEIGHT = 1_110;
/** A transaction with one coin weighs this much together with the child that splits its change in three. */
export const SPLIT_WEIGHT = 1_300;
/** A penalty of one output weighs this much. */
export const PENALTY_WEIGHT = 620;
/** The close of a stream channel weighs this much. */
export const STREAM_CLOSING_WEIGHT = 750;
/** No claim is made whose output would be smaller. */
export const LEAST_OUTPUT_SAT = 330n;

/** Returns what a commitment may leave to the miner, by the highest estimate in its channel's life. */
export const feeExposureSat = (estimatePerKw: number): Sat =>
  feeOf(1_124 + 966 * 172, Math.max(2_500, 2 * estimatePerKw)) + DUST_EXPOSURE_SAT;

/** A CPFP transaction may pay the estimate for a peer's padding and pin beyond its budget, up to this or the HTLCs. */
export function paddingSat(numHtlcs: number, isZeroFee: boolean, htlcsSat: Sat, estimatePerKw: number): Sat {
  if (numHtlcs === 0) return 0n;
  return minOf(feeOf((numHtlcs - 1) * 172 + (isZeroFee ? 4_000 : 0), estimatePerKw), maxOf(htlcsSat, 250_000n));
}

/** Returns the feerate above which a node refuses `update_fee`. */
export const highestFeeratePerKw = (estimatePerKw: number): number => Math.max(12_500, 10 * estimatePerKw);

/** Returns the feerate that the fee reserve must be able to pay, by the estimate for 6 blocks when an HTLC comes. */
export const reserveFeeratePerKw = (estimatePerKw: number): number => Math.max(2_500, 2 * estimatePerKw);

/** Tells whether too few of the last blocks up to a height were within reach for a transaction to confirm. */
export function wasOutOfReach(height: number, isWithinReach: (height: number) => boolean): boolean {
  const last = Array.from({ length: LAST_BLOCKS }, (_, index) => height - index);
  return last.filter(isWithinReach).length < BLOCKS_TO_CONFIRM;
}
