import { fromString, toString } from 'uint8arrays';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { CryptoError, secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';

/** No Lightning message or transaction starts with this prefix, so the signature cannot be reused for either. */
const PREFIX = 'Lightning Signed Message:';
/**
 * The header byte of a signed message is `HEADER` plus the recovery id, plus `COMPRESSED` for a compressed public key.
 */
const HEADER = 27;
const COMPRESSED = 4;

/** Returns the hash that lnd and Core Lightning sign for a text. */
export const messageHash = (message: string): Uint8Array => hash256(new TextEncoder().encode(`${PREFIX}${message}`));

/** Writes a recoverable signature (65 bytes, recovery id last) as lnd and Core Lightning do: header first, zbase32. */
export function encodeMessageSignature(signature: Uint8Array): string {
  const header = HEADER + COMPRESSED + (signature[64] ?? 0);
  return toString(Uint8Array.of(header, ...signature.subarray(0, 64)), 'base32z');
}

/** Returns the node that signed the message, or undefined if no key can have made the signature. */
export function messageSigner(message: string, text: string): NodeId | undefined {
  const [header = 0, ...signature] = fromString(text, 'base32z');
  const recoveryId = (header - HEADER) % COMPRESSED;
  try {
    return hexOf(secp256k1.recover(Uint8Array.of(...signature, recoveryId), messageHash(message)));
  } catch (error) {
    if (error instanceof CryptoError) return undefined;
    throw error;
  }
}
