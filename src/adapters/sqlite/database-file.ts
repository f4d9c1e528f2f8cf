import { accessSync, closeSync, constants, existsSync, openSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { damagedError, StorageError, toStorageError } from '../../common/storage/errors.ts';
import { syncFolder } from '../files/files.ts';
import { ConnectedDatabase } from './connected-database.ts';
import type { Connection } from './connection.ts';
import { connectNative } from './native-connection.ts';
import { redoPathOf } from './redo-log.ts';
import { forgetDamage, needsWholeCheck } from './start-check.ts';

/**
 * Marks a SQLite file as a Runnel database (https://sqlite.org/pragma.html#pragma_application_id). The bytes spell
 * "Runl" in ASCII.
 */
export const APPLICATION_ID = 0x52756e6c;
/**
 * These settings make commits durable. Without `fullfsync` (https://sqlite.org/pragma.html#pragma_fullfsync), macOS
 * would leave the data in the drive's cache. Other systems ignore that setting. Files written through Node.js need no
 * such setting, because Node.js already uses a full fsync.
 */
const DURABLE = 'PRAGMA synchronous = FULL; PRAGMA fullfsync = ON';
/**
 * How long SQLite waits for a database lock. Readers and checkpoints may hold such a lock briefly. We need not wait for
 * other writers, because a separate lock on the data folder keeps them out.
 */
const BUSY_TIMEOUT_MS = 2_000;
/**
 * The WAL is checkpointed when it reaches this size, which is four times SQLite's default. Less frequent checkpoints
 * save disk writes: a page may have changed many times, but a checkpoint copies it to the main file only once.
 */
const CHECKPOINT_BYTES = 16 * 1_024 * 1_024;

/**
 * Opens the database at `path`, which must be absolute. A missing file is created, and an existing file is checked.
 * Throws `StorageError` on failure. If the file is damaged or belongs to another program, it is left untouched.
 */
export function openFile(path: string, readonly: boolean, pageBytes: number | undefined): Connection {
  inspectFile(path, readonly, (native) => {
    if (!readonly && !needsWholeCheck(new ConnectedDatabase(native, path, true), 'quick_check')) return;
    const found = pragma(native, 'quick_check(1)');
    if (found !== 'ok') throw damagedError(path, String(found));
  });
  return openCheckedFile(path, readonly, pageBytes);
}

/** Like `openFile`, for a caller that has already inspected the file. */
export function openCheckedFile(path: string, readonly: boolean, pageBytes: number | undefined): Connection {
  if (!existsSync(path)) {
    if (readonly) throw new StorageError('storage_io', `no database at ${path}`, { path });
    createFile(path, pageBytes);
  }
  const native = connect(path, readonly);
  try {
    configure(native, readonly);
    if (!readonly) forgetDamage(path);
  } catch (error) {
    native.close();
    throw toStorageError(error, path, 'opening');
  }
  return native;
}

/**
 * Opens a read-only snapshot, which does not see later writes. This process must already have opened and checked the
 * database.
 */
export function openFrozen(path: string): Connection {
  const native = connect(path, true);
  try {
    configure(native, true);
    native.exec('BEGIN; SELECT count(*) FROM sqlite_schema');
  } catch (error) {
    native.close();
    throw toStorageError(error, path, 'opening');
  }
  return native;
}

/** Creates a database for fast bulk loading. Nothing in it is durable until the caller syncs the file. */
export function openScratch(path: string, pageBytes: number): Connection {
  try {
    closeSync(openSync(path, 'wx', 0o600));
    const native = connect(path);
    native.exec(`PRAGMA page_size = ${pageBytes}; PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF`);
    native.exec(`PRAGMA application_id = ${APPLICATION_ID}; PRAGMA trusted_schema = OFF`);
    return native;
  } catch (error) {
    throw toStorageError(error, path, 'creating');
  }
}

/** Opens an in-memory database, which is discarded when the connection closes. */
export function openMemory(): Connection {
  const native = connect(':memory:');
  configure(native, false);
  return native;
}

/**
 * Throws if the database cannot be written. Without this check, SQLite would silently open the file read-only. The
 * error would appear only at the first write, when the node is already running.
 */
function assertWritable(path: string): void {
  try {
    accessSync(path, constants.W_OK);
    accessSync(dirname(path), constants.W_OK); // SQLite creates the write-ahead log in this folder
  } catch (error) {
    throw toStorageError(error, path, 'opening');
  }
}

function connect(path: string, readonly = false): Connection {
  try {
    const native = connectNative(path, readonly);
    native.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
    return native;
  } catch (error) {
    throw toStorageError(error, path, 'opening');
  }
}

/**
 * Creates a database under a temporary name and renames it when complete, so that a crash leaves no partial database.
 */
function createFile(path: string, pageBytes: number | undefined): void {
  const log = [`${path}-wal`, redoPathOf(path)].find((each) => existsSync(each));
  if (log !== undefined) throw damagedError(path, `it is missing, but its log ${log} exists`);
  const temporary = `${path}.new`;
  try {
    for (const suffix of ['', '-wal', '-shm', '-journal']) rmSync(temporary + suffix, { force: true });
    closeSync(openSync(temporary, 'wx', 0o600));
    const native = connect(temporary);
    if (pageBytes !== undefined) native.exec(`PRAGMA page_size = ${pageBytes}`);
    // Enable WAL mode from the start, so that a crash never leaves the database with a rollback journal. A read-only
    // connection, such as the one in `inspectFile`, cannot recover from a rollback journal.
    native.exec(`${DURABLE}; PRAGMA application_id = ${APPLICATION_ID}; PRAGMA journal_mode = WAL`);
    native.close();
    renameSync(temporary, path);
    syncFolder(dirname(path));
  } catch (error) {
    throw toStorageError(error, path, 'creating');
  }
}

/**
 * Opens a Runnel database and returns the result of `inspect`, or undefined if the file is missing.
 *
 * `inspect` always gets a read-only connection, because closing a writable connection would checkpoint the WAL and
 * modify the file. The `readonly` parameter says how the caller will open the file afterwards. If `readonly` is false,
 * we also check that the file is writable.
 */
export function inspectFile<Found>(
  path: string,
  readonly: boolean,
  inspect: (native: Connection) => Found,
): Found | undefined {
  if (!existsSync(path)) return undefined;
  if (!statSync(path).isFile()) throw new StorageError('storage_io', `${path} is not a file`, { path });
  // Treat an empty file as damaged, since `createFile` never leaves an empty file behind.
  if (statSync(path).size === 0) throw damagedError(path, 'it is empty');
  if (!readonly) assertWritable(path);
  const native = connect(path, true);
  try {
    const applicationId = pragma(native, 'application_id');
    if (applicationId !== BigInt(APPLICATION_ID)) {
      throw new StorageError(
        'storage_foreign',
        `${path} is another program's database: its application id is ${String(applicationId)}, not ${APPLICATION_ID}`,
        { path },
      );
    }
    return inspect(native);
  } catch (error) {
    throw toStorageError(error, path, 'opening');
  } finally {
    native.close();
  }
}

function pragma(native: Connection, name: string): unknown {
  const row: unknown = native.prepare(`PRAGMA ${name}`).get();
  return Array.isArray(row) ? row[0] : undefined;
}

function configure(native: Connection, readonly: boolean): void {
  native.exec('PRAGMA foreign_keys = ON; PRAGMA trusted_schema = OFF');
  if (readonly) {
    native.exec('PRAGMA query_only = ON');
    return;
  }
  const checkpointPages = CHECKPOINT_BYTES / Number(pragma(native, 'page_size'));
  native.exec(`PRAGMA journal_mode = WAL; ${DURABLE}; PRAGMA wal_autocheckpoint = ${checkpointPages}`);
}
