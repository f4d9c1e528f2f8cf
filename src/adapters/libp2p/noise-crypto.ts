import { createPrivateKey, createPublicKey, diffieHellman, generateKeyPairSync } from 'node:crypto';
import type { KeyObject, webcrypto } from 'node:crypto';
import type { ICryptoInterface } from '@chainsafe/libp2p-noise';
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto';
import { fromString, toString } from 'uint8arrays';

/** The private keys that were made here, by the byte arrays that noise keeps and passes back. */
const privateKeys = new WeakMap<object, KeyObject>();

/**
 * This cryptography is noise's default, but gives X25519 keys to OpenSSL as JWKs, which hold the raw bytes. The default
 * reads keys in DER, which costs some fifteen times as much as the multiplication itself, and a handshake has three of
 * those.
 */
export const noiseCrypto: ICryptoInterface = {
  ...defaultCrypto,
  generateX25519KeyPair: () => {
    const key = generateJwk();
    const { d = '', x = '' } = key;
    const pair = { privateKey: fromString(d, 'base64url'), publicKey: fromString(x, 'base64url') };
    privateKeys.set(pair.privateKey, createPrivateKey({ key, format: 'jwk' }));
    return pair;
  },
  generateX25519SharedKey: (privateKey, publicKey) => {
    const ours = privateKeys.get(privateKey);
    if (ours === undefined) return defaultCrypto.generateX25519SharedKey(privateKey, publicKey);
    const theirs = { kty: 'OKP', crv: 'X25519', x: toString(publicKey.subarray(), 'base64url') };
    return diffieHellman({ privateKey: ours, publicKey: createPublicKey({ key: theirs, format: 'jwk' }) });
  },
};

/**
 * Returns a new private key. The call that makes the key also encodes it, since a later `export` can freeze the process
 * for good: Node.js may hold the key's lock while it builds a JWK, and if the garbage collector frees the job that made
 * the key just then, that job waits for the same lock.
 */
function generateJwk(): webcrypto.JsonWebKey {
  const jwk = { format: 'jwk' };
  // The types of Node.js lack this encoding, which its documentation has.
  const generate = generateKeyPairSync as (type: 'x25519', options: object) => { privateKey: object };
  return generate('x25519', { privateKeyEncoding: jwk, publicKeyEncoding: jwk }).privateKey as webcrypto.JsonWebKey;
}
