/**
 * States the figures of docs/reference/losses.md. They are written out, and this module imports no rule of the node,
 * so that no fault in the node moves them.
 */
import { maxOf, minOf, sumOf, type Sat } from '../../../../../protocols/units.ts';

export const DUST_EXPOSURE_SAT = 50_000n;
/** This is the limit for unbacked HTLCs, for those during a splice, and for the fee that padding may cost. */
export const UNBACKED_SAT = 250_000n;
/** One peer may use this much of what the other peers leave of that limit. */
export const SHARE_PERCENT = 75n;
/** The default of `channel.min_depth`. */
export const MIN_DEPTH = 3;
/** A buyer trusts all LSPs together with this much. */
export const TRUSTED_SAT = 250_000n;
/**
 * A peer locks UTXOs in a dual funding for so long: before the node has signed, if no mempool has the funding
 * transaction, and if it is unconfirmed.
 */
export const LOCK = { unsignedMinutes: 30, missingBlocks: 6, unconfirmedBlocks: 144 } as const;
/** The CPFP transaction of the node's own zero-fee commitment may pay this much, however little the node has in it. */
export const LEAST_CHILD_BUDGET_SAT = 2_500n;
/** Beyond half of the node's money, those transactions pay this much a day, unless the owner has asked for the close. */
export const DAILY_SUBSIDY = { sat: 5_000n, blocks: 144 } as const;
/** BOLT 2, "`cltv_expiry_delta` Selection": a node goes on chain 18 blocks before an expiry, and 12 of these may pass. */
export const [LAST_BLOCKS, BLOCKS_TO_CONFIRM] = [18, 12];

/** A CPFP transaction and an HTLC transaction weigh this much with one UTXO and its change. */
export const [CHILD_WEIGHT, HTLC_CLAIM_WEIGHT] = [720, 1_110];
export const [HTLC_OUTPUT_WEIGHT, INPUT_WEIGHT] = [172, 272];
export const [PENALTY_WEIGHT, STREAM_CLOSING_WEIGHT] = [620, 750];
/** No claim is made whose output would be smaller. */
export const LEAST_OUTPUT_SAT = 330n;

export type Format = 'anchors' | 'zero_fee';

/** An empty block asks an infinite feerate. */
export const feeSat = (weight: number, feeratePerKw: number): Sat =>
  feeratePerKw === Infinity ? 2n ** 62n : BigInt(Math.ceil((weight * feeratePerKw) / 1_000));

export const commitmentWeight = (numHtlcs: number): number => 1_124 + numHtlcs * HTLC_OUTPUT_WEIGHT;

/** To outbid the pin of a zero-fee commitment costs as much as this further weight. */
export const pinWeight = (numHtlcs: number): number => Math.max(4_000, Math.ceil((2 * commitmentWeight(numHtlcs)) / 3));

/** The table gives its figures at 10 sat/vB, and they grow with the feerate. */
const scaled = (sat: number, feeratePerKw: number): Sat => feeSat(sat / 2.5, feeratePerKw);

/** A smaller HTLC is not worth its claim. Without an estimate, half of it must also pay for a zero-fee commitment. */
export const smallHtlcSat = (formats: readonly Format[], feeratePerKw: number, lacksEstimate = false): Sat =>
  scaled(formats.includes('anchors') || lacksEstimate ? 9_600 : 5_600, feeratePerKw);

/** A channel accepts from 30 HTLC outputs up to the number of its format, and its first HTLC needs these amounts. */
const BACKING = {
  anchors: { slots: 483, minSat: 20_270, maxSat: 215_060 },
  zero_fee: { slots: 114, minSat: 29_380, maxSat: 89_470 },
};

/** Returns what the wallet must have to back HTLCs in one channel. The node pays only so much for padding. */
export function backingSat(format: Format, htlcsSat: Sat, feeratePerKw: number, numSlots = Infinity): Sat {
  const { slots, minSat, maxSat } = BACKING[format];
  const sat = minSat + ((maxSat - minSat) * (Math.min(numSlots, slots) - 30)) / (slots - 30);
  return minOf(scaled(sat, feeratePerKw), maxOf(htlcsSat, UNBACKED_SAT));
}

