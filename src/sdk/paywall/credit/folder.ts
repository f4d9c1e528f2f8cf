import { closeSync, fdatasync, openSync } from 'node:fs';
import { join } from 'node:path';
import { hexOf } from '../../../../protocols/hex.ts';
import { syncFolder } from '../../../adapters/files/files.ts';
import { lockDataFolder, lockHolder, type DataFolderLock } from '../../../adapters/files/lock.ts';
import { checkInBackground } from '../../../adapters/sqlite/background-check.ts';
import { openDatabase } from '../../../adapters/sqlite/sqlite-database.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import { StorageError, type Database } from '../../../common/storage/database.ts';
import { PaywallError } from '../errors.ts';
import { paywallMigrations } from './schema.ts';

/** The folder of a paywall, whose files this process alone uses. */
export interface PaywallFolder {
  readonly database: Database;
  /** Authenticates the paywall's macaroons and challenges: whoever has it can make credit. */
  readonly rootKey: Uint8Array;
  /** Tells the node whose reports these are. */
  readonly source: string;
  /** Resolves when all that was written before the call is on the disk. */
  sync(): Promise<void>;
  close(): void;
}

/**
 * Opens the folder at this path, or makes it. Returns undefined if another paywall has it open. Throws `StorageError`,
 * or `PaywallError` for a folder that was imported into PostgreSQL, unless this is for an import.
 */
export function openPaywallFolder(
  path: string,
  randomBytes: RandomBytes,
  isImport = false,
  onProblem: (error: PaywallError) => void = () => {},
): PaywallFolder | undefined {
  const lock = tryLock(path);
  if (lock === undefined) return undefined;
  let database: Database | undefined;
  try {
    database = openDatabase({ path: join(lock.path, 'paywall.db') });
    if (movedTo(database) === undefined) database.migrate('paywall', paywallMigrations);
    else if (!isImport) throw movedError(path);
    const keys = loadKeys(database, randomBytes);
    return { database, ...keys, ...syncing(database, lock, onProblem) };
  } catch (error) {
    database?.close();
    lock.release();
    throw error;
  }
}

/** Returns the id of the database into which the folder was imported, if it was. */
export function movedTo(database: Database): string | undefined {
  if (database.get("SELECT name FROM sqlite_schema WHERE name = 'moved'") === undefined) return undefined;
  return database.get<{ store_id: string }>('SELECT store_id FROM moved')?.store_id;
}

/** Closes the folder for good. The mark is a migration that no version knows, so that older ones refuse the folder too. */
export function markMoved(database: Database, storeId: string): void {
  if (movedTo(database) !== undefined) return;
  const id = hexOf(Buffer.from(storeId));
  const sql = `CREATE TABLE moved AS SELECT CAST(x'${id}' AS TEXT) AS store_id`;
  database.migrate('paywall', [...paywallMigrations, { name: 'moved to PostgreSQL', sql }]);
}

const movedError = (path: string): PaywallError =>
  new PaywallError(
    'paywall_moved',
    `${path} was imported into PostgreSQL, and its credit is spent there: name that database as the store`,
  );

/**
 * Lets SQLite write without waiting for the disk, and waits for it outside of the main thread. A commit costs some
 * milliseconds of waiting, in which the app can handle other requests.
 *
 * With `synchronous=NORMAL`, SQLite still syncs wherever a power failure could damage the file
 * (https://sqlite.org/pragma.html#pragma_synchronous). Commits are in the write-ahead log, so they last once that is
 * synced. No lock is on that file, so its handle can be closed without harm.
 */
function syncing(
  database: Database,
  lock: DataFolderLock,
  onProblem: (error: PaywallError) => void,
): Pick<PaywallFolder, 'sync' | 'close'> {
  database.run('PRAGMA synchronous = NORMAL');
  const log = openSync(`${database.path}-wal`, 'r+');
  syncFolder(lock.path);
  let isDoubtful = false;
  const stopCheck = checkInBackground(database, (message) =>
    onProblem(
      new PaywallError('paywall_disk', `${message}. Check the disk: the paywall may not start on this folder again`),
    ),
  );
  return {
    async sync() {
      // After a failed sync the system may forget what it could not write, and a second sync would succeed.
      if (isDoubtful) throw diskError('an earlier write may be lost');
      await new Promise<void>((resolve, reject) => {
        fdatasync(log, (error) => {
          if (error === null) return resolve();
          isDoubtful = true;
          reject(diskError(error.message));
        });
      });
    },
    close() {
      stopCheck();
      database.close();
      closeSync(log);
      lock.release();
    },
  };
}

function diskError(reason: string): PaywallError {
  return new PaywallError(
    'paywall_disk',
    `nothing can be sold, because the disk refuses to write: ${reason}. Check the disk, then start the app again`,
  );
}

function tryLock(path: string): DataFolderLock | undefined {
  // Taking the lock would block this process for a while if another one has it.
  if (lockHolder(path) !== undefined) return undefined;
  try {
    return lockDataFolder(path);
  } catch (error) {
    if (error instanceof StorageError && error.code === 'storage_locked') return undefined;
    throw error;
  }
}

function loadKeys(database: Database, randomBytes: RandomBytes): Pick<PaywallFolder, 'rootKey' | 'source'> {
  const row = database.get<{ root_key: Uint8Array; source: string }>('SELECT root_key, source FROM paywall');
  if (row !== undefined) return { rootKey: row.root_key, source: row.source };
  const keys = { rootKey: randomBytes(32), source: hexOf(randomBytes(16)) };
  database.run('INSERT INTO paywall (root_key, source, last_report) VALUES (?, ?, 0)', keys.rootKey, keys.source);
  return keys;
}
