import { StorageError } from './errors.ts';
import type { Migration } from './migrations.ts';

export { StorageError, type StorageErrorCode } from './errors.ts';
export type { Migration } from './migrations.ts';

/**
 * Gives synchronous access to a SQLite database.
 *
 * **SQL** must be constant text with positional `?` parameters, and must contain no other `?` character. Statements are
 * prepared once and cached.
 *
 * **Reading integers.** The name of a column (or its `AS` alias) determines the type:
 * - A name ending in `_sat` or `_msat` gives a signed bigint.
 * - A name ending in `_u64` gives an unsigned bigint.
 * - Any other name gives a number. Reading a value beyond 2^53 throws.
 *
 * **Writing integers.** All integers are stored losslessly as SQLite's signed 64-bit INTEGER. Bigints from -2^63 to
 * 2^63-1 can be bound directly. This covers every amount, since the total bitcoin supply is below 2^61 msat. For a
 * `_u64` column, bind `u64(value)`. Equality tests work on such a column, but values of 2^63 and above sort as negative
 * numbers.
 *
 * **Blobs** are `Uint8Array`.
 */
export interface Database {
  readonly path: string;
  readonly inTransaction: boolean;
  /** Returns the first row, or undefined if there is no row. */
  get<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row | undefined;
  all<Row extends object>(sql: string, ...parameters: readonly SqlParameter[]): Row[];
  /** Runs a statement that returns no rows. `changes` is the number of rows that it inserted, updated or deleted. */
  run(sql: string, ...parameters: readonly SqlParameter[]): { readonly changes: number };
  /** Runs a multi-statement SQL script, such as a migration. The script cannot have parameters. */
  execute(script: string): void;
  /**
   * Runs `work` between BEGIN IMMEDIATE and COMMIT. `work` must be synchronous.
   *
   * When this method returns, either the writes are already durable, or the node's `Gate` holds back all output until
   * they are. If `work` throws or the write fails, everything is rolled back and the error is rethrown.
   *
   * Transactions cannot be nested. To combine the writes of several functions, call them from a single `work`.
   */
  transaction<T>(work: () => T): T;
  /**
   * Runs the synchronous function `work` so that all its reads share one file lock. Normally each read takes and
   * releases the lock, and this locking takes several times as long as finding a row. Writes and transactions in `work`
   * behave as usual.
   */
  reading<T>(work: () => T): T;
  /**
   * Two calls return the same text only if the tables have the same rows at both times, so a reader may keep what it has
   * decoded for that long. `tables` is a constant that matches their names in SQL, and the names of all tables whose
   * triggers or foreign keys write to them. Scripts, rollbacks and other connections are accounted for.
   */
  revisionOf?(tables: RegExp): string | undefined;
  /** Runs a component's pending migrations. New migrations may only be appended to the list. */
  migrate(component: string, migrations: readonly Migration[]): void;
  /** See `ChecksummedDatabase.checkRow`. */
  checkRow?(table: string, ...key: readonly SqlParameter[]): void;
  /** Closes the database permanently, and rolls back any open transaction. Calling `close` again does nothing. */
  close(): void;
}

/**
 * An in-memory database that can be rewound to an earlier, marked state without copying any data.
 *
 * `mark` works by opening a transaction and leaving it open. SQLite may roll that transaction back by itself, for
 * example when the database is full. In that case, all writes since the mark are lost, and the failing `transaction`
 * call throws `storage_io`.
 */
export interface RewindableDatabase extends Database {
  /** Marks the current state for `rewind`. While the mark exists, changing `PRAGMA foreign_keys` has no effect. */
  mark(): void;
  /** Rolls back all writes since `mark`, and removes the mark. Returns false if the mark no longer existed. */
  rewind(): boolean;
}

/**
 * Runs `work` inside the open transaction, or in a new transaction if none is open.
 *
 * If a transaction was already open and `work` throws, this function does not undo the writes that `work` has made so
 * far. Callers must either let the error abort the outer transaction, or make all checks before the first write.
 */
export function atomically<T>(database: Database, work: () => T): T {
  return database.inTransaction ? work() : database.transaction(work);
}

/** Throws if `result`, the return value of a transaction's callback, is a promise. The callback must be synchronous. */
export function expectEnded(result: unknown, path: string): void {
  if (typeof result === 'object' && result !== null && 'then' in result)
    throw new StorageError('storage_misuse', 'a transaction ended before its work: it must be synchronous', { path });
}

/** Returns the rowid of the most recently inserted row. */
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
 * The types allowed for a SQL parameter. Integers may be numbers or bigints. `undefined` is stored as NULL, and
 * booleans are stored as 0 or 1.
 */
export type SqlParameter = null | undefined | boolean | number | bigint | string | Uint8Array;

/** The types that a query can return for a column. */
export type SqlValue = null | number | bigint | string | Uint8Array;

/**
 * Reinterprets an unsigned 64-bit value as signed, so that it can be bound to a `_u64` column. Throws if `value` is
 * outside the range 0 to 2^64-1.
 */
export function u64(value: bigint): bigint {
  if (BigInt.asUintN(64, value) !== value)
    throw new StorageError('storage_misuse', `${value} is not an unsigned 64-bit integer`);
  return BigInt.asIntN(64, value);
}
