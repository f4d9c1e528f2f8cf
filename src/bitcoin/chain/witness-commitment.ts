/** Finds the commitment to a block's witnesses in its coinbase (BIP 141, "Commitment structure"). */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { bytesOf } from '../../../protocols/hex.ts';

/** The commitment's script begins with OP_RETURN, a push of 36 bytes, and four magic bytes. */
export const WITNESS_COMMITMENT_PREFIX = bytesOf('6a24aa21a9ed');
const START = WITNESS_COMMITMENT_PREFIX.length;
const END = START + 32;

/**
 * Returns the hash in the last output that has a commitment's form. bitcoinjs-lib finds none if a shorter output with
 * the same prefix follows, and so refuses a valid block.
 */
export function witnessCommitmentOf(coinbase: Transaction | undefined): Uint8Array | undefined {
  const isCommitment = (script: Uint8Array): boolean =>
    script.length >= END && equals(script.subarray(0, START), WITNESS_COMMITMENT_PREFIX);
  return coinbase?.outs.findLast(({ script }) => isCommitment(script))?.script.subarray(START, END);
}
