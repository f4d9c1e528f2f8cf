/** Opens the SQLite database of a node that does not use PostgreSQL, and checks whether the database may be stale. */
import { existsSync, statSync } from 'node:fs';
import type { Doubt } from '../../../machines/doubt/doubt.machine.ts';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { AFTER_DAMAGE } from '../../common/storage/errors.ts';
import { hasHadFunds, hasTable, isSameId, lastCommitOf, type LastCommit } from '../../common/storage/last-commit.ts';
import type { ChecksumRules } from '../../common/storage/row-checksums/covered-table.ts';
import { ofAnotherNode } from '../../lightning/channels/channel-check.ts';
import { UnverifiedStore } from '../../lightning/channels/unverified-store.ts';
import { commitPathOf, readCommitFile, type NotedCommit } from './commit-file.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { CountedDatabase } from './counted-database.ts';
import { inspectFile, openCheckedFile } from './database-file.ts';
import { isAsStamped } from './file-stamp.ts';
import { recover, redoPathOf, saltOf } from './redo-log.ts';
import { repairFile } from './repair-file.ts';
import { undoHalfAdoption } from './repair.ts';
import { noteDamage } from './start-check.ts';

/**
 * Pairs of queries that detect a damaged index. At startup, we use indexes to find the unfinished payments, forwards
 * (circuits) and invoices, because the tables are large. A damaged index could hide a row. The first query of each pair
 * counts the unfinished rows. The second query reads the expected total, which is maintained by SQL triggers.
 */
const LIVE_ROWS = [
  ['payments WHERE finished_ms IS NULL', "payment_totals WHERE state NOT IN ('succeeded', 'probed', 'failed')"],
  ['circuits WHERE finished_ms IS NULL', 'circuit_totals WHERE hour = 0'],
  [
    "invoices WHERE state IN ('collecting', 'held', 'settling')",
    "invoice_totals WHERE state IN ('collecting', 'held', 'settling')",
  ],
] as const;

export interface OpenedDatabase {
  readonly database: Database;
  /** If the file was damaged and had to be rebuilt, a description of the damage. */
  readonly repaired: string | undefined;
}

/**
 * Opens and checks the database at the absolute `path`, and repairs it if needed. If the database may be stale, marks
 * all channels as unverified.
 *
 * If commits are missing or the damage cannot be repaired, throws `StorageError` and leaves the file unchanged.
 */
export function openNodeDatabase(path: string, pageBytes: number, rules: ChecksumRules = {}): OpenedDatabase {
  undoHalfAdoption(path);
  const hasLog = (statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0) > 0;
  const doubt = inspectFile(path, false, (file) => doubtOf(new ConnectedDatabase(file, path, true), hasLog));
  const repaired = repairFile(path, rules, { looksSound: isLiveSound });
  const database = new ConnectedDatabase(openCheckedFile(path, false, pageBytes), path, false, noteDamage);
  try {
    recover(database);
    if (doubt !== undefined) new UnverifiedStore(database).markAllUnverified(doubt);
    return { database, repaired };
  } catch (error) {
    database.close();
    throw error;
  }
}

/**
 * Prepares the database for writing by the node `nodeId`. Throws `StorageError` if the database contains another node's
 * channels or wallet transactions.
 */
export function takeDatabase(database: Database, nodeId: string, onFailure: (error: unknown) => void): CountedDatabase {
  const owner = lastCommitOf(database)?.node_id ?? nodeId;
  if (!isSameId(owner, nodeId) && hasHadFunds(database)) throw ofAnotherNode(database.path, owner);
  return new CountedDatabase(database, nodeId, onFailure);
}

const isLiveSound = (file: Database): boolean =>
  LIVE_ROWS.every(([rows, totals]) =>
    file.get(`SELECT 1 WHERE (SELECT count(*) FROM ${rows}) = (SELECT total(total) FROM ${totals})`),
  );

/**
 * Returns why the database's channel states may be stale, or undefined if they can be trusted. Throws if commits are
 * missing. `hasLog` is true if there was a non-empty write-ahead log beside the database file.
 */
function doubtOf(file: Database, hasLog: boolean): Doubt | undefined {
  const { path } = file;
  const [last, noted] = [lastCommitOf(file), readCommitFile(path)];
  if (!hasTable(file, 'channels')) return undefined;
  if (last === undefined) {
    if (noted !== undefined) throw behind(path, 'it is from before the upgrade of this data folder');
    // This database has the legacy format, which uses a redo log and stores a salt for the log's checksums (see
    // redo-log.ts). A clean shutdown resets the salt to 0 and removes the log. A non-zero salt therefore means that
    // this file does not come from a clean shutdown.
    if (saltOf(file) !== 0) return 'unconfirmed';
    return existsSync(redoPathOf(path)) ? 'suspect' : hasLog ? 'unconfirmed' : undefined;
  }
  if (last.database_id === null) return noted === undefined || noted.number === 0 ? undefined : 'suspect';
  if (noted?.databaseId !== last.database_id) {
    if (last.is_running === 0 || hasLog || existsSync(commitPathOf(path))) return 'suspect';
    throw behind(path, 'it was copied from a running node without its write-ahead log');
  }
  requireLastCommit(path, last, noted);
  // The number of the last commit is stored twice: in the database (`last`), and in a separate commit file (`noted`).
  // After a crash, the commit file may lag behind the database. After a clean shutdown, we trust the database only if
  // the two numbers match.
  if (last.is_running === 0) return last.number > noted.number ? 'unconfirmed' : undefined;
  return isAsStamped(commitPathOf(path)) ? 'crashed' : 'unconfirmed';
}

/** Throws `StorageError` if the commit file shows that the database is an earlier copy. */
export function requireLastCommit(path: string, last: LastCommit | undefined, noted: NotedCommit | undefined): void {
  if (last !== undefined && noted?.databaseId === last.database_id && last.number < noted.number)
    throw behind(path, `its last commit is number ${last.number}, but the node had reached ${noted.number}`);
}

const behind = (path: string, how: string): StorageError =>
  new StorageError(
    'storage_damaged',
    `${path} lacks its last changes: ${how}. It is an earlier copy, or its write-ahead log is damaged or missing (${AFTER_DAMAGE})`,
    { path },
  );
