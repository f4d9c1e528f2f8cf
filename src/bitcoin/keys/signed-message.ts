import { fromString, toString } from 'uint8arrays';
import { hash256 } from '../../../protocols/crypto/hash.ts';
import { CryptoError, secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';

/**
 * The prefix added to a text before signing. No Lightning wire message or Bitcoin transaction starts with this prefix,
 * so the signature of a text is never valid for a wire message or a transaction.
 */
const PREFIX = 'Lightning Signed Message:';
/**
 * The header byte of a signed message is `HEADER` plus the recovery id, plus `COMPRESSED` for a compressed public key.
 */
const HEADER = 27;
const COMPRESSED = 4;

/** Returns the hash that lnd and Core Lightning sign for a text. */
export const messageHash = (message: string): Uint8Array => hash256(new TextEncoder().encode(`${PREFIX}${message}`));

/**
 * Encodes a signature in the format of lnd and Core Lightning: zbase32, with the header byte first. The input is a
 * 65-byte recoverable signature with the recovery id last.
 */
export function encodeMessageSignature(signature: Uint8Array): string {
  const header = HEADER + COMPRESSED + (signature[64] ?? 0);
  return toString(Uint8Array.of(header, ...signature.subarray(0, 64)), 'base32z');
}

/**
 * Recovers the signer's node id from `text`, the zbase32 signature of `message`. Returns undefined if no public key can
 * be recovered.
 */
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
