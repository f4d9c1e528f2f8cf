import { chacha20 } from '@noble/ciphers/chacha.js';
import { concat } from 'uint8arrays/concat';
import { fromString } from 'uint8arrays/from-string';
import { hmacSha256, sha256 } from '../crypto/hash.ts';
import { secp256k1 } from '../crypto/secp256k1.ts';

/**
 * The types of key that are derived from a shared secret. The derivation uses the type's ASCII name as the HMAC key
 * (BOLT 4, "Key Generation").
 */
const KEY_TYPES = {
  rho: fromString('rho'),
  mu: fromString('mu'),
  um: fromString('um'),
  pad: fromString('pad'),
  ammag: fromString('ammag'),
  ammagext: fromString('ammagext'),
  blinded_node_id: fromString('blinded_node_id'),
};

const NULL_NONCE = new Uint8Array(12);

/** Derives a key of 32 bytes (BOLT 4, "Key Generation"). */
export function deriveKey(keyType: keyof typeof KEY_TYPES, sharedSecret: Uint8Array): Uint8Array {
  return hmacSha256(KEY_TYPES[keyType], sharedSecret);
}

/**
 * XORs the ChaCha20 stream of `key` into `bytes`, in place. To get the stream itself, pass a zero-filled array. A fixed
 * nonce is safe because each key is used for only one stream (BOLT 4, "Pseudo Random Byte Stream").
 */
export function xorStream(key: Uint8Array, bytes: Uint8Array): void {
  chacha20(key, NULL_NONCE, bytes, bytes);
}

/**
 * Returns the secrets that the sender shares with each hop (BOLT 4, "Shared Secret" and "Blinding Ephemeral Onion
 * Keys").
 */
export function shareSecrets(sessionKey: Uint8Array, hops: readonly { readonly nodeId: Uint8Array }[]): Uint8Array[] {
  let ephemeralKey = sessionKey;
  return hops.map(({ nodeId }, index) => {
    const sharedSecret = secp256k1.ecdh(nodeId, ephemeralKey);
    if (index < hops.length - 1) {
      const factor = blindingFactor(secp256k1.publicKey(ephemeralKey), sharedSecret);
      ephemeralKey = secp256k1.multiplyScalars(ephemeralKey, factor);
    }
    return sharedSecret;
  });
}

/** Returns the blinding factor. Multiplying a hop's ephemeral key by this factor gives the next hop's ephemeral key. */
export function blindingFactor(publicKey: Uint8Array, sharedSecret: Uint8Array): Uint8Array {
  return sha256(concat([publicKey, sharedSecret]));
}
