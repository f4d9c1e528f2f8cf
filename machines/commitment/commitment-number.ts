import type { Transaction } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { CommitmentError } from './errors.ts';

/*
 * A commitment transaction encodes its obscured 48-bit number in two fields: the upper 24 bits in its input's sequence,
 * and the lower 24 bits in its locktime. See BOLT 3, "Commitment Transaction".
 */

/** Commitment numbers count up from 0 and have 48 bits. */
export const MAX_COMMITMENT_NUMBER = 2 ** 48 - 1;

const HALF = 2 ** 24;
const SEQUENCE_MARK = 0x80;
const LOCKTIME_MARK = 0x20;

/** The payment basepoints from `open_channel` and `accept_channel`. */
export interface PaymentBasepoints {
  readonly openerPaymentBasepoint: Uint8Array;
  readonly accepterPaymentBasepoint: Uint8Array;
}

/** Obscures a commitment number, and encodes it as the commitment transaction's locktime and input sequence. */
export function obscureCommitmentNumber(
  basepoints: PaymentBasepoints,
  commitmentNumber: number,
): { locktime: number; sequence: number } {
  expectCommitmentNumber(commitmentNumber);
  const factor = halvesOf(obscuringFactor(basepoints));
  return {
    locktime: LOCKTIME_MARK * HALF + (factor.lower ^ (commitmentNumber % HALF)),
    sequence: SEQUENCE_MARK * HALF + (factor.upper ^ Math.floor(commitmentNumber / HALF)),
  };
}

/**
 * Extracts the commitment number from a transaction. Returns undefined if the locktime and sequence show that the
 * transaction is not a commitment.
 */
export const readCommitmentNumber = (basepoints: PaymentBasepoints, transaction: Transaction): number | undefined =>
  revealCommitmentNumber(obscuringFactor(basepoints), transaction);

/**
 * Like `readCommitmentNumber`, but takes the obscuring factor directly. A watchtower needs this version because it does
 * not know the channel's basepoints.
 */
export function revealCommitmentNumber(obscuring: number, transaction: Transaction): number | undefined {
  const { locktime } = transaction;
  const [input] = transaction.ins;
  if (input === undefined || transaction.ins.length !== 1) return undefined;
  if (locktime >>> 24 !== LOCKTIME_MARK || input.sequence >>> 24 !== SEQUENCE_MARK) return undefined;
  const factor = halvesOf(obscuring);
  return (factor.upper ^ (input.sequence % HALF)) * HALF + (factor.lower ^ (locktime % HALF));
}

/** Throws `CommitmentError` unless `commitmentNumber` is an integer from 0 to `MAX_COMMITMENT_NUMBER`. */
export function expectCommitmentNumber(commitmentNumber: number): void {
  if (Number.isInteger(commitmentNumber) && commitmentNumber >= 0 && commitmentNumber <= MAX_COMMITMENT_NUMBER) return;
  throw new CommitmentError(
    'invalid_commitment_number',
    `expected a commitment number from 0 to ${MAX_COMMITMENT_NUMBER}, got ${commitmentNumber}`,
    { commitmentNumber },
  );
}

/** Returns the 48-bit value that obscures a channel's commitment numbers. */
export function obscuringFactor({ openerPaymentBasepoint, accepterPaymentBasepoint }: PaymentBasepoints): number {
  const hash = sha256(concat([openerPaymentBasepoint, accepterPaymentBasepoint]));
  const view = new DataView(hash.buffer, hash.byteOffset);
  return (view.getUint32(25) % HALF) * HALF + (view.getUint32(28) % HALF);
}

const halvesOf = (value: number) => ({ upper: Math.floor(value / HALF), lower: value % HALF });
