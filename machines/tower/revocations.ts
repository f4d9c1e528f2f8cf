import { concat, equals } from 'uint8arrays';
import { CommitmentError } from '../commitment/errors.ts';
import { deriveSecret, lookupSecret, secretIndex, secretStoreOf, type SecretStore } from '../commitment/secrets.ts';

const SECRET_BYTES = 32;

/**
 * A tower keeps a peer's first `count` revocations as the secrets of BOLT 3's store, one after the other ("Efficient
 * Per-commitment Secret Storage"). Their indexes follow from the count. That is 640 bytes for a million revocations.
 */
export interface Revocations {
  readonly count: number;
  readonly secrets: Uint8Array;
}

export const NO_REVOCATIONS: Revocations = { count: 0, secrets: new Uint8Array() };

/** Returns the secrets of a store that a tower lacks if it knows the first `knownCount` revocations. */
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
  const after = secretStoreOf(count, (number) => {
    const secret = number < knownCount ? lookupSecret(before, secretIndex(number)) : unused.shift();
    if (secret === undefined) throw invalid(`too few secrets came for ${count} revocations`);
    return secret;
  });
  if (unused.length > 0) throw invalid(`too many secrets came for ${count} revocations`);
  for (const [position, { index, secret }] of after.entries()) {
    if (index > secretIndex(known.count)) continue;
    const below = before.filter((old) => old.index - (old.index % 2 ** position) === index);
    if (!below.every((old) => equals(deriveSecret(secret, position, old.index), old.secret)))
      throw invalid('the new secrets do not derive the known ones');
  }
  return { count, secrets: concat(after.map(({ secret }) => secret)) };
}

const invalid = (message: string): CommitmentError => new CommitmentError('invalid_secret', message);

function storeOf({ count, secrets }: Revocations): SecretStore {
  let end = 0;
  return secretStoreOf(count, () => secrets.subarray(end, (end += SECRET_BYTES)));
}
