/**
 * Encodes, decodes and replays the SQL statements of a database transaction. The encoding has three parts: a 4-byte
 * length, a JSON text of that length, and the blobs that the JSON refers to.
 */
import { concat } from 'uint8arrays/concat';
import { StorageError, type Database, type SqlParameter } from './database.ts';

export interface Statement {
  readonly sql: string;
  readonly parameters: readonly SqlParameter[];
  /**
   * The result of running the statement:
   * - a number: how many rows it changed
   * - `script`: it was a multi-statement script, such as a migration
   * - `refused`: it violated a constraint
   */
  readonly outcome: number | 'script' | 'refused';
}

/** A bigint is encoded as `[decimal string]`, and a blob as `[length]`. */
type JsonParameter = null | undefined | boolean | number | string | [string] | [number];
/**
 * A statement in its JSON encoding. `text` is an index into a list of SQL strings. Storing an index saves space, since
 * a turn runs the same SQL many times.
 */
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
  const { length } = json;
  return concat([Uint8Array.of(length >>> 24, length >>> 16, length >>> 8, length), json, ...blobs]);
}

/**
 * Decodes one log record into its statements. A record can refer by index to SQL strings from earlier records, so the
 * caller passes those strings in `texts`. Any new SQL strings in this record are appended to `texts`.
 */
export function decodeStatements(bytes: Uint8Array, texts: string[] = []): Statement[] {
  let at = 4 + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
  const [newTexts, list] = JSON.parse(decoder.decode(bytes.subarray(4, at))) as [string[], JsonStatement[]];
  for (const text of newTexts) texts.push(text);
  const fromJson = (value: JsonParameter): SqlParameter => {
    if (!Array.isArray(value)) return value;
    return typeof value[0] === 'string' ? BigInt(value[0]) : bytes.subarray(at, (at += value[0]));
  };
  return list.map(([text, outcome, values]) => ({ sql: texts[text] ?? '', outcome, parameters: values.map(fromJson) }));
}

/**
 * Replays statements. If a statement's outcome differs from the recorded outcome, stops and returns a description of
 * the difference.
 */
export function runAgain(database: Database, statements: readonly Statement[]): string | undefined {
  for (const statement of statements) {
    const outcome = outcomeOf(database, statement);
    if (outcome !== statement.outcome)
      return `a statement had the outcome ${statement.outcome} at first, and ${outcome} now: ${statement.sql.slice(0, 80)}`;
  }
  return undefined;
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
