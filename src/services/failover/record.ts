/**
 * Turns statements into encrypted records and back. A record is a nonce and the XChaCha20-Poly1305 of: the length of a
 * JSON text in four bytes, that text, and the blobs that it names. The previous record's mark is the associated data,
 * so the tag at a record's end serves as the hash of the whole log up to it.
 */
import { concat } from 'uint8arrays/concat';
import { hexOf } from '../../../protocols/hex.ts';
import type { BackupCipher } from '../../bitcoin/keys/signer-api.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import { StorageError, type Database, type SqlParameter } from '../../common/storage/database.ts';
import { LogError, type Mark } from './log-store.ts';

export interface Statement {
  readonly sql: string;
  readonly parameters: readonly SqlParameter[];
  /** The number of rows that it changed, or `script` for a migration, or `refused` if it broke a constraint. */
  readonly outcome: number | 'script' | 'refused';
}

export interface SealedRecord extends Mark {
  readonly bytes: Uint8Array;
}

export interface Secrets {
  readonly cipher: BackupCipher;
  readonly randomBytes: RandomBytes;
}

const NONCE_BYTES = 24;
export const HASH_BYTES = 16;

/** A bigint is a list of its digits as text, and a blob a list of its length. */
type JsonParameter = null | undefined | boolean | number | string | [string] | [number];
/** A statement names its text by its index, since a turn repeats a few texts many times. */
type JsonStatement = [text: number, outcome: Statement['outcome'], parameters: JsonParameter[]];

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

export function encodeStatements(statements: readonly Statement[]): Uint8Array {
  const texts = new Map<string, number>();
  const blobs: Uint8Array[] = [];
  const toJson = (value: SqlParameter): JsonParameter => {
    if (typeof value === 'bigint') return [String(value)];
    if (typeof value !== 'object' || value === null) return value;
    blobs.push(value);
    return [value.length];
  };
  const list = statements.map(({ sql, outcome, parameters }): JsonStatement => {
    if (!texts.has(sql)) texts.set(sql, texts.size);
    return [texts.get(sql) ?? 0, outcome, parameters.map(toJson)];
  });
  const json = encoder.encode(JSON.stringify([[...texts.keys()], list]));
  const length = new Uint8Array(4);
  new DataView(length.buffer).setUint32(0, json.length);
  return concat([length, json, ...blobs]);
}

export function decodeStatements(bytes: Uint8Array): Statement[] {
  let at = 4 + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
  const [texts, list] = JSON.parse(decoder.decode(bytes.subarray(4, at))) as [string[], JsonStatement[]];
  const fromJson = (value: JsonParameter): SqlParameter => {
    if (!Array.isArray(value)) return value;
    return typeof value[0] === 'string' ? BigInt(value[0]) : bytes.subarray(at, (at += value[0]));
  };
  return list.map(([text, outcome, values]) => ({ sql: texts[text] ?? '', outcome, parameters: values.map(fromJson) }));
}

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

/** Returns undefined if the record is damaged, or does not follow `previous`. */
export function openRecord(secrets: Secrets, bytes: Uint8Array, previous: Mark): Statement[] | undefined {
  const plain = unseal(secrets, bytes, placeAfter(previous));
  return plain && decodeStatements(plain);
}

/** Runs statements again. Throws `LogError` `log_damaged` if one of them ends otherwise than it did for the leader. */
export function replay(database: Database, statements: readonly Statement[]): void {
  for (const statement of statements) {
    const outcome = outcomeOf(database, statement);
    if (outcome === statement.outcome) continue;
    throw new LogError(
      'log_damaged',
      `a statement had the outcome ${statement.outcome} for the leader, and ${outcome} here: ${statement.sql.slice(0, 80)}`,
    );
  }
}

function outcomeOf(database: Database, { sql, parameters, outcome }: Statement): Statement['outcome'] | 'invalid' {
  try {
    if (outcome !== 'script') return database.run(sql, ...parameters).changes;
    database.execute(sql);
    return outcome;
  } catch (error) {
    if (!(error instanceof StorageError) || error.endsTransaction) throw error;
    return error.code === 'storage_constraint' ? 'refused' : 'invalid';
  }
}
