import { toSatFloor, type Sat } from '../../protocols/units.ts';
import { FORMATS } from './formats.ts';
import type { CommitmentFormat, CommitmentHtlc } from './spec.ts';

/** The amount of each side's anchor, which is the P2WSH dust limit. The opener pays for both anchors. */
export const ANCHOR_SAT = 330n;
/**
 * The shared anchor receives the value not assigned to other outputs, up to its dust limit. Any excess goes to the fee.
 */
export const MAX_SHARED_ANCHOR_SAT = 240n;

const HTLC_OUTPUT_WEIGHT = 172;

/** Returns the expected weight of a commitment transaction with that many HTLC outputs. */
export function commitmentWeight(format: CommitmentFormat, untrimmedHtlcs: number): number {
  return FORMATS[format].weights.commitment + HTLC_OUTPUT_WEIGHT * untrimmedHtlcs;
}

/**
 * Returns the expected weight of the HTLC transaction for an HTLC that the owner offered (timeout) or received
 * (success).
 */
export function htlcTransactionWeight(format: CommitmentFormat, direction: CommitmentHtlc['direction']): number {
  return direction === 'offered' ? FORMATS[format].weights.htlcTimeout : FORMATS[format].weights.htlcSuccess;
}

/** Returns the fee for `weight` weight units in satoshis, rounded down. */
export function feeOfWeight(feeratePerKw: number, weight: number): Sat {
  return (BigInt(feeratePerKw) * BigInt(weight)) / 1000n;
}

/** Returns the base fee of a commitment transaction, in satoshis. The opener pays it in addition to the anchors. */
export function commitmentFee(format: CommitmentFormat, feeratePerKw: number, untrimmedHtlcs: number): Sat {
  return feeOfWeight(feeratePerKw, commitmentWeight(format, untrimmedHtlcs));
}

/**
 * Returns what the opener pays for a commitment transaction, in satoshis: the base fee and each side's anchor.
 */
export function openerCost(format: CommitmentFormat, feeratePerKw: number, untrimmedHtlcs: number): Sat {
  const anchors = FORMATS[format].anchors === 'each' ? 2n * ANCHOR_SAT : 0n;
  return commitmentFee(format, feeratePerKw, untrimmedHtlcs) + anchors;
}

/**
 * Returns the fee of an HTLC transaction in satoshis. It is zero with anchors, where whoever broadcasts the transaction
 * adds inputs for the fee.
 */
export function htlcTransactionFee(
  format: CommitmentFormat,
  feeratePerKw: number,
  direction: CommitmentHtlc['direction'],
): Sat {
  return FORMATS[format].anchors !== 'none' ? 0n : feeOfWeight(feeratePerKw, htlcTransactionWeight(format, direction));
}

/**
 * Returns the lowest HTLC amount, in satoshis, that gets an output in a commitment whose owner has this dust limit. The
 * amount minus the HTLC transaction's fee must be at least the dust limit (BOLT 3, "Trimmed Outputs").
 */
export function trimThreshold(
  format: CommitmentFormat,
  feeratePerKw: number,
  dustLimitSatoshis: Sat,
  direction: CommitmentHtlc['direction'],
): Sat {
  return dustLimitSatoshis + htlcTransactionFee(format, feeratePerKw, direction);
}

/** Returns whether an HTLC is trimmed, given the commitment's feerate and its owner's dust limit. */
export function isTrimmed(
  format: CommitmentFormat,
  feeratePerKw: number,
  dustLimitSatoshis: Sat,
  htlc: Pick<CommitmentHtlc, 'direction' | 'amountMsat'>,
): boolean {
  return toSatFloor(htlc.amountMsat) < trimThreshold(format, feeratePerKw, dustLimitSatoshis, htlc.direction);
}
