/**
 * The rule for a stored row that cannot be read: skip the row, report it, and go on.
 *
 * SQLite checks the structure of its file, but not the values in it. A reader therefore wraps its decoding in `readRow`.
 * A lookup of the damaged row itself fails with `DamagedRowError`, because treating the row as absent would be unsafe: a
 * payment could be made twice. Lists, totals and background work use `unlessDamaged`, and leave the row out.
 */
import { RunnelError } from '../../../protocols/errors.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { StorageError, type Database, type SqlValue } from './database.ts';

/** Identifies a row by its table and the values of its key. */
export type RowId = readonly [table: string, ...key: readonly (SqlValue | undefined)[]];

export interface DamagedRow {
  readonly table: string;
  /** The table and the key, such as `tokens/3`. */
  readonly name: string;
  readonly cause: string;
  /** True if the row was read in full, because its checksum located the flipped bit. */
  readonly isCorrected: boolean;
  /** True if only the checksum shows the damage. The node still uses such a row if it can be decoded. */
  readonly isUsed?: boolean;
}

export const outcomeOf = ({ isCorrected, isUsed }: DamagedRow): string =>
  isCorrected ? 'corrected' : isUsed === true ? 'found' : 'skipped';

/** The owner accepts a corrected row under another name, so that worse damage to that row raises an alarm again. */
export const acceptedNameOf = ({ name, isCorrected }: DamagedRow): string => (isCorrected ? `${name}/corrected` : name);

/** This is not a `StorageError`, because that class shuts down the node. */
export class DamagedRowError extends RunnelError {
  declare readonly code: 'storage_damaged';

  constructor({ name, cause }: DamagedRow) {
    const message = `the stored row ${name} is damaged: ${cause} (\`runnel doctor --data\` says what to do)`;
    super('storage_damaged', message, { row: name });
  }
}

const listeners = new WeakMap<Database, Set<(row: DamagedRow) => void>>();

/** Calls `listener` whenever a reader of this database meets a damaged row, until the returned function is called. */
export function onDamagedRow(database: Database, listener: (row: DamagedRow) => void): () => void {
  const own = listeners.get(database) ?? new Set();
  listeners.set(database, own.add(listener));
  return () => void own.delete(listener);
}

/**
 * Returns the result of `work`, and the names of the damaged rows that were skipped while it ran. Other work may run
 * meanwhile, so long work passes the `tables` that it reads.
 */
export async function notingSkipped<Value>(
  database: Database,
  work: () => Promise<Value>,
  tables: RegExp = /^/,
): Promise<[value: Value, skipped: string[]]> {
  const skipped = new Set<string>();
  const stop = onDamagedRow(database, (row) => {
    if (outcomeOf(row) === 'skipped' && tables.test(row.table)) skipped.add(row.name);
  });
  try {
    return [await work(), [...skipped]];
  } finally {
    stop();
  }
}

/** Like `notingSkipped`, for synchronous work. Adds the names to `skipped`. */
export function addingSkipped<Value>(database: Database, skipped: Set<string>, work: () => Value): Value {
  const stop = onDamagedRow(database, ({ name, isCorrected }) => void (isCorrected || skipped.add(name)));
  try {
    return work();
  } finally {
    stop();
  }
}

/** A damaged key may contain any character, and the name appears in logs and terminals. */
const keyText = (value: SqlValue | undefined): string =>
  value instanceof Uint8Array ? hexOf(value) : String(value).replaceAll(/[^\w:.-]/g, '?');

export const rowNameOf = (id: RowId): string => id.map(keyText).join('/');

export function reportDamage(
  database: Database,
  id: RowId,
  cause: string,
  isCorrected = false,
  isUsed = false,
): DamagedRow {
  const row = { table: id[0], name: rowNameOf(id), cause, isCorrected, ...(isUsed && { isUsed }) };
  for (const listener of listeners.get(database) ?? []) listener(row);
  return row;
}

/**
 * Runs `read`, which decodes the row `id`. If `read` throws, reports the row and throws `DamagedRowError`. A failure of
 * the database itself passes through, and so does the error of another damaged row on which this row depends.
 */
export function readRow<Value>(database: Database, id: RowId, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    if (error instanceof StorageError || error instanceof DamagedRowError) throw error;
    throw new DamagedRowError(reportDamage(database, id, causeOf(error)));
  }
}

/** Returns the result of `read`, or undefined if `read` needs a damaged row. */
export function unlessDamaged<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof DamagedRowError) return undefined;
    throw error;
  }
}

/** Thrown by a decoder for a value that no version of Runnel writes. The message must not quote the value. */
export class InvalidValue extends Error {}

/** A parser's own message may quote the row, which can contain a secret. */
const causeOf = (error: unknown): string => (error instanceof InvalidValue ? error.message : 'it cannot be decoded');
