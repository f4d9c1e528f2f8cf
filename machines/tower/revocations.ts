import { concat, equals } from 'uint8arrays';
import { CommitmentError } from '../commitment/errors.ts';
import { deriveSecret, lookupSecret, secretIndex, secretStoreOf, type SecretStore } from '../commitment/secrets.ts';

const SECRET_BYTES = 32;

/**
 * The first `count` revocations received from a peer. `secrets` is the concatenation of the entries in BOLT 3's compact
 * secret store ("Efficient Per-commitment Secret Storage"). The entries' indexes are not stored, because they can be
 * computed from `count`. A million revocations take 640 bytes.
 */
export interface Revocations {
  readonly count: number;
  readonly secrets: Uint8Array;
}

/**
 * Returns the secrets from `store` that a watchtower still lacks. The watchtower already has the first `knownCount`
 * revocations.
 */
export const newSecrets = (store: SecretStore, knownCount: number): Uint8Array[] =>
  store.filter(({ index }) => index <= secretIndex(knownCount)).map(({ secret }) => secret);

/**
 * Returns the per-commitment secret for `commitmentNumber`, or undefined if `revocations` does not include that
 * commitment.
 */
export const secretOf = (revocations: Revocations, commitmentNumber: number): Uint8Array | undefined =>
  lookupSecret(storeOf(revocations), secretIndex(commitmentNumber));

/**
 * Applies an update from the node to the revocations that the watchtower already has. `update.secrets` is the result of
 * `newSecrets`. A duplicate or outdated update changes nothing.
 *
 * Throws `CommitmentError` with one of these codes:
 * - `secret_out_of_order`: the update assumes that the watchtower has more revocations than it does
 * - `invalid_secret`: the update has the wrong number of secrets, or its secrets are inconsistent with the known
 *   secrets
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
    // If the update does not replace an entry, the entry keeps its position in the secret store.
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
 * Returns whether the secrets in `after` are consistent with the secrets in `before`. We test only the newest secret in
 * `before`. If that secret can be derived from a newer secret in `after`, the derived value must equal the stored
 * value.
 *
 * This test catches secrets that belong to a different channel. We skip a full check because it would double the
 * watchtower's work, and because the client node has already verified each secret.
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