/** Only so many UTXOs fit into a CPFP transaction, and each beyond the third counts less the fee for its input. */
export function usableSat(utxosSat: readonly Sat[], formats: readonly Format[], feeratePerKw: number): Sat {
  const largest = utxosSat.toSorted((a, b) => Number(b - a)).slice(0, formats.includes('zero_fee') ? 12 : 140);
  return sumOf(largest.map((sat, index) => (index < 3 ? sat : maxOf(sat - feeSat(INPUT_WEIGHT, feeratePerKw), 0n))));
}

/** Returns the fee for the inputs after the first that it takes to pay an amount, or 0 if these UTXOs cannot pay it. */
export function furtherInputsSat(utxosSat: readonly Sat[], sat: Sat, feeratePerKw: number): Sat {
  const inputSat = feeSat(INPUT_WEIGHT, feeratePerKw);
  let leftSat = sat - inputSat;
  const count = utxosSat.toSorted((a, b) => Number(b - a)).findIndex((each) => (leftSat -= each - inputSat) <= 0n);
  return BigInt(Math.max(count, 0)) * inputSat;
}

/** Each zero-fee channel needs its amount in a single UTXO, of which another channel may use the rest. */
export function paysSingles(utxosSat: readonly Sat[], [sat, ...others]: readonly Sat[]): boolean {
  const [largest = 0n, ...rest] = utxosSat.toSorted((a, b) => Number(b - a));
  return sat === undefined || (largest >= sat && paysSingles([largest - sat, ...rest], others));
}

/** Returns the feerate that the fee reserve must be able to pay, by the estimate for 6 blocks when an HTLC comes. */
export const reserveFeeratePerKw = (estimatePerKw: number): number => Math.max(2_500, 2 * estimatePerKw);

/** Returns what a commitment may leave to the miner, by the highest estimate in its channel's life. */
export const feeExposureSat = (estimatePerKw: number): Sat =>
  feeSat(commitmentWeight(966), reserveFeeratePerKw(estimatePerKw)) + DUST_EXPOSURE_SAT;

/** Returns the feerate above which a node refuses `update_fee`. */
export const highestFeeratePerKw = (estimatePerKw: number): number => Math.max(12_500, 10 * estimatePerKw);

/** A CPFP transaction may pay the estimate for a peer's padding and pin beyond its budget, up to this or the HTLCs. */
export function paddingSat(numHtlcs: number, isZeroFee: boolean, htlcsSat: Sat, estimatePerKw: number): Sat {
  const weight = (numHtlcs - 1) * HTLC_OUTPUT_WEIGHT + (isZeroFee ? pinWeight(numHtlcs) : 0);
  return numHtlcs === 0 ? 0n : minOf(feeSat(weight, estimatePerKw), maxOf(htlcsSat, UNBACKED_SAT));
}

/** This node has put `addedSat` into a dual funding at this height, out of UTXOs of `lockedSat`. */
export interface Contributed {
  readonly addedSat: Sat;
  readonly lockedSat: Sat;
  readonly height: number;
}

/** To take its UTXOs back, a node outbids a dual funding with at most this fee. */
export function outbiddingSat({ addedSat, lockedSat, height }: Contributed, nowHeight: number): Sat {
  const days = BigInt(Math.floor((nowHeight - height) / LOCK.unconfirmedBlocks));
  return maxOf(addedSat / 100n, minOf(days * maxOf(lockedSat / 1_000n, 2_000n), lockedSat / 10n));
}

/** A node whose database may be old force closes only for such HTLCs. */
export const mayRiskOldState = (htlcsSat: Sat, capacitySat: Sat): boolean => 10n * htlcsSat >= capacitySat;

/** Tells whether too few of the last blocks up to a height were within reach for a transaction to confirm. */
export function wasOutOfReach(height: number, isWithinReach: (height: number) => boolean): boolean {
  const last = Array.from({ length: LAST_BLOCKS }, (_, index) => height - index);
  return last.filter(isWithinReach).length < BLOCKS_TO_CONFIRM;
}
