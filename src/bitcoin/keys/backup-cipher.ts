import { hchacha, xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { concat, equals, fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { nodeCrypto } from '../../../protocols/platform.ts';
import type { BackupCipher } from './signer-api.ts';

const FINGERPRINT_BYTES = 8;
const FINGERPRINT_TAG = fromString('runnel backup fingerprint', 'ascii');

/** Returns the cipher for backups. `key` has 32 bytes, and is a secret that nothing else uses. */
export function backupCipher(key: Uint8Array): BackupCipher {
  const encrypt = hasNativeCipher() ? encryptNatively : encryptPortably;
  return {
    fingerprint: sha256(concat([FINGERPRINT_TAG, key])).slice(0, FINGERPRINT_BYTES),
    seal: (plaintext, nonce, header) => encrypt(key, nonce, header, plaintext),
    open(sealed, nonce, header) {
      try {
        return xchacha20poly1305(key, nonce, header).decrypt(sealed);
      } catch {
        return undefined;
      }
    },
  };
}

const wordsOf = (bytes: Uint8Array): Uint32Array => new Uint32Array(Uint8Array.from(bytes).buffer);
const SIGMA = wordsOf(fromString('expand 32-byte k', 'ascii'));

const encryptPortably = (key: Uint8Array, nonce: Uint8Array, header: Uint8Array, plaintext: Uint8Array): Uint8Array =>
  xchacha20poly1305(key, nonce, header).encrypt(plaintext);

/**
 * Other runtimes imitate `node:crypto` but may lack this cipher, as Bun does. So we test the cipher on a sample first.
 */
function hasNativeCipher(): boolean {
  const sample = [sha256(FINGERPRINT_TAG), FINGERPRINT_TAG.slice(0, 24), FINGERPRINT_TAG, FINGERPRINT_TAG] as const;
  try {
    return equals(encryptNatively(...sample), encryptPortably(...sample));
  } catch {
    return false;
  }
}

/**
 * With failover, the leader encrypts every commit, and native encryption is several times as fast. Node.js has only
 * ChaCha20-Poly1305, so we derive its key and nonce from the extended nonce (draft-irtf-cfrg-xchacha, section 2).
 */
function encryptNatively(key: Uint8Array, nonce: Uint8Array, header: Uint8Array, plaintext: Uint8Array): Uint8Array {
  if (nodeCrypto === undefined) return encryptPortably(key, nonce, header, plaintext);
  const subkey = new Uint32Array(8);
  hchacha(SIGMA, wordsOf(key), wordsOf(nonce.subarray(0, 16)), subkey);
  const shortNonce = concat([new Uint8Array(4), nonce.subarray(16)]);
  const cipher = nodeCrypto.createCipheriv('chacha20-poly1305', new Uint8Array(subkey.buffer), shortNonce, {
    authTagLength: 16,
  });
  cipher.setAAD(header, { plaintextLength: plaintext.length });
  return concat([cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]);
}
