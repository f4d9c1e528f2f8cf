/**
 * Stands in for the key checks of `@libp2p/crypto` in the bundled programs. Those decompress each public key twice in
 * JavaScript, and one answer of the DHT names twenty keys. The package's objects are frozen, so only a bundler can
 * replace the checks.
 */
import { InvalidPrivateKeyError, InvalidPublicKeyError } from '@libp2p/interface';
import { secp256k1 as noble } from '@noble/curves/secp256k1.js';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';

const COMPRESSED_BYTES = 33;

export function validateSecp256k1PublicKey(key: Uint8Array): Uint8Array {
  if (key.length === COMPRESSED_BYTES ? secp256k1.isPublicKey(key) : noble.utils.isValidPublicKey(key)) return key;
  throw new InvalidPublicKeyError('expected a point of secp256k1');
}

/** The key has been validated. */
export const compressSecp256k1PublicKey = (key: Uint8Array): Uint8Array =>
  key.length === COMPRESSED_BYTES ? new Uint8Array(key) : noble.Point.fromBytes(key).toBytes();

export function validateSecp256k1PrivateKey(key: Uint8Array): Uint8Array {
  if (secp256k1.isSecretKey(key)) return key;
  throw new InvalidPrivateKeyError('expected a secret key of secp256k1');
}

export const computeSecp256k1PublicKey = (key: Uint8Array): Uint8Array => secp256k1.publicKey(key);
