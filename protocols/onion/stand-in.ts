/**
 * Onions, error packets and attribution data prove nothing about money, and are most of a payment's bytes. A journal
 * keeps a stand-in for each: its SHA-256, a mark, and zeros up to its length. So a message with a stand-in is still valid.
 */
import { sha256 } from '../crypto/hash.ts';

const DIGEST_BYTES = 32;
const MARK = 0xd1;
/** Fewer bytes stay as they are. */
const SHORTEST_BYTES = 96;

export function isStandIn(bytes: Uint8Array): boolean {
  if (bytes.length < SHORTEST_BYTES || bytes[DIGEST_BYTES] !== MARK) return false;
  return bytes.every((byte, at) => byte === 0 || at <= DIGEST_BYTES);
}

/** Returns the SHA-256 of these bytes, or of those that they stand in for. */
export const digestOf = (bytes: Uint8Array): Uint8Array =>
  isStandIn(bytes) ? new Uint8Array(bytes.subarray(0, DIGEST_BYTES)) : sha256(bytes);

/** Overwrites the bytes with their stand-in, and returns them. */
export function toStandIn(bytes: Uint8Array): Uint8Array {
  if (bytes.length < SHORTEST_BYTES) return bytes;
  bytes.set(digestOf(bytes));
  bytes.fill(0, DIGEST_BYTES)[DIGEST_BYTES] = MARK;
  return bytes;
}
