import { toSatFloor, type Sat } from '../../protocols/units.ts';
import { FORMATS } from './formats.ts';
import type { CommitmentFormat, CommitmentHtlc } from './spec.ts';

/** The amount of each side's anchor, which is the P2WSH dust limit. The opener pays for both anchors. */
export const ANCHOR_SAT = 330n;
/**
 * The maximum amount of the shared anchor. This maximum equals the dust limit for a pay-to-anchor output. The anchor
 * receives whatever is left of the funding amount after all other outputs, up to this maximum. Any excess becomes the
 * transaction's fee.
 */
export const MAX_SHARED_ANCHOR_SAT = 240n;

const HTLC_OUTPUT_WEIGHT = 172;

/** Returns the expected weight of a commitment transaction. `untrimmedHtlcs` is the number of HTLC outputs. */
export function commitmentWeight(format: CommitmentFormat, untrimmedHtlcs: number): number {
  return FORMATS[format].weights.commitment + HTLC_OUTPUT_WEIGHT * untrimmedHtlcs;
}

/**
 * Returns the expected weight of an HTLC transaction: HTLC-timeout if `direction` is `offered`, or HTLC-success if it
 * is `received`. The direction is from the viewpoint of the commitment's owner.
 */
export function htlcTransactionWeight(format: CommitmentFormat, direction: CommitmentHtlc['direction']): number {
  return direction === 'offered' ? FORMATS[format].weights.htlcTimeout : FORMATS[format].weights.htlcSuccess;
}

/** Returns the fee in satoshis for the given `weight`, rounded down. */
export function feeOfWeight(feeratePerKw: number, weight: number): Sat {
  return (BigInt(feeratePerKw) * BigInt(weight)) / 1000n;
}

/** Returns the base fee of a commitment transaction, in satoshis. The opener pays it in addition to the anchors. */
export function commitmentFee(format: CommitmentFormat, feeratePerKw: number, untrimmedHtlcs: number): Sat {
  return feeOfWeight(feeratePerKw, commitmentWeight(format, untrimmedHtlcs));
}

/**
 * Returns what the opener pays for a commitment transaction, in satoshis: the base fee, plus both anchor outputs if the
 * format has one anchor per side.
 */
export function openerCost(format: CommitmentFormat, feeratePerKw: number, untrimmedHtlcs: number): Sat {
  const anchors = FORMATS[format].anchors === 'each' ? 2n * ANCHOR_SAT : 0n;
  return commitmentFee(format, feeratePerKw, untrimmedHtlcs) + anchors;
}

/**
 * Returns the fee of an HTLC transaction, in satoshis. In formats with anchors the result is zero, because the
 * broadcaster pays the fee by adding its own inputs.
 */
export function htlcTransactionFee(
  format: CommitmentFormat,
  feeratePerKw: number,
  direction: CommitmentHtlc['direction'],
): Sat {
  return FORMATS[format].anchors !== 'none' ? 0n : feeOfWeight(feeratePerKw, htlcTransactionWeight(format, direction));
}

/**
 * Returns the smallest HTLC amount, in satoshis, that is not trimmed. That amount is the commitment owner's dust limit
 * plus the fee of the second-stage HTLC transaction (BOLT 3, "Trimmed Outputs").
 */
export function trimThreshold(
  format: CommitmentFormat,
  feeratePerKw: number,
  dustLimitSatoshis: Sat,
  direction: CommitmentHtlc['direction'],
): Sat {
  return dustLimitSatoshis + htlcTransactionFee(format, feeratePerKw, direction);
}

/**
 * Returns whether an HTLC is trimmed, given the feerate and the dust limit of the commitment that contains the HTLC.
 */
export function isTrimmed(
  format: CommitmentFormat,
  feeratePerKw: number,
  dustLimitSatoshis: Sat,
  htlc: Pick<CommitmentHtlc, 'direction' | 'amountMsat'>,
): boolean {
  return toSatFloor(htlc.amountMsat) < trimThreshold(format, feeratePerKw, dustLimitSatoshis, htlc.direction);
}
