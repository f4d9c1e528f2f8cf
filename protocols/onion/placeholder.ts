/**
 * Onions, error packets and attribution data make up most of a payment's bytes, but are not needed to audit balances.
 * The journal therefore stores a placeholder for each such value. A placeholder consists of the value's SHA-256, a
 * marker byte and zero padding. The placeholder has the same length as the original value, so the enclosing message
 * still decodes.
 */
import { sha256 } from '../crypto/hash.ts';

const DIGEST_BYTES = 32;
const MARK = 0xd1;
/**
 * The journal replaces bulky values, such as onions, with a placeholder that holds the value's hash. A value shorter
 * than this many bytes is kept unchanged.
 */
const SHORTEST_BYTES = 96;

export function isPlaceholder(bytes: Uint8Array): boolean {
  if (bytes.length < SHORTEST_BYTES || bytes[DIGEST_BYTES] !== MARK) return false;
  return bytes.every((byte, at) => byte === 0 || at <= DIGEST_BYTES);
}

/** Returns the SHA-256 of `bytes`. If `bytes` is a placeholder, returns the hash of the original value instead. */
export const digestOf = (bytes: Uint8Array): Uint8Array =>
  isPlaceholder(bytes) ? new Uint8Array(bytes.subarray(0, DIGEST_BYTES)) : sha256(bytes);

/**
 * Overwrites `bytes` in place with a placeholder that holds the hash of the original value. Returns the same array. A
 * value shorter than `SHORTEST_BYTES` is left unchanged.
 */
export function toPlaceholder(bytes: Uint8Array): Uint8Array {
  if (bytes.length < SHORTEST_BYTES) return bytes;
  bytes.set(digestOf(bytes));
  bytes.fill(0, DIGEST_BYTES)[DIGEST_BYTES] = MARK;
  return bytes;
}
