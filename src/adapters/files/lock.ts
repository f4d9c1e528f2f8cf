import { accessSync, constants, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { StorageError, toStorageError } from '../../common/storage/errors.ts';
import type { Connection } from '../sqlite/connection.ts';
import { connectNative } from '../sqlite/native-connection.ts';
import { isAlive } from './is-alive.ts';

/**
 * This file must only be opened through SQLite. POSIX drops all locks of a process on a file as soon as that process
 * closes any handle on the file.
 */
const LOCK_FILE = 'runnel.lock';
/** This file says who holds the lock. It is only for people and error messages. */
const PID_FILE = 'runnel.pid';
/** A process waits this long for the lock. If several start at once, that is enough for one of them to get it. */
const BUSY_TIMEOUT_MS = 250;

/** The garbage collector would close a connection that nobody refers to, and so release its lock. */
const held = new Set<Connection>();

/** The right to write in a data folder. It lasts until `release` or the end of the process. */
export interface DataFolderLock {
  /** The data folder, as an absolute path. */
  readonly path: string;
  /** Releases the lock. Further calls do nothing. */
  release(): void;
}

/**
 * Creates the data folder if it is missing (mode 0700) and takes its single-writer lock.
 *
 * The lock is the operating system's own lock on a file, held through a SQLite transaction that is never committed. It
 * ends with the process, however the process ends. So there is neither a stale lock to wait for nor a moment with two
 * holders. The lock also keeps out a second holder in the same process. It needs a file system with working POSIX locks
 * (some network mounts have none).
 *
 * Throws `StorageError`: `storage_locked` with `details.pid`, or `storage_readonly`, `storage_full`, `storage_io` for
 * the folder.
 */
export function lockDataFolder(folder: string): DataFolderLock {
  const path = resolve(folder);
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw toStorageError(error, path, 'locking the data folder');
  }
  const connection = acquire(path);
  try {
    writeFileSync(join(path, PID_FILE), `${process.pid}\n`, { mode: 0o600 });
  } catch (error) {
    connection.close();
    throw toStorageError(error, path, 'locking the data folder');
  }
  held.add(connection);
  return { path, release: () => void (held.delete(connection) && connection.close()) };
}

/**
 * Returns the process that holds the lock of a data folder, with its id if that is known. Undefined if nobody holds it.
 * Writes nothing.
 */
export function lockHolder(folder: string): { readonly pid: number | undefined } | undefined {
  const file = join(folder, LOCK_FILE);
  if (!existsSync(file)) return undefined;
  const connection = connectNative(file, true);
  try {
    connection.exec('PRAGMA busy_timeout = 0; SELECT count(*) FROM sqlite_schema');
    return undefined;
  } catch (error) {
    if (toStorageError(error, folder, 'reading the lock').code !== 'storage_locked') throw error;
    return { pid: readPid(folder) };
  } finally {
    connection.close();
  }
}

function acquire(path: string): Connection {
  let connection: Connection | undefined;
  try {
    connection = connectNative(join(path, LOCK_FILE));
    // The file uses a rollback journal. In WAL mode, an exclusive transaction would keep out writers only.
    connection.exec(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}; PRAGMA journal_mode = DELETE; BEGIN EXCLUSIVE`);
    return connection;
  } catch (error) {
    connection?.close();
    const failure = toStorageError(error, path, 'locking the data folder');
    if (failure.code !== 'storage_locked') throw failure;
    const pid = readPid(path);
    throw new StorageError(
      'storage_locked',
      `${pid === undefined ? 'another process' : `process ${pid}`} uses the data folder ${path} ` +
        '(stop that process first, or choose another folder)',
      { path, ...(pid === undefined ? {} : { pid }) },
      { cause: error },
    );
  }
}

/**
 * Returns the process id of the lock's holder, if that process lives. The holder may not have written it yet. Then the
 * file is missing, or names an earlier holder, which has ended.
 */
function readPid(path: string): number | undefined {
  try {
    const pid = Number(readFileSync(join(path, PID_FILE), 'utf8'));
    return Number.isSafeInteger(pid) && pid > 0 && isAlive(pid) ? pid : undefined;
  } catch {
    return undefined;
  }
}
