import { hmac } from '@noble/hashes/hmac.js';
import { sha512 } from '@noble/hashes/sha2.js';
import { HARDENED_OFFSET, type HDKey } from '@scure/bip32';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';

/**
 * Returns the secret key of a child (BIP32, CKDpriv). `deriveChild` gives the same, but also computes the child's public
 * key in JavaScript, which takes several times as long as all the rest of signing an input.
 */
export function childSecret(parent: HDKey, index: number): Uint8Array {
  const { chainCode } = parent;
  const key = index < HARDENED_OFFSET ? parent.publicKey : Uint8Array.of(0, ...secretOf(parent));
  if (chainCode !== null && key !== null && Number.isInteger(index) && index >= 0 && index < 2 * HARDENED_OFFSET) {
    const data = Uint8Array.of(...key, index >>> 24, index >>> 16, index >>> 8, index);
    const tweak = hmac(sha512, chainCode, data).subarray(0, 32);
    if (secp256k1.isSecretKey(tweak)) return secp256k1.addScalars(secretOf(parent), tweak);
  }
  // The library decides about wrong indexes, and about the one tweak in 2^127 that is no scalar.
  return secretOf(parent.deriveChild(index));
}

/** Returns the secret key of a node of the tree. Every node has one, since the tree starts from the seed. */
export function secretOf(key: HDKey): Uint8Array {
  if (key.privateKey === null) throw new TypeError('an extended public key has no secret key');
  return key.privateKey;
}
