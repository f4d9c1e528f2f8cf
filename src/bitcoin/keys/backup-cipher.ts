import { hchacha, xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { concat, equals, fromString } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { nodeCrypto } from '../../../protocols/platform.ts';
import type { BackupCipher } from './signer-api.ts';

const FINGERPRINT_BYTES = 8;
const FINGERPRINT_TAG = fromString('runnel backup fingerprint', 'ascii');

/** Returns the cipher for backups. `key` must be a 32-byte secret that is used for nothing else. */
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
 * Checks whether native encryption works, by encrypting a sample. Some runtimes, such as Bun, provide `node:crypto` but
 * lack ChaCha20-Poly1305.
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
 * Encrypts with `node:crypto`, which is several times as fast as JavaScript. Speed matters because the leader in a
 * failover setup encrypts every database commit.
 *
 * Node.js has no XChaCha20-Poly1305, so we build it from ChaCha20-Poly1305 by deriving a subkey and a short nonce
 * (draft-irtf-cfrg-xchacha, section 2).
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
