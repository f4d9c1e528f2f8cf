/**
 * Reads a table for its repaired copy if a bit of a key has flipped. That row is still in its place among the others, so
 * a search by key could skip rows. The rows are therefore counted off.
 */
import type { Database, SqlValue } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import { hasTable } from '../../common/storage/last-commit.ts';
import { LAZY, type CoveredTable } from '../../common/storage/row-checksums/covered-table.ts';
import type { Statement } from '../../common/storage/statements.ts';
import { hasAllCoveredRows } from './corrected-rows.ts';
import { hasRowid } from './file-damage.ts';

const PAGE_ROWS = 10_000;
const BITS = Array.from({ length: 63 }, (_, bit) => 1n << BigInt(bit));

interface Column {
  readonly name: string;
  readonly type: string;
  /** The column's place in the primary key, counted from 1, or else 0. */
  readonly pk: number;
  readonly isRequired: number;
}

const ROWID: Column = { name: '_rowid_', type: 'INTEGER', pk: 0, isRequired: 0 };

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
  let place = 0;
  for (const insert of rowsAsStored(database, table))
    yield { ...insert, parameters: insert.parameters.with(0, rowids[place++] ?? null) };
}

/**
 * Reads the rows in the order in which they are stored, each with its rowid first if it has one. A bit in a row's header
 * can turn a blob into a text or a 0 into NULL, so each value gets the type of its column again.
 */
export function* rowsAsStored(database: Database, table: string): Generator<Statement> {
  const info = database.all<Column>('SELECT name, type, pk, "notnull" AS isRequired FROM pragma_table_info(?)', table);
  const key = info.filter(({ pk }) => pk > 0).toSorted((one, other) => one.pk - other.pk);
  // An INTEGER PRIMARY KEY is the rowid itself, and has no index.
  const isKeyIndexed = database.get("SELECT 1 FROM pragma_index_list(?) WHERE origin = 'pk'", table) !== undefined;
  const own = info.filter(({ pk }) => pk === 0 || isKeyIndexed);
  const [columns, order] = hasRowid(database, table)
    ? [[ROWID, ...own], 'NOT INDEXED']
    : [own, `ORDER BY ${namesIn(key)}`];
  const sql = `INSERT INTO "${table}" (${namesIn(columns)}) VALUES (${columns.map(() => '?').join()})`;
  const select = `SELECT ${columns.map((column, place) => `${typed(column)} AS c${place}_sat`).join()} FROM "${table}"`;
  for (let offset = 0; ; offset += PAGE_ROWS) {
    const rows = database.all<Record<string, SqlValue>>(`${select} ${order} LIMIT ${PAGE_ROWS} OFFSET ?`, offset);
    for (const row of rows) yield { sql, parameters: Object.values(row), outcome: 1 };
    if (rows.length < PAGE_ROWS) return;
  }
}

const namesIn = (columns: readonly Column[]): string => columns.map(({ name }) => `"${name}"`).join();

function typed({ name, type, isRequired }: Column): string {
  const value = isRequired === 1 && type === 'INTEGER' ? `ifnull("${name}", 0)` : `"${name}"`;
  return ['INTEGER', 'TEXT', 'BLOB'].includes(type) ? `CAST(${value} AS ${type})` : value;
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
