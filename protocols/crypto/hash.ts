import { hmac } from '@noble/hashes/hmac.js';
import { ripemd160 as nobleRipemd160 } from '@noble/hashes/legacy.js';
import { sha256 as nobleSha256, sha512 as nobleSha512 } from '@noble/hashes/sha2.js';
import { concat } from 'uint8arrays/concat';
import { fromString } from 'uint8arrays/from-string';
import { NodeBuffer, nodeCrypto } from '../platform.ts';

/** Returns the SHA-256 hash, 32 bytes. */
export function sha256(data: Uint8Array): Uint8Array {
  return nodeCrypto === undefined ? nobleSha256(data) : digestOf(nodeCrypto.hash('sha256', data, 'binary'));
}

/**
 * A reusable buffer for hashing strings without allocation. We use the buffer only for strings that are certain to fit.
 * The size check assumes the UTF-8 worst case of 3 bytes per UTF-16 code unit.
 */
const textRoom = NodeBuffer?.alloc(32_768);

/** Returns the SHA-256 hash of `before` concatenated with the UTF-8 encoding of `text`. */
export function sha256OfText(before: Uint8Array, text: string): Uint8Array {
  if (textRoom === undefined || before.length + 3 * text.length > textRoom.length)
    return sha256(concat([before, fromString(text)]));
  textRoom.set(before);
  return sha256(new Uint8Array(textRoom.buffer, 0, before.length + textRoom.write(text, before.length)));
}

/** Returns the 32-byte double SHA-256, used for transactions, blocks and BOLT 7 messages. */
export function hash256(data: Uint8Array): Uint8Array {
  return sha256(sha256(data));
}

/** Returns the RIPEMD-160 hash, 20 bytes. */
export function ripemd160(data: Uint8Array): Uint8Array {
  return nobleRipemd160(data);
}

/** Returns `RIPEMD-160(SHA-256(data))`, the 20-byte hash that Bitcoin uses for public keys. */
export function hash160(data: Uint8Array): Uint8Array {
  return nobleRipemd160(sha256(data));
}

const BLOCK_BYTES = 64;
/** Reusable input buffers for the inner and outer hash of an HMAC. The inner buffer is large enough for an onion. */
const innerRoom = new ArrayBuffer(2_048);
const inner = new Uint8Array(innerRoom);
const outer = new Uint8Array(BLOCK_BYTES + 32);

/**
 * Returns the 32-byte HMAC-SHA-256. Speed matters here, since BOLT 4 needs about thirty HMACs per payment. We therefore
 * compute the inner and outer hash of RFC 2104 ourselves. This is three times as fast as setting up OpenSSL's HMAC.
 */
export function hmacSha256(key: Uint8Array, message: Uint8Array): Uint8Array {
  if (nodeCrypto === undefined) return hmac(nobleSha256, key, message);
  const end = BLOCK_BYTES + message.length;
  if (key.length > BLOCK_BYTES || end > inner.length)
    return digestOf(nodeCrypto.createHmac('sha256', key).update(message).digest('binary'));
  for (let index = 0; index < BLOCK_BYTES; index++) {
    const byte = index < key.length ? (key[index] as number) : 0;
    inner[index] = byte ^ 0x36;
    outer[index] = byte ^ 0x5c;
  }
  inner.set(message, BLOCK_BYTES);
  const first = nodeCrypto.hash('sha256', new Uint8Array(innerRoom, 0, end), 'binary');
  for (let index = 0; index < first.length; index++) outer[BLOCK_BYTES + index] = first.charCodeAt(index);
  return sha256(outer);
}

/** Returns the 64-byte HMAC-SHA-512, used for BIP32 key derivation. */
export function hmacSha512(key: Uint8Array, message: Uint8Array): Uint8Array {
  if (nodeCrypto === undefined) return hmac(nobleSha512, key, message);
  return digestOf(nodeCrypto.createHmac('sha512', key).update(message).digest('binary'));
}

/**
 * Converts a digest from a binary string to bytes. We ask Node.js for a string rather than a Buffer, because allocating
 * the Buffer would take longer than computing the hash.
 */
function digestOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  return bytes;
}
