/** Finds the witness commitment in a block's coinbase (BIP 141, "Commitment structure"). */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { bytesOf } from '../../../protocols/hex.ts';

/** The output script of a witness commitment begins with OP_RETURN, a push of 36 bytes, and four magic bytes. */
export const WITNESS_COMMITMENT_PREFIX = bytesOf('6a24aa21a9ed');
const START = WITNESS_COMMITMENT_PREFIX.length;
const END = START + 32;

/**
 * Returns the index of the witness commitment output, or -1 if there is none. We do not use bitcoinjs-lib for this,
 * because it could make us reject a valid block. The library overlooks the witness commitment if a later output has a
 * shorter script with the same prefix.
 */
export function witnessCommitmentIndex(coinbase: Transaction): number {
  return coinbase.outs.findLastIndex(
    ({ script }) => script.length >= END && equals(script.subarray(0, START), WITNESS_COMMITMENT_PREFIX),
  );
}

/** Returns the hash in the coinbase's witness commitment output, or undefined if there is no such output. */
export function witnessCommitmentOf(coinbase: Transaction | undefined): Uint8Array | undefined {
  return coinbase?.outs[witnessCommitmentIndex(coinbase)]?.script.subarray(START, END);
}
