/** Rebuilds a damaged database as a new file, and puts that file in its place. */
import { closeSync, existsSync, fsyncSync, linkSync, openSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { StorageError, type Database, type SqlValue } from '../../common/storage/database.ts';
import { damagedError, toStorageError } from '../../common/storage/errors.ts';
import { hasTable } from '../../common/storage/last-commit.ts';
import type { CoveredTables } from '../../common/storage/row-checksums/covered-table.ts';
import type { Statement } from '../../common/storage/statements.ts';
import { dump } from '../../features/failover/dump.ts';
import { syncFolder } from '../files/files.ts';
import { ConnectedDatabase } from './connected-database.ts';
import { correctedRows } from './corrected-rows.ts';
import { openScratch } from './database-file.ts';
import { CACHE, hasRowid, isTableSound, type Damage } from './file-damage.ts';
import { loadCopy } from './load-copy.ts';
import { reorderedRows, rowsAsStored } from './reordered-rows.ts';

const scratchOf = (path: string): string => `${path}.repairing`;
const asideOf = (path: string): string => `${path}.damaged`;

/** Yields the dump of what a repair keeps. Throws `StorageError` if a row cannot be read. */
export function soundParts(
  database: Database,
  { finding, isCacheHit, isJournalHit, disordered }: Damage,
  tables?: CoveredTables,
): Generator<Uint8Array> {
  const isEmptied = (table: string): boolean => (table === 'journal' ? isJournalHit : isCacheHit && CACHE.test(table));
  const covered = tables?.names() ?? [];
  const rowsOf = (name: string): Iterable<Statement> | undefined => {
    if (isEmptied(name)) return [];
    const table = covered.includes(name) ? tables?.get(name) : undefined;
    if (disordered.includes(name)) return reorderedRows(database, name, table);
    const corrected = table && correctedRows(database, table);
    if (corrected !== undefined) return corrected;
    const hasWrongType = finding.includes(` value in ${name}.`);
    const mayBeOutOfOrder = !hasRowid(database, name) && !isTableSound(database, name);
    return hasWrongType || mayBeOutOfOrder ? rowsAsStored(database, name) : undefined;
  };
  return dump(database, rowsOf);
}

/**
 * Copies all tables into a new file beside the database. Leaves out one row that breaks a constraint, and then returns
 * the name of its table. Throws `StorageError` if a row cannot be read, or if the node cannot do without an invalid one.
 */
export function copySoundParts(database: Database, damage: Damage, tables?: CoveredTables): string | undefined {
  const path = scratchOf(database.path);
  rmSync(path, { force: true });
  const { page_size: pageBytes = 0 } = database.get<{ page_size: number }>('PRAGMA page_size') ?? {};
  const copy = new ConnectedDatabase(openScratch(path, pageBytes), path, false);
  try {
    const short = loadCopy(database, copy, soundParts(database, damage, tables), tables);
    if (damage.isJournalHit) copyJournals(database, copy);
    return short;
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  } finally {
    copy.close();
  }
}

export const discardCopy = (path: string): void => rmSync(scratchOf(path), { force: true });

/** Replaces the database, which must be closed, with the repaired copy. Returns the new name of the damaged file. */
export function adoptCopy(path: string): string {
  const aside = asideOf(path);
  try {
    const file = openSync(scratchOf(path), 'r+');
    fsyncSync(file);
    closeSync(file);
    for (const name of [aside, `${aside}-wal`, `${path}-shm`]) rmSync(name, { force: true });
    linkSync(path, aside);
    if (existsSync(`${path}-wal`)) renameSync(`${path}-wal`, `${aside}-wal`);
    syncFolder(dirname(path));
    renameSync(scratchOf(path), path);
    syncFolder(dirname(path));
  } catch (error) {
    throw toStorageError(error, path, 'repairing');
  }
  return aside;
}

/**
 * Recovers from a crash in the middle of `adoptCopy`, which replaces a damaged database with a repaired copy. The crash
 * may have happened after the write-ahead log was moved aside, but before the database file was replaced. In that case
 * we move the log back.
 */
export function undoHalfAdoption(path: string): void {
  const aside = asideOf(path);
  if (![path, aside, `${aside}-wal`].every((name) => existsSync(name))) return;
  try {
    const isSameFile = statSync(path, { bigint: true }).ino === statSync(aside, { bigint: true }).ino;
    if (isSameFile && !statSync(`${path}-wal`, { throwIfNoEntry: false })?.size)
      renameSync(`${aside}-wal`, `${path}-wal`);
  } catch (error) {
    throw toStorageError(error, path, 'repairing');
  }
}

// The functions below salvage the readable parts of the channels' journals from a damaged database.

type Row = Record<string, SqlValue> & { readonly sequence: number };

/**
 * Copies each channel's journal into `copy`, which must already contain all other tables.
 *
 * If a journal is damaged, we find the first checkpoint (a snapshot of the channel's state) after the damage, and drop
 * all earlier entries. Throws `StorageError` if there is no such checkpoint, because a replay of the remaining entries
 * would have no state to start from.
 */
function copyJournals(database: Database, copy: Database): void {
  for (const { at } of copy.all<{ at: number }>('SELECT channel_index AS at FROM channels')) {
    copy.transaction(() => {
      const from = copyFromEnd(database, copy, at);
      if (from === undefined) return;
      const sql =
        'SELECT sequence FROM journal_checkpoints WHERE channel_index = ? AND sequence >= ? ORDER BY sequence';
      const checkpoint = hasTable(copy, 'journal_checkpoints') ? copy.get<Row>(sql, at, from) : undefined;
      if (checkpoint === undefined)
        throw damagedError(database.path, `the end of the journal of the channel with the index ${at} cannot be read`);
      for (const table of ['journal', 'journal_checkpoints'])
        copy.run(`DELETE FROM ${table} WHERE channel_index = ? AND sequence < ?`, at, checkpoint.sequence);
    });
  }
}

/**
 * Copies a channel's journal, newest entry first. Copying stops at the first unreadable row, and the function then
 * returns the lowest sequence number that it copied. Returns undefined if the whole journal was copied.
 */
function copyFromEnd(database: Database, copy: Database, channelIndex: number): number | undefined {
  const sql = 'SELECT * FROM journal WHERE channel_index = ? AND sequence < ? ORDER BY sequence DESC LIMIT 1';
  for (let from = Number.MAX_SAFE_INTEGER; ;) {
    let row: Row | undefined;
    try {
      row = database.get<Row>(sql, channelIndex, from);
    } catch (error) {
      if (error instanceof StorageError && error.code === 'storage_damaged') return from;
      throw error;
    }
    if (row === undefined) return undefined;
    // A damaged index may return rows out of order. Treat such a row as unreadable.
    if (!(row.sequence < from)) return from;
    const values = Object.values(row);
    copy.run(`INSERT INTO journal VALUES (${values.map(() => '?').join()})`, ...values);
    from = row.sequence;
  }
}
