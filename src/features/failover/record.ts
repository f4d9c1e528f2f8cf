/**
 * Turns statements into encrypted records and back. A record is a nonce and the XChaCha20-Poly1305 of the encoded
 * statements. The previous record's mark is the associated data, so the tag at a record's end serves as the hash of the
 * whole log up to it.
 */
import { concat } from 'uint8arrays/concat';
import { hexOf } from '../../../protocols/hex.ts';
import type { BackupCipher } from '../../bitcoin/keys/signer-api.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import type { Database } from '../../common/storage/database.ts';
import { decodeStatements, encodeStatements, runAgain, type Statement } from '../../common/storage/statements.ts';
import { TablesDifferError, type Mark } from './log-store.ts';

export interface SealedRecord extends Mark {
  readonly bytes: Uint8Array;
}

export interface Secrets {
  readonly cipher: BackupCipher;
  readonly randomBytes: RandomBytes;
}

export const NONCE_BYTES = 24;
export const HASH_BYTES = 16;

const encoder = new TextEncoder();

/** Encrypts bytes, which can then be opened only for the same `place`. */
export function seal({ cipher, randomBytes }: Secrets, plain: Uint8Array, place: string): Uint8Array {
  const nonce = randomBytes(NONCE_BYTES);
  return concat([nonce, cipher.seal(plain, nonce, encoder.encode(place))]);
}

export const unseal = ({ cipher }: Secrets, sealed: Uint8Array, place: string): Uint8Array | undefined =>
  cipher.open(sealed.subarray(NONCE_BYTES), sealed.subarray(0, NONCE_BYTES), encoder.encode(place));

const placeAfter = ({ position, hash }: Mark): string => `record after ${position} ${hash}`;

export const recordAt = (position: number, bytes: Uint8Array): SealedRecord => ({
  position,
  hash: hexOf(bytes.subarray(-HASH_BYTES)),
  bytes,
});

export const sealRecord = (secrets: Secrets, statements: readonly Statement[], previous: Mark): SealedRecord =>
  recordAt(previous.position + 1, seal(secrets, encodeStatements(statements), placeAfter(previous)));

/** Returns the encoded statements, or undefined if the record is damaged or does not follow `previous`. */
export const unsealRecord = (secrets: Secrets, bytes: Uint8Array, previous: Mark): Uint8Array | undefined =>
  unseal(secrets, bytes, placeAfter(previous));

export function openRecord(secrets: Secrets, bytes: Uint8Array, previous: Mark): Statement[] | undefined {
  const plain = unsealRecord(secrets, bytes, previous);
  return plain && decodeStatements(plain);
}

/** Runs statements again. Throws `TablesDifferError` if one of them ends otherwise than it did for the leader. */
export function replay(database: Database, statements: readonly Statement[]): void {
  const difference = runAgain(database, statements);
  if (difference !== undefined) throw new TablesDifferError(difference);
}
