import { chacha20poly1305 } from '@noble/ciphers/chacha.js';

/** Authentication adds this many bytes to what is encrypted. */
export const TAG_BYTES = 16;

/**
 * Implements `encryptWithAD` with ChaCha20-Poly1305 and the nonce as Noise writes it (BOLT 8, "Handshake State"). The
 * result is 16 bytes longer than the plaintext. The messages of a session have no `associated` data.
 */
export function encryptWithAd(
  key: Uint8Array,
  nonce: number,
  associated: Uint8Array | undefined,
  plaintext: Uint8Array,
): Uint8Array {
  return chacha20poly1305(key, nonceBytes(nonce), associated).encrypt(plaintext);
}

/**
 * Implements `decryptWithAD` (BOLT 8, "Handshake State"). Returns undefined for bytes that were not made with this key,
 * nonce and data.
 */
export function decryptWithAd(
  key: Uint8Array,
  nonce: number,
  associated: Uint8Array | undefined,
  sealed: Uint8Array,
): Uint8Array | undefined {
  try {
    return chacha20poly1305(key, nonceBytes(nonce), associated).decrypt(sealed);
  } catch {
    return undefined;
  }
}

/** Returns 32 zero bits, then the nonce in 64 bits, little-endian. */
export function nonceBytes(nonce: number): Uint8Array {
  const bytes = new Uint8Array(12);
  new DataView(bytes.buffer).setUint32(4, nonce, true);
  return bytes;
}
