/**
 * Reads a table for its repaired copy if a bit of a key has flipped. That row is still in its place among the others, so
 * a search by key could skip rows. The rows are therefore counted off.
 */
import type { Database, SqlValue } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import { hasTable } from '../../common/storage/last-commit.ts';
import { LAZY, type CoveredTable } from '../../common/storage/row-checksums/covered-table.ts';
import { namesOf } from '../../common/storage/row-checksums/triggers.ts';
import type { Statement } from '../../common/storage/statements.ts';
import { hasAllCoveredRows } from './corrected-rows.ts';

const PAGE_ROWS = 10_000;
const BITS = Array.from({ length: 63 }, (_, bit) => 1n << BigInt(bit));

const quotedNames = (database: Database, sql: string, ...tables: readonly string[]): string[] =>
  namesOf(database, sql, ...tables).map((name) => `"${name}"`);

/**
 * For a table with a rowid. Throws `StorageError` unless one bit restores the order. An outdated page can look like a
 * flipped rowid, but lacks rows. So this also throws if the checksums of `covered` miss a row, or if a table without
 * checksums repeats a row.
 */
export function* reorderedRows(database: Database, table: string, covered?: CoveredTable): Generator<Statement> {
  const from = `FROM "${table}" NOT INDEXED`;
  const stored = database.all<{ id_sat: bigint }>(`SELECT _rowid_ AS id_sat ${from}`).map(({ id_sat: id }) => id);
  const breaks = [...stored.keys()].filter((place) => !follows(stored[place], stored[place + 1]));
  const distinct = `SELECT DISTINCT * FROM (SELECT _rowid_ AS id_sat, * ${from} LIMIT 2 OFFSET ?)`;
  const isRepeated = (place: number): boolean => database.all(`SELECT 1 FROM (${distinct})`, place).length < 2;
  const isOutdated = covered === undefined ? breaks.some(isRepeated) : !hasAllCoveredRows(database, covered);
  const rowids = isOutdated ? undefined : inOrder(database, table, stored, breaks);
  if (rowids === undefined) throw damagedError(database.path, `the rows of its table ${table} are out of order`);
  // An INTEGER PRIMARY KEY is the rowid itself.
  const sql = `SELECT name FROM pragma_table_info(?)
    WHERE NOT pk OR EXISTS (SELECT 1 FROM pragma_index_list(?) WHERE origin = 'pk')`;
  const columns = ['_rowid_', ...quotedNames(database, sql, table, table)];
  let place = 0;
  for (const insert of countedOff(database, table, columns, from))
    yield { ...insert, parameters: insert.parameters.with(0, rowids[place++] ?? null) };
}

/** For a table without a rowid. The copy sorts the damaged row by the key that it has now. */
export function rowsAsStored(database: Database, table: string): Generator<Statement> {
  const key = quotedNames(database, 'SELECT name FROM pragma_table_info(?) WHERE pk ORDER BY pk', table);
  const columns = quotedNames(database, 'SELECT name FROM pragma_table_info(?)', table);
  return countedOff(database, table, columns, `FROM "${table}" ORDER BY ${key.join()}`);
}

function* countedOff(database: Database, table: string, columns: string[], from: string): Generator<Statement> {
  const sql = `INSERT INTO "${table}" (${columns.join()}) VALUES (${columns.map(() => '?').join()})`;
  const select = `SELECT ${columns.map((column, place) => `${column} AS c${place}_sat`).join()} ${from}`;
  for (let offset = 0; ; offset += PAGE_ROWS) {
    const rows = database.all<Record<string, SqlValue>>(`${select} LIMIT ${PAGE_ROWS} OFFSET ?`, offset);
    for (const row of rows) yield { sql, parameters: Object.values(row), outcome: 1 };
    if (rows.length < PAGE_ROWS) return;
  }
}

const follows = (low: bigint | undefined, high: bigint | undefined): boolean =>
  low === undefined || high === undefined || low < high;

/** `breaks` has the places after which the order breaks. */
function inOrder(database: Database, table: string, rowids: bigint[], breaks: number[]): bigint[] | undefined {
  // Only the parent page disagrees with the rowid. If funds depend on it, its checksum corrects it after the copy.
  if (breaks.length === 0) return rowids;
  const candidates = (breaks.length === 1 ? breaks.flatMap((place) => [place, place + 1]) : [])
    .flatMap((place) => BITS.map((bit) => ({ place, rowid: (rowids[place] ?? 0n) ^ bit })))
    .filter(({ place, rowid }) => follows(rowids[place - 1], rowid) && follows(rowid, rowids[place + 1]));
  // Where funds depend on the rowid, a checksum names it. Other rowids only order the rows, and most have no gaps.
  const sql = 'SELECT 1 FROM row_checksums WHERE list IN (?, ?) AND k0_u64 = ?';
  const isNamed = (rowid: bigint): boolean =>
    hasTable(database, 'row_checksums') && database.get(sql, table, table + LAZY, rowid) !== undefined;
  const isBesideAnother = ({ place, rowid }: { place: number; rowid: bigint }): boolean =>
    rowids[place - 1] === rowid - 1n || rowids[place + 1] === rowid + 1n;
  const found = candidates.find(({ rowid }) => isNamed(rowid)) ?? candidates.find(isBesideAnother) ?? candidates[0];
  return found && rowids.with(found.place, found.rowid);
}
