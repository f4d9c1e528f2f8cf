import { join } from 'node:path';
import { backupFileIn } from '../adapters/files/backup-file.ts';
import { lockDataFolder } from '../adapters/files/lock.ts';
import { openWithRedoLog } from '../adapters/sqlite/sqlite-database.ts';
import type { NodeOptions } from '../node/node-options.ts';
import { WorkingCopy } from '../services/failover/working-copy.ts';
import { ConfigError, type Config } from './config/config.ts';
import { DATABASE_FILE, PAGE_BYTES } from './data-files.ts';

/** Locks the data folder of a node without PostgreSQL, and opens its database. Adds to `release` what undoes that. */
export function openOwnStorage(
  { dataDir }: Config,
  release: (() => void)[],
  onFailure: (error: unknown) => void,
): Required<Pick<NodeOptions, 'database' | 'gate' | 'backupFile'>> {
  const lock = lockDataFolder(dataDir);
  release.push(() => lock.release());
  let report = onFailure;
  const path = join(dataDir, DATABASE_FILE);
  const database = openWithRedoLog({ path, pageBytes: PAGE_BYTES }, (error) => report(error));
  release.push(() => {
    // Nobody waits for `onFailure` any more, and a stop that leaves a redo log must not pass for a clean one.
    const failures: unknown[] = [];
    report = (error) => void failures.push(error);
    database.close();
    lock.release();
    if (failures.length > 0) throw failures[0];
  });
  // Another machine may have gone on with the channels, and an old commitment would lose them.
  if (WorkingCopy.of(database) !== undefined)
    throw new ConfigError([
      `postgres.url is not set, but ${dataDir} holds only a working copy of a log in PostgreSQL: set it, or run ` +
        '`runnel move-to-sqlite` with it',
    ]);
  const file = backupFileIn(dataDir);
  const write = (encode: () => string): void => {
    // A node does not start with a backup that has a channel which its database lacks.
    database.syncNow();
    file.write(encode);
  };
  return { database, gate: database.gate, backupFile: { ...file, write } };
}
