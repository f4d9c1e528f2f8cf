import { createDecipheriv } from 'node:crypto';
import { decryptWithAd, encryptWithAd, nonceBytes, TAG_BYTES } from '../../../protocols/noise/aead.ts';
import { derive } from '../../../protocols/noise/handshake.ts';

/** BOLT 8, "Lightning Message Key Rotation": the number of times that a key is used. */
const USES_OF_A_KEY = 1_000;

/** Loading the graph takes a quarter of a million decryptions, which Node.js does twice as fast. */
function decryptNatively(key: Uint8Array, nonce: number, sealed: Uint8Array): Uint8Array | undefined {
  try {
    const decipher = createDecipheriv('chacha20-poly1305', key, nonceBytes(nonce), { authTagLength: TAG_BYTES });
    decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
    const plaintext = decipher.update(sealed.subarray(0, -TAG_BYTES));
    decipher.final();
    // `slice` of a Buffer would not copy.
    return new Uint8Array(plaintext.buffer, plaintext.byteOffset, plaintext.length);
  } catch {
    return undefined;
  }
}

/** Other runtimes may lack the cipher. It must read a true message, and refuse a changed one. */
function hasNativeCipher(): boolean {
  const key = new Uint8Array(32).fill(1);
  const sealed = encryptWithAd(key, 1, undefined, Uint8Array.of(7));
  return (
    decryptNatively(key, 1, sealed)?.[0] === 7 &&
    decryptNatively(key, 1, sealed.with(0, ~(sealed[0] ?? 0))) === undefined
  );
}

const decrypt: typeof decryptNatively = hasNativeCipher()
  ? decryptNatively
  : (key, nonce, sealed) => decryptWithAd(key, nonce, undefined, sealed);

/** The cipher of one direction of a session. Its key changes as it is used. */
export class SessionCipher {
  #chainingKey: Uint8Array;
  #key: Uint8Array;
  #nonce = 0;

  constructor(chainingKey: Uint8Array, key: Uint8Array) {
    this.#chainingKey = chainingKey;
    this.#key = key;
  }

  encrypt(plaintext: Uint8Array): Uint8Array {
    const sealed = encryptWithAd(this.#key, this.#nonce, undefined, plaintext);
    this.#used();
    return sealed;
  }

  /** Returns undefined if the bytes are not authentic. Nothing after them can be read then. */
  decrypt(sealed: Uint8Array): Uint8Array | undefined {
    const plaintext = decrypt(this.#key, this.#nonce, sealed);
    this.#used();
    return plaintext;
  }

  /** BOLT 8, "Lightning Message Key Rotation". */
  #used(): void {
    this.#nonce += 1;
    if (this.#nonce < USES_OF_A_KEY) return;
    [this.#chainingKey, this.#key] = derive(this.#chainingKey, this.#key);
    this.#nonce = 0;
  }
}
