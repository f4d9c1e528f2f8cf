/** `tx_signatures` encodes each witness in Bitcoin's transaction format (BOLT 2, "The tx_signatures Message"). */
import { script, Transaction } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { SIGHASH_ALL } from '../../protocols/crypto/witness-signature.ts';

/**
 * bitcoinjs-lib cannot read or write a witness on its own, so we wrap the witness in a dummy transaction with one input
 * and no outputs. `HEAD` and `TAIL` are that transaction's bytes before and after the witness.
 */
const HEAD = Uint8Array.of(2, 0, 0, 0, 0, 1, 1, ...new Uint8Array(41), 0);
const TAIL = new Uint8Array(4);

export function encodeWitness(items: readonly Uint8Array[]): Uint8Array {
  const carrier = new Transaction();
  carrier.addInput(new Uint8Array(32), 0);
  carrier.setWitness(0, [...items]);
  return carrier.toBuffer().slice(HEAD.length, -TAIL.length);
}

/** Returns undefined if the witness is malformed or empty. */
export function decodeWitness(bytes: Uint8Array): Uint8Array[] | undefined {
  try {
    return Transaction.fromBuffer(concat([HEAD, bytes, TAIL])).ins[0]?.witness;
  } catch {
    return undefined;
  }
}

/**
 * Returns whether every signature in a witness commits to the whole transaction. A 64-byte Schnorr signature always
 * passes this check, because it implies SIGHASH_DEFAULT.
 */
export function signsAll(items: readonly Uint8Array[]): boolean {
  const isSignature = (item: Uint8Array): boolean =>
    (items.length === 1 && item.length === 65) || script.isCanonicalScriptSignature(item);
  return items.every((item) => !isSignature(item) || item.at(-1) === SIGHASH_ALL);
}
