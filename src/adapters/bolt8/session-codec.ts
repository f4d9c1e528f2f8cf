import { createCipheriv, createDecipheriv } from 'node:crypto';
import { concat } from 'uint8arrays/concat';
import { equals } from 'uint8arrays/equals';
import { decryptWithAd, encryptWithAd, nonceBytes, TAG_BYTES } from '../../../protocols/noise/aead.ts';
import { derive, type SessionKeys } from '../../../protocols/noise/handshake.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import { Chunks } from '../tcp/chunks.ts';
import { checkMessageLength, type MessageCodec } from '../tcp/message-codec.ts';

const LENGTH_BYTES = 2;

/**
 * BOLT 8, "Lightning Message Specification": encrypts each message, and before it its length on its own.
 *
 * It holds the chunks that were pushed and not yet read, and at most one unfinished message.
 */
export class SessionCodec implements MessageCodec {
  readonly #sending: SessionCipher;
  readonly #receiving: SessionCipher;
  readonly #chunks = new Chunks();
  readonly #header = new Uint8Array(LENGTH_BYTES + TAG_BYTES);
  #headerFilled = 0;
  #body: Uint8Array | undefined;
  #bodyFilled = 0;

  constructor({ chainingKey, sendingKey, receivingKey }: SessionKeys) {
    this.#sending = new SessionCipher(chainingKey, sendingKey);
    this.#receiving = new SessionCipher(chainingKey, receivingKey);
  }

  /** BOLT 8, "Encrypting and Sending Messages". */
  encode(messages: readonly Uint8Array[]): Uint8Array {
    for (const { length } of messages) checkMessageLength(length);
    return concat(
      messages.flatMap((message) => [
        this.#sending.encrypt(Uint8Array.of(message.length >> 8, message.length & 0xff)),
        this.#sending.encrypt(message),
      ]),
    );
  }

  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
  }

  get bufferedBytes(): number {
    return this.#chunks.bufferedBytes;
  }

  /** BOLT 8, "Receiving and Decrypting Messages". */
  next(): Uint8Array | undefined {
    if (this.#body === undefined) {
      this.#headerFilled = this.#chunks.fill(this.#header, this.#headerFilled);
      if (this.#headerFilled < this.#header.length) return undefined;
      const [high = 0, low = 0] = this.#decrypt(this.#header, 'the length of a message');
      const length = (high << 8) | low;
      checkMessageLength(length);
      this.#body = new Uint8Array(length + TAG_BYTES);
    }
    const body = this.#body;
    this.#bodyFilled = this.#chunks.fill(body, this.#bodyFilled);
    if (this.#bodyFilled < body.length) return undefined;
    this.#body = undefined;
    this.#bodyFilled = 0;
    this.#headerFilled = 0;
    return this.#decrypt(body, 'a message');
  }

  #decrypt(sealed: Uint8Array, what: string): Uint8Array {
    const plaintext = this.#receiving.decrypt(sealed);
    if (plaintext === undefined)
      throw new NetworkError(
        'stream_failed',
        `expected ${what} encrypted with the key of the session, got other bytes`,
      );
    return plaintext;
  }
}

/** BOLT 8, "Lightning Message Key Rotation": the number of times that a key is used. */
const USES_OF_A_KEY = 1_000;

/** A hub encrypts each gossip message once for each peer, which Node.js does twice as fast. */
function encryptNatively(key: Uint8Array, nonce: number, plaintext: Uint8Array): Uint8Array {
  const cipher = createCipheriv('chacha20-poly1305', key, nonceBytes(nonce), { authTagLength: TAG_BYTES });
  const sealed = new Uint8Array(plaintext.length + TAG_BYTES);
  sealed.set(cipher.update(plaintext));
  cipher.final();
  sealed.set(cipher.getAuthTag(), plaintext.length);
  return sealed;
}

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

/** Other runtimes may lack the cipher. It must read and write a true message, and refuse a changed one. */
function hasNativeCipher(): boolean {
  const key = new Uint8Array(32).fill(1);
  const sealed = encryptWithAd(key, 1, undefined, Uint8Array.of(7));
  return (
    decryptNatively(key, 1, sealed)?.[0] === 7 &&
    decryptNatively(key, 1, sealed.with(0, ~(sealed[0] ?? 0))) === undefined &&
    equals(encryptNatively(key, 1, Uint8Array.of(7)), sealed)
  );
}

const isNative = hasNativeCipher();
const encrypt: typeof encryptNatively = isNative
  ? encryptNatively
  : (key, nonce, plaintext) => encryptWithAd(key, nonce, undefined, plaintext);
const decrypt: typeof decryptNatively = isNative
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
    const sealed = encrypt(this.#key, this.#nonce, plaintext);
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
