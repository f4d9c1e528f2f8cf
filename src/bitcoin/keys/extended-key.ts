import { fromString } from 'uint8arrays/from-string';
import { hash160, hmacSha512 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';

const HARDENED = 2 ** 31;

/**
 * Derives BIP32 secret keys.
 *
 * We implement this ourselves for speed, and use `@scure/bip32` only as a reference in tests. That library computes
 * every child's public key in JavaScript. Using it would add a tenth of a second to startup, and deriving an input's
 * key would cost several times as much as signing the input.
 *
 * About one derivation in 2^127 gives an invalid key, and throws `CryptoError`.
 */
export class ExtendedKey {
  readonly secretKey: Uint8Array;
  readonly #chainCode: Uint8Array;
  #publicKey: Uint8Array | undefined;

  private constructor(secretKey: Uint8Array, chainCode: Uint8Array) {
    this.secretKey = secretKey;
    this.#chainCode = chainCode;
  }

  /** Derives the master key from a seed (BIP32, "Master key generation"). */
  static fromSeed(seed: Uint8Array): ExtendedKey {
    if (seed.length < 16 || seed.length > 64) throw new RangeError(`a seed has 16 to 64 bytes, not ${seed.length}`);
    const digest = hmacSha512(fromString('Bitcoin seed'), seed);
    return new ExtendedKey(digest.slice(0, 32), digest.slice(32));
  }

  /** Returns the key's fingerprint (BIP32, "Key identifiers"). */
  get fingerprint(): Uint8Array {
    return hash160(this.#point).subarray(0, 4);
  }

  /** Derives the non-hardened child key at `index`, which must be from 0 to 2^31-1. */
  child(index: number): ExtendedKey {
    return this.#derive(this.#point, checkedIndex(index));
  }

  /** Derives the hardened child key at `index`, which must be from 0 to 2^31-1. */
  hardened(index: number): ExtendedKey {
    return this.#derive(Uint8Array.of(0, ...this.secretKey), HARDENED + checkedIndex(index));
  }

  /** Derives the child key at a raw BIP32 index, from 0 to 2^32-1. Those from 2^31 on are hardened. */
  at(index: number): ExtendedKey {
    return index < HARDENED ? this.child(index) : this.hardened(index - HARDENED);
  }

  get publicHalf(): ExtendedPublicKey {
    return new ExtendedPublicKey(this.#point, this.#chainCode);
  }

  get #point(): Uint8Array {
    return (this.#publicKey ??= secp256k1.publicKey(this.secretKey));
  }

  /** Derives a child key (BIP32, "Private parent key → private child key"). */
  #derive(key: Uint8Array, index: number): ExtendedKey {
    const digest = childDigest(this.#chainCode, key, index);
    return new ExtendedKey(secp256k1.addScalars(this.secretKey, digest.subarray(0, 32)), digest.slice(32));
  }
}

/** Derives BIP32 public keys. */
export class ExtendedPublicKey {
  readonly publicKey: Uint8Array;
  readonly chainCode: Uint8Array;

  constructor(publicKey: Uint8Array, chainCode: Uint8Array) {
    this.publicKey = publicKey;
    this.chainCode = chainCode;
  }

  /** Derives the child key at `index` (BIP32, "Public parent key → public child key"). */
  child(index: number): ExtendedPublicKey {
    const digest = childDigest(this.chainCode, this.publicKey, checkedIndex(index));
    const tweak = secp256k1.publicKey(digest.subarray(0, 32));
    return new ExtendedPublicKey(secp256k1.addPoints([this.publicKey, tweak]), digest.slice(32));
  }
}

const childDigest = (chainCode: Uint8Array, key: Uint8Array, index: number): Uint8Array =>
  hmacSha512(chainCode, Uint8Array.of(...key, index >>> 24, index >>> 16, index >>> 8, index));

function checkedIndex(index: number): number {
  if (Number.isInteger(index) && index >= 0 && index < HARDENED) return index;
  throw new RangeError(`an index of a key is an integer from 0 to 2^31-1, not ${index}`);
}
