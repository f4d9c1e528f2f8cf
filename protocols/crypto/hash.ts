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
 * A reusable buffer for hashing strings without allocation. A character can need 3 bytes, so a string may have at most
 * a third as many characters as the buffer has bytes.
 */
const textRoom = NodeBuffer?.alloc(32_768);

/** Returns the SHA-256 hash of some bytes followed by a text in UTF-8. */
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

/** Returns the 20-byte RIPEMD-160 of SHA-256, which Bitcoin uses for public keys. */
export function hash160(data: Uint8Array): Uint8Array {
  return nobleRipemd160(sha256(data));
}

const BLOCK_BYTES = 64;
/** Reusable input buffers for the inner and outer hash of an HMAC. The inner buffer is large enough for an onion. */
const innerRoom = new ArrayBuffer(2_048);
const inner = new Uint8Array(innerRoom);
const outer = new Uint8Array(BLOCK_BYTES + 32);

/**
 * Returns the 32-byte HMAC-SHA-256, which BOLT 4 needs about thirty times per payment. We compute the two hashes of RFC
 * 2104 directly, which is three times as fast as setting up OpenSSL's HMAC.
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

/** Returns HMAC-SHA-512, 64 bytes. BIP32 derives keys with it. */
export function hmacSha512(key: Uint8Array, message: Uint8Array): Uint8Array {
  if (nodeCrypto === undefined) return hmac(nobleSha512, key, message);
  return digestOf(nodeCrypto.createHmac('sha512', key).update(message).digest('binary'));
}

/**
 * Converts a digest from a binary string to bytes. Digests are requested as strings because Node.js takes longer to
 * allocate a Buffer than to hash.
 */
function digestOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  return bytes;
}
