import { script, Transaction } from 'bitcoinjs-lib';
import { CryptoError } from './crypto-error.ts';

/** The signature covers all inputs and all outputs. */
export const SIGHASH_ALL = Transaction.SIGHASH_ALL;
/**
 * The signature covers only its own input and the output at the same index, so more inputs and outputs can be added
 * after signing.
 */
export const SIGHASH_SINGLE_ANYONECANPAY = Transaction.SIGHASH_SINGLE | Transaction.SIGHASH_ANYONECANPAY;

/** Converts a 64-byte compact signature to the format used in a witness: DER, followed by the sighash type byte. */
export function toWitnessSignature(signature: Uint8Array, sighashType: number): Uint8Array {
  if (signature.length !== 64) {
    throw new CryptoError('invalid_signature', `expected a signature of 64 bytes, got ${signature.length}`);
  }
  return script.signature.encode(signature, sighashType);
}
