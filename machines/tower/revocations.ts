import { concat, equals } from 'uint8arrays';
import { CommitmentError } from '../commitment/errors.ts';
import { deriveSecret, lookupSecret, secretIndex, secretStoreOf, type SecretStore } from '../commitment/secrets.ts';

const SECRET_BYTES = 32;

/**
 * A peer's first `count` revocations, as the concatenated secrets of BOLT 3's compact store ("Efficient Per-commitment
 * Secret Storage"). Their indexes can be computed from `count`. A million revocations need 640 bytes.
 */
export interface Revocations {
  readonly count: number;
  readonly secrets: Uint8Array;
}

/** Returns the store entries to send to a watchtower that already has the first `knownCount` revocations. */
export const newSecrets = (store: SecretStore, knownCount: number): Uint8Array[] =>
  store.filter(({ index }) => index <= secretIndex(knownCount)).map(({ secret }) => secret);

/** Returns the secret of a commitment, or undefined if it is not among the revocations. */
export const secretOf = (revocations: Revocations, commitmentNumber: number): Uint8Array | undefined =>
  lookupSecret(storeOf(revocations), secretIndex(commitmentNumber));

/**
 * Adds what `newSecrets` returned. An update that is repeated or late changes nothing.
 *
 * Throws `CommitmentError` `secret_out_of_order` if the update builds on revocations that are not known, and
 * `invalid_secret` if its secrets are too few or too many, or do not derive the known ones.
 */
export function addRevocations(
  known: Revocations,
  update: { readonly count: number; readonly knownCount: number; readonly secrets: readonly Uint8Array[] },
): Revocations {
  const { count, knownCount, secrets } = update;
  if (count <= known.count) return known;
  if (knownCount > known.count) {
    throw new CommitmentError(
      'secret_out_of_order',
      `expected the secrets after revocation ${known.count}, got those after ${knownCount}`,
    );
  }
  const before = storeOf(known);
  const unused = [...secrets];
  let next = 0;
  const after = secretStoreOf(count, (number) => {
    // Entries that the update does not replace stay at the same position in the store.
    const kept = before[next++]?.secret;
    const secret = number < knownCount ? kept : unused.shift();
    if (secret === undefined) throw invalid(`too few secrets came for ${count} revocations`);
    return secret;
  });
  if (unused.length > 0) throw invalid(`too many secrets came for ${count} revocations`);
  if (!continues(after, before, known.count)) throw invalid('the new secrets do not derive the known ones');
  return {
    count,
    secrets: concat(
      after.map(({ secret }) => secret),
      after.length * SECRET_BYTES,
    ),
  };
}

/**
 * Checks the new secrets against the newest secret that we already know. If the index of a new secret allows deriving
 * the known secret, the result must match. This catches secrets from a different channel. The node has already verified
 * each secret, and a full check would double the watchtower's work.
 */
function continues(after: SecretStore, before: SecretStore, knownCount: number): boolean {
  if (knownCount === 0) return true;
  const last = secretIndex(knownCount - 1);
  const position = after.findIndex(({ index }, bits) => index < last && last < index + 2 ** bits);
  const base = after[position];
  const known = before.find(({ index }) => index === last);
  return base === undefined || known === undefined || equals(deriveSecret(base.secret, position, last), known.secret);
}

const invalid = (message: string): CommitmentError => new CommitmentError('invalid_secret', message);

function storeOf({ count, secrets }: Revocations): SecretStore {
  let end = 0;
  return secretStoreOf(count, () => secrets.subarray(end, (end += SECRET_BYTES)));
}
