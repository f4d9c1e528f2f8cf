import { RunnelError } from '../../../protocols/errors.ts';

/**
 * The kinds of storage error.
 *
 * - `storage_damaged`: the file is not a valid SQLite database, or required data is missing
 * - `storage_foreign`: the file is a valid SQLite database, but belongs to another program or node
 * - `storage_newer`: a newer version of Runnel wrote the file, with migrations unknown to this version
 * - `storage_full`: the disk (or a quota) has no room left
 * - `storage_readonly`: the file, its folder or the database connection is read-only
 * - `storage_locked`: another process has locked the file; `details.pid` identifies the process, if known
 * - `storage_io`: the operating system failed to read or write, or the path cannot be opened
 * - `storage_constraint`: a row violated a constraint of the schema
 * - `storage_misuse`: the caller made a mistake (wrong SQL or parameters, nested transaction, closed database)
 */
export type StorageErrorCode =
  | 'storage_damaged'
  | 'storage_foreign'
  | 'storage_newer'
  | 'storage_full'
  | 'storage_readonly'
  | 'storage_locked'
  | 'storage_io'
  | 'storage_constraint'
  | 'storage_misuse';

/** Thrown for any storage failure or misuse; see {@link StorageErrorCode}. */
export class StorageError extends RunnelError {
  declare readonly code: StorageErrorCode;

  constructor(
    code: StorageErrorCode,
    message: string,
    details: Readonly<Record<string, unknown>> = {},
    options?: ErrorOptions,
  ) {
    super(code, message, details, options);
  }

  /**
   * True if this error may have made SQLite roll back the whole transaction. The caller must not attempt further writes
   * in that transaction.
   */
  get endsTransaction(): boolean {
    return this.code !== 'storage_constraint' && this.code !== 'storage_misuse';
  }
}

/** A transaction was undone because it wrote a damaged row. The row is corrected by now, so a second attempt can succeed. */
export class UndoneWriteError extends StorageError {
  constructor() {
    super('storage_constraint', 'a write was undone, since its row was damaged: try again');
  }
}

/** Maps SQLite's primary result codes (https://sqlite.org/rescode.html) to our codes. */
const CODES: Readonly<Record<number, StorageErrorCode>> = {
  3: 'storage_readonly', // SQLITE_PERM
  5: 'storage_locked', // SQLITE_BUSY
  6: 'storage_locked', // SQLITE_LOCKED
  7: 'storage_io', // SQLITE_NOMEM
  8: 'storage_readonly', // SQLITE_READONLY
  10: 'storage_io', // SQLITE_IOERR
  11: 'storage_damaged', // SQLITE_CORRUPT
  13: 'storage_full', // SQLITE_FULL
  14: 'storage_io', // SQLITE_CANTOPEN
  19: 'storage_constraint', // SQLITE_CONSTRAINT
  23: 'storage_readonly', // SQLITE_AUTH
  26: 'storage_damaged', // SQLITE_NOTADB
};

/** Maps the operating system's error names to our error codes. Any name not listed here maps to `storage_io`. */
const ERRNO_CODES: Readonly<Record<string, StorageErrorCode>> = {
  EACCES: 'storage_readonly',
  EPERM: 'storage_readonly',
  EROFS: 'storage_readonly',
  ENOSPC: 'storage_full',
  EDQUOT: 'storage_full',
};

/**
 * The advice shown for a damaged database. It warns against restoring an older copy: with stale data, a node would
 * broadcast revoked commitments, and a paywall would let customers spend their prepaid credit twice.
 */
export const AFTER_DAMAGE: string =
  'never put an older copy in its place: "After an accident" in docs/operating/backup.md says what to do';

export const damagedError = (path: string, how: string): StorageError =>
  new StorageError('storage_damaged', `${path} is damaged: ${how} (${AFTER_DAMAGE})`, { path });

/** Advice that is appended to the error message, to tell the operator what to do about the error. */
const ADVICE: Partial<Record<StorageErrorCode, string>> = {
  storage_damaged: AFTER_DAMAGE,
  storage_full: 'free some disk space, but delete no file of the data folder',
  storage_readonly: 'make the data folder and its files writable for this user',
  storage_io: 'check the path and the disk',
};

/**
 * Converts an error from SQLite or node:fs into a `StorageError`. `doing` is a verb for the error message, such as
 * "reading", and `path` is the affected file.
 */
export function toStorageError(error: unknown, path: string, doing: string): StorageError {
  if (error instanceof StorageError) return error;
  const message = error instanceof Error ? error.message : String(error);
  const sqliteCode = resultCode(error);
  const code =
    errnoCode(error) ?? (sqliteCode === undefined ? undefined : CODES[sqliteCode & 0xff]) ?? 'storage_misuse';
  const advice = ADVICE[code];
  return new StorageError(
    code,
    `${doing} ${path}: ${message}${advice === undefined ? '' : ` (${advice})`}`,
    { path, ...(sqliteCode === undefined ? {} : { sqliteCode }) },
    { cause: error },
  );
}

/**
 * Maps an operating system error to a `StorageErrorCode`, and returns undefined for any other error. We recognize an
 * operating system error by its `errno` property, which node:fs sets and SQLite does not.
 */
function errnoCode(error: unknown): StorageErrorCode | undefined {
  if (!(error instanceof Error) || !('errno' in error) || !('code' in error)) return undefined;
  return ERRNO_CODES[String(error.code)] ?? 'storage_io';
}

/**
 * Maps SQLite's error messages to result codes. We need this fallback because the native driver omits the result code
 * from errors thrown by a statement's `all` method.
 */
const RESULT_CODES: Readonly<Record<string, number>> = { 'disk I/O error': 10, 'database disk image is malformed': 11 };

/** Returns the SQLite result code of `error`, if it has one. */
function resultCode(error: unknown): number | undefined {
  if (typeof error === 'object' && error !== null && 'errcode' in error) return Number(error.errcode);
  return error instanceof Error ? RESULT_CODES[error.message] : undefined;
}
