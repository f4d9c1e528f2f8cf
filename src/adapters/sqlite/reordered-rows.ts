/** Reads a table for its repaired copy if a bit of a rowid has flipped. That row is still in its place among the others. */
import type { Database, SqlValue } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import { hasTable } from '../../common/storage/last-commit.ts';
import { LAZY } from '../../common/storage/row-checksums/covered-table.ts';
import { namesOf } from '../../common/storage/row-checksums/triggers.ts';
import type { Statement } from '../../common/storage/statements.ts';

const PAGE_ROWS = 10_000;
const BITS = Array.from({ length: 63 }, (_, bit) => 1n << BigInt(bit));

/** Throws `StorageError` unless one bit restores the order. */
export function* reorderedRows(database: Database, table: string): Generator<Statement> {
  const from = `FROM "${table}" NOT INDEXED`;
  const stored = database.all<{ id_sat: bigint }>(`SELECT _rowid_ AS id_sat ${from}`).map(({ id_sat: id }) => id);
  const rowids = inOrder(database, table, stored);
  // An INTEGER PRIMARY KEY is the rowid itself.
  const sql = `SELECT name FROM pragma_table_info(?)
    WHERE NOT pk OR EXISTS (SELECT 1 FROM pragma_index_list(?) WHERE origin = 'pk')`;
  const columns = namesOf(database, sql, table, table).map((name) => `"${name}"`);
  const insert = `INSERT INTO "${table}" (${['_rowid_', ...columns].join()}) VALUES (?${',?'.repeat(columns.length)})`;
  const select = `SELECT ${['0', ...columns].map((column, place) => `${column} AS c${place}_sat`).join()} ${from}`;
  // A search by rowid could skip rows, so the pages are counted off.
  for (let offset = 0; offset < rowids.length; offset += PAGE_ROWS) {
    const rows = database.all<Record<string, SqlValue>>(`${select} LIMIT ${PAGE_ROWS} OFFSET ?`, offset);
    for (const [place, row] of rows.entries())
      yield { sql: insert, parameters: Object.values(row).with(0, rowids[offset + place] ?? null), outcome: 1 };
  }
}

function inOrder(database: Database, table: string, rowids: readonly bigint[]): readonly bigint[] {
  const follows = (low: bigint | undefined, high: bigint | undefined): boolean =>
    low === undefined || high === undefined || low < high;
  const breaks = [...rowids.keys()].filter((place) => !follows(rowids[place], rowids[place + 1]));
  // An outdated page may still have a row that has since moved to the next page.
  const distinct = `SELECT DISTINCT * FROM (SELECT _rowid_ AS id_sat, * FROM "${table}" NOT INDEXED LIMIT 2 OFFSET ?)`;
  const isFlip = breaks.length === 1 && database.all(`SELECT 1 FROM (${distinct})`, breaks[0]).length === 2;
  const candidates = (isFlip ? breaks.flatMap((place) => [place, place + 1]) : [])
    .flatMap((place) => BITS.map((bit) => ({ place, rowid: (rowids[place] ?? 0n) ^ bit })))
    .filter(({ place, rowid }) => follows(rowids[place - 1], rowid) && follows(rowid, rowids[place + 1]));
  // Where funds depend on the rowid, a checksum names it. Other rowids only order the rows, and rarely have gaps. Without
  // either sign, the page may be outdated and lack rows.
  const sql = 'SELECT 1 FROM row_checksums WHERE list IN (?, ?) AND k0_u64 = ?';
  const isNamed = (rowid: bigint): boolean =>
    hasTable(database, 'row_checksums') && database.get(sql, table, table + LAZY, rowid) !== undefined;
  const isBesideAnother = ({ place, rowid }: { place: number; rowid: bigint }): boolean =>
    rowids[place - 1] === rowid - 1n || rowids[place + 1] === rowid + 1n;
  const found = candidates.find(({ rowid }) => isNamed(rowid)) ?? candidates.find(isBesideAnother);
  if (found === undefined) throw damagedError(database.path, `the rows of its table ${table} are out of order`);
  return rowids.with(found.place, found.rowid);
}
