import { existsSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { lockDataFolder } from '../adapters/files/lock.ts';
import { commitPathOf } from '../adapters/sqlite/commit-file.ts';
import { openNodeDatabase, takeDatabase } from '../adapters/sqlite/node-database.ts';
import { forgetLastCommit } from '../common/storage/last-commit.ts';
import { NODE_CHECKSUMS, type NodeOptions } from '../features/all/node.ts';
import { WorkingCopy } from '../features/failover/working-copy.ts';
import { ConfigError, type Config } from './config/config.ts';
import { DATABASE_FILE, PAGE_BYTES } from './data-files.ts';

export type Storage = Required<Pick<NodeOptions, 'database' | 'gate'>> & Pick<NodeOptions, 'repaired'>;

/**
 * Locks the data folder of a node without PostgreSQL, and checks its database. Adds to `release` what undoes that.
 * Returns the function that gives the database to the node with this id.
 */
export function openOwnStorage(
  { dataDir }: Config,
  release: (() => void)[],
  onFailure: (error: unknown) => void,
): (nodeId: string) => Storage {
  const lock = lockDataFolder(dataDir);
  release.push(() => lock.release());
  const opened = openNodeDatabase(resolve(dataDir, DATABASE_FILE), PAGE_BYTES, NODE_CHECKSUMS);
  let { database } = opened;
  release.push(() => {
    try {
      database.close();
    } finally {
      lock.release();
    }
  });
  // Another machine may have gone on with the channels, and an old commitment would lose them.
  if (WorkingCopy.of(database) !== undefined)
    throw new ConfigError([
      `postgres.url is not set, but ${dataDir} holds only a working copy of a log in PostgreSQL: set postgres.url; ` +
        'to leave PostgreSQL, then run `runnel move-to-sqlite`',
    ]);
  return (nodeId) => {
    const counted = (database = takeDatabase(database, nodeId, onFailure));
    return { database: counted, gate: counted.gate, repaired: opened.repaired };
  };
}

/** Checks a database that is to move to PostgreSQL, whose log counts the commits from then on. The folder must be locked. */
export function giveUpOwnStorage({ dataDir }: Config): void {
  const path = resolve(dataDir, DATABASE_FILE);
  if (!existsSync(path)) return;
  const { database } = openNodeDatabase(path, PAGE_BYTES, NODE_CHECKSUMS);
  try {
    forgetLastCommit(database);
    rmSync(commitPathOf(path), { force: true });
  } finally {
    database.close();
  }
}
