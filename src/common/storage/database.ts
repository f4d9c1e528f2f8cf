import { StorageError } from './errors.ts';
import type { Migration } from './migrations.ts';

export { StorageError, type StorageErrorCode } from './errors.ts';
export type { Migration } from './migrations.ts';

/**
 * Gives synchronous access to a SQLite database.
 *
 * **SQL** is constant text with positional `?` parameters (no literal `?` elsewhere). Statements are prepared once and
 * cached.
 *
 * **Integers.** A column (or `AS` name) that ends in `_sat` or `_msat` is read as a signed bigint, and one that ends in
 * `_u64` as an unsigned bigint. Every other integer is read as a number, which throws beyond 2^53. All are stored as
 * SQLite's signed 64-bit INTEGER without loss. Bigints from -2^63 to 2^63-1 are bound as they are: all bitcoin that can
 * exist is below 2^61 msat. A `_u64` value is bound with `u64(value)`, which keeps equality but not the order above
 * 2^63. Blobs are `Uint8Array`.
 */
export interface Database {
  readonly path: string;
  readonly inTransaction: boolean;
  /** Returns the first row, or undefined if there is no row. */
  get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined;
  all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[];
  /** Runs a statement that returns no rows. `changes` is the number of rows that it inserted, updated or deleted. */
  run(sql: string, ...parameters: readonly SqlParameter[]): { readonly changes: number };
  /** Runs several statements without parameters, such as those of a migration. */
  execute(script: string): void;
  /**
   * Runs `work` (synchronous) between BEGIN IMMEDIATE and COMMIT. Once this returns, everything that `work` wrote is on
   * the disk, or will be before the node's `Gate` releases any output. If `work` throws or the write fails, everything
   * is rolled back and the error is passed on. Transactions cannot be nested: to combine writes, combine functions.
   */
  transaction<T>(work: () => T): T;
  /**
   * Runs `work` (synchronous) so that all its reads share one file lock. Otherwise each read takes and releases the
   * lock, and locking costs several times as much as finding a row. Writes and transactions in `work` behave as usual.
   */
  reading<T>(work: () => T): T;
  /** Runs a component's pending migrations. New migrations may only be appended to the list. */
  migrate(component: string, migrations: readonly Migration[]): void;
  /** Closes the database for good. An open transaction is rolled back. Further calls do nothing. */
  close(): void;
}

/**
 * An in-memory database that can return to a marked state without copying. The mark is an open transaction. So if
 * SQLite rolls back by itself, for example when it is full, all writes since the mark are lost, and the failed
 * transaction throws `storage_io`.
 */
export interface RewindableDatabase extends Database {
  /** Remembers the present state. `PRAGMA foreign_keys` has no effect until `rewind`. */
  mark(): void;
  /** Rolls back all writes since `mark`, and removes the mark. Returns false if the mark no longer existed. */
  rewind(): boolean;
}

/**
 * Runs several writes that belong together, in the open transaction or, if there is none, in one of their own. If
 * `work` throws in an open transaction, its earlier writes stay part of that transaction. So either let the error abort
 * the transaction, or make all checks before the first write.
 */
export function atomically<T>(database: Database, work: () => T): T {
  return database.inTransaction ? work() : database.transaction(work);
}

/** Throws if the work of a transaction has returned a promise. */
export function expectEnded(result: unknown, path: string): void {
  if (typeof result === 'object' && result !== null && 'then' in result)
    throw new StorageError('storage_misuse', 'a transaction ended before its work: it must be synchronous', { path });
}

/** Returns the rowid that the last INSERT gave its row. */
export const lastRowId = (database: Pick<Database, 'get'>): number =>
  database.get<{ id: number }>('SELECT last_insert_rowid() AS id')?.id ?? 0;

/** Thrown to roll back a dry run. It carries the result of the work. */
class DryRunRollback<T> extends Error {
  readonly result: T;

  constructor(result: T) {
    super('this transaction was a dry run');
    this.result = result;
  }
}

/** Runs `work` and rolls back all its writes. Errors from `work` propagate. Must not be called inside a transaction. */
export function dryRun<T>(database: Pick<Database, 'transaction'>, work: () => T): T {
  try {
    return database.transaction((): T => {
      throw new DryRunRollback(work());
    });
  } catch (error) {
    if (error instanceof DryRunRollback) return error.result as T;
    throw error;
  }
}

/**
 * Lists the types that a parameter may have. Integers are numbers or bigints, `undefined` stands for NULL, and booleans
 * for 0 and 1.
 */
export type SqlParameter = null | undefined | boolean | number | bigint | string | Uint8Array;

/** Lists the types that a column may have when it is read. */
export type SqlValue = null | number | bigint | string | Uint8Array;

/**
 * Converts an unsigned 64-bit value to the signed one with the same bits, to be bound to a `_u64` column. Throws for
 * values outside of 0 to 2^64-1.
 */
export function u64(value: bigint): bigint {
  if (BigInt.asUintN(64, value) !== value)
    throw new StorageError('storage_misuse', `${value} is not an unsigned 64-bit integer`);
  return BigInt.asIntN(64, value);
}
