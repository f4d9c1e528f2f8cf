import { equals } from 'uint8arrays/equals';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { expectCommitmentNumber, MAX_COMMITMENT_NUMBER } from './commitment-number.ts';
import { CommitmentError } from './errors.ts';

const INDEX_BITS = 48;

/** A per-commitment secret that the peer revealed, with its index. */
export interface StoredSecret {
  readonly index: number;
  readonly secret: Uint8Array;
}

/**
 * Compact storage for all of the peer's revealed per-commitment secrets. It needs at most 49 entries
 * (BOLT 3, "Efficient Per-commitment Secret Storage"). Array position b holds a secret whose `index` has b trailing
 * zero bits. The store is immutable, so `insertSecret` returns a copy.
 */
export type SecretStore = readonly StoredSecret[];

export const EMPTY_SECRET_STORE: SecretStore = [];

/**
 * Converts a commitment number to the index of its per-commitment secret. Indexes count down, starting at 2^48 − 1 for
 * commitment number 0.
 */
export function secretIndex(commitmentNumber: number): number {
  expectCommitmentNumber(commitmentNumber);
  return MAX_COMMITMENT_NUMBER - commitmentNumber;
}

/** Derives our per-commitment secret for `commitmentNumber` from the channel's 32-byte `seed`. */
export function perCommitmentSecret(seed: Uint8Array, commitmentNumber: number): Uint8Array {
  return generateSecret(seed, secretIndex(commitmentNumber));
}

/** Secrets whose indexes differ only in the lowest `RUN_BITS` bits are derived from one cached base secret. */
const RUN_BITS = 8;

/**
 * Returns a caching version of `perCommitmentSecret` for one seed. For consecutive commitment numbers, the returned
 * function needs four hashes per secret on average, instead of about forty.
 */
export function secretsOf(seed: Uint8Array): (commitmentNumber: number) => Uint8Array {
  let base: StoredSecret | undefined;
  return (commitmentNumber) => {
    const index = secretIndex(commitmentNumber);
    const baseIndex = index - (index % 2 ** RUN_BITS);
    if (base?.index !== baseIndex) base = { index: baseIndex, secret: generateSecret(seed, baseIndex) };
    return deriveSecret(base.secret, RUN_BITS, index);
  };
}

/** Implements `generate_from_seed` of BOLT 3, with up to 48 hashes. */
export function generateSecret(seed: Uint8Array, index: number): Uint8Array {
  return deriveSecret(seed, INDEX_BITS, index);
}

/**
 * Implements `derive_secret` of BOLT 3: derives the secret at `index` from the secret `base`. Clearing the lowest
 * `bits` bits of `index` must give the index of `base`.
 */
export function deriveSecret(base: Uint8Array, bits: number, index: number): Uint8Array {
  let secret = base;
  for (let bit = bits - 1; bit >= 0; bit--) {
    if (Math.floor(index / 2 ** bit) % 2 === 0) continue;
    const flipped = Uint8Array.from(secret);
    flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    secret = sha256(flipped);
  }
  return secret;
}

/**
 * Returns a copy of `store` with the next secret added. Throws `CommitmentError` with one of these codes:
 * - `secret_out_of_order`: `index` is not exactly one below the previous index.
 * - `invalid_secret`: the new secret has the wrong length, or the earlier secrets cannot be derived from it.
 */
export function insertSecret(store: SecretStore, index: number, secret: Uint8Array): SecretStore {
  const expected = nextSecretIndex(store);
  if (index !== expected || index < 0) {
    throw new CommitmentError('secret_out_of_order', `expected the secret at index ${expected}, got ${index}`, {
      expected,
      index,
    });
  }
  if (secret.length !== 32) {
    throw new CommitmentError('invalid_secret', `expected a secret of 32 bytes, got ${secret.length}`, { index });
  }
  const position = trailingZeros(index);
  for (const known of store.slice(0, position)) {
    if (!equals(deriveSecret(secret, position, known.index), known.secret)) {
      throw new CommitmentError(
        'invalid_secret',
        `the secret at index ${index} does not derive the one received at index ${known.index}`,
        { index, knownIndex: known.index },
      );
    }
  }
  // The array never has holes. Secrets arrive in descending order of index, which guarantees that all entries below
  // `position` are already filled.
  return [...store.slice(0, position), { index, secret }, ...store.slice(position + 1)];
}

/**
 * Builds the `SecretStore` that would result from inserting the secrets of the first `count` commitments. A store keeps
 * only a few secrets and derives the rest, so `secretOf` is called only for those few.
 */
export function secretStoreOf(count: number, secretOf: (commitmentNumber: number) => Uint8Array): SecretStore {
  const lowest = MAX_COMMITMENT_NUMBER + 1 - count;
  const store: StoredSecret[] = [];
  for (let position = 0; ; position++) {
    const unit = 2 ** position;
    const multiple = Math.ceil(lowest / unit);
    const index = (multiple % 2 === 0 ? multiple + 1 : multiple) * unit;
    if (index > MAX_COMMITMENT_NUMBER) return store;
    store.push({ index, secret: secretOf(MAX_COMMITMENT_NUMBER - index) });
  }
}

/** Returns the secret at `index`, or undefined when the peer has not revealed it. */
export function lookupSecret(store: SecretStore, index: number): Uint8Array | undefined {
  for (const [position, known] of store.entries()) {
    const prefix = index - (index % 2 ** position);
    if (prefix === known.index) return deriveSecret(known.secret, position, index);
  }
  return undefined;
}

/** Returns the index of the secret that comes next, or −1 when all have been received. */
export function nextSecretIndex(store: SecretStore): number {
  return store.reduce((lowest, { index }) => Math.min(lowest, index), MAX_COMMITMENT_NUMBER + 1) - 1;
}

function trailingZeros(index: number): number {
  let count = 0;
  while (count < INDEX_BITS && Math.floor(index / 2 ** count) % 2 === 0) count++;
  return count;
}
