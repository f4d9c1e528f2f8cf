/** Compares rows with their checksums, and works out how to correct those that differ. It only reads. */
import type { Steps } from '../../runtime/slices.ts';
import { crcOf } from '../checksum.ts';
import type { RowId } from '../damaged-rows.ts';
import type { Database, SqlParameter, SqlValue } from '../database.ts';
import { IS_NOTED, LAZY, type CoveredTable, type CoveredTables } from './covered-table.ts';
import { bytesOf, cellsIn, correctionOf, selectionOf, type Cell } from './flipped-bit.ts';
import { namesOf } from './triggers.ts';

/** One step compares this many rows. */
const BATCH = 64;
/** Each row without a checksum is tried against at most this many checksums without a row. */
export const MAX_ORPHANS = 8;
/** Identifies an entry of `row_checksums`, even if its key is no longer valid UTF-8. */
export const ENTRY_ID = `concat_ws('/', hex(c.list), hex(c.k0_u64), hex(c.k1_u64), hex(c.k2_u64))`;

export interface Entry {
  readonly id: string;
  readonly list: string;
  readonly checksum: number;
}

export interface StoredRow {
  readonly table: CoveredTable;
  readonly key: readonly Cell[];
  readonly cells: readonly Cell[];
}

export interface Damage {
  readonly id: RowId;
  /** Undefined if the row is missing. */
  readonly row?: StoredRow;
  /** Undefined if the row has no checksum. */
  readonly entry?: Entry;
  /** The row as it was written, if only one bit of the row or of its entry has changed. */
  readonly original?: readonly Cell[];
}

/** Selects entries with the bytes of their rows. The aliases make the database return keys of any size. */
const comparison = (table: CoveredTable): string =>
  `SELECT ${ENTRY_ID} AS id, c.k0_u64 AS k0_sat, c.k1_u64 AS k1_sat, c.k2_u64 AS k2_sat, c.checksum, ${table.bytes} AS bytes
     FROM row_checksums c LEFT JOIN ${table.source} ON ${table.isRowOfEntry} WHERE c.list = ?`;

interface Compared extends Omit<Entry, 'list'>, Record<`k${0 | 1 | 2}_sat`, SqlValue> {
  readonly bytes: Uint8Array | null;
}

const suspectsAmong = (rows: readonly Compared[]): string[] =>
  rows.flatMap(({ id, bytes, checksum }) => (crcOf(bytes ?? '') === checksum ? [] : id));

/** Returns the ids of the entries that do not match a row. */
export function* findSuspects(database: Database, tables: CoveredTables, withLazy: boolean): Steps<string[]> {
  const names = tables.names();
  const suspects: string[] = [];
  if (names.length === 0) return suspects;
  const lists = namesOf(database, 'SELECT DISTINCT list AS name FROM row_checksums');
  for (const name of names) {
    for (const list of (withLazy ? [name, name + LAZY] : [name]).filter((each) => lists.includes(each))) {
      const [select, order] = [comparison(tables.get(name)), `ORDER BY c.k0_u64, c.k1_u64, c.k2_u64 LIMIT ${BATCH}`];
      for (let rows = database.all<Compared>(`${select} ${order}`, list); ;) {
        suspects.push(...suspectsAmong(rows));
        const last = rows[BATCH - 1];
        if (last === undefined) break;
        yield;
        const after = [last.k0_sat, last.k1_sat, last.k2_sat];
        rows = database.all(`${select} AND (c.k0_u64, c.k1_u64, c.k2_u64) > (?, ?, ?) ${order}`, list, ...after);
      }
    }
  }
  const known = Object.keys(tables.rules).flatMap((name) => [name, name + LAZY]);
  if (lists.every((list) => known.includes(list))) return suspects;
  const unknown = `SELECT ${ENTRY_ID} AS name FROM row_checksums c WHERE list NOT IN (SELECT value FROM json_each(?))`;
  return [...suspects, ...namesOf(database, unknown, JSON.stringify(known))];
}

/** Like `findSuspects`, for one row. In a table that has lazy rows, it must be one of those. */
export function suspectsAt(database: Database, table: CoveredTable, key: readonly SqlParameter[]): string[] {
  const sql = `${comparison(table)}${key.map((_, place) => ` AND c.k${place}_u64 = ?`).join('')}`;
  return suspectsAmong(database.all(sql, table.hasLazyRows ? table.name + LAZY : table.name, ...key));
}

/**
 * Returns the entries whose rows are gone although no write has removed them. The key is read from the row itself, since
 * its index keeps the value from before a flip.
 */
export const orphansOf = (database: Database, table: CoveredTable, withLazy: boolean): string[] =>
  namesOf(
    database,
    `SELECT ${ENTRY_ID} AS name FROM row_checksums c WHERE ${withLazy ? isOf(table) : `c.list = '${table.name}'`}
       AND NOT EXISTS (SELECT 1 FROM ${table.source}
         WHERE ${table.isRowOfEntry} AND (${table.keyOf('+t')}) = (c.k0_u64, c.k1_u64, c.k2_u64))
       AND NOT ${IS_NOTED}`,
  );

/** Compares the suspects again, since their rows may have been written meanwhile. */
export function findDamage(database: Database, tables: CoveredTables, suspects: readonly string[]): Damage[] {
  if (suspects.length === 0) return [];
  const covered = tables.names().map((name) => tables.get(name));
  const isSuspect = `${ENTRY_ID} IN (SELECT value FROM json_each(?))`;
  const ids = JSON.stringify(suspects);
  const sql = `SELECT ${ENTRY_ID} AS id, list, checksum FROM row_checksums c WHERE ${isSuspect}`;
  const left = new Map(database.all<Entry>(sql, ids).map((entry) => [entry.id, entry]));
  const found: Damage[] = [];
  const mismatched = new Map<string, StoredRow>();
  for (const table of covered) {
    const from = `row_checksums c CROSS JOIN ${table.source} ON ${table.isRowOfEntry}`;
    for (const [id, row] of rowsOf(database, table, ENTRY_ID, `${from} WHERE ${isOf(table)} AND ${isSuspect}`, ids)) {
      const entry = left.get(id) as Entry;
      const damage = matched(row, [entry]);
      if (damage === undefined) mismatched.set(id, row);
      else left.delete(id);
      if (damage !== undefined && crcOf(bytesOf(row.cells)) !== entry.checksum) found.push(damage);
    }
  }
  // A flipped key leaves a row without an entry, and an entry that belongs to no row or to the wrong one.
  for (const table of left.size === 0 ? [] : covered) {
    // The unary plus takes the columns' affinity away, which would keep SQLite from using the primary key.
    const entry = `SELECT 1 FROM row_checksums c WHERE ${isOf(table)} AND (c.k0_u64, c.k1_u64, c.k2_u64) = (${table.keyOf('+t')})`;
    const from = `${table.source} WHERE ${table.isCoveredRow} AND NOT EXISTS (${entry})`;
    for (const [, row] of rowsOf(database, table, "''", from)) {
      const damage = matched(row, [...left.values()].slice(0, MAX_ORPHANS)) ?? unmatched(row);
      left.delete(damage.entry?.id ?? '');
      found.push(damage);
    }
  }
  for (const entry of left.values()) {
    const row = mismatched.get(entry.id);
    found.push({ ...(row ? unmatched(row) : { id: [entry.list.replace(LAZY, '')] }), entry });
  }
  return found;
}

const isOf = ({ name }: CoveredTable): string => `c.list IN ('${name}', '${name}${LAZY}')`;

function rowsOf(
  database: Database,
  table: CoveredTable,
  label: string,
  from: string,
  ...parameters: readonly string[]
): [label: string, row: StoredRow][] {
  const columns = [...table.key, ...table.columns];
  const sql = `SELECT ${label} AS label, ${selectionOf(columns)} FROM ${from}`;
  return database.all<Record<string, SqlValue>>(sql, ...parameters).map((values) => {
    const all = cellsIn(values, columns.length);
    return [String(values.label), { table, key: all.slice(0, table.key.length), cells: all.slice(table.key.length) }];
  });
}

const unmatched = (row: StoredRow): Damage => ({ id: idOf(row.table, row.key), row });

function matched(row: StoredRow, entries: readonly Entry[]): Damage | undefined {
  for (const entry of entries) {
    const original = originalOf(row.cells, entry.checksum);
    if (original !== undefined) return { id: idOf(row.table, keyIn(row, original)), row, entry, original };
  }
  return undefined;
}

export function originalOf(cells: readonly Cell[], checksum: number): readonly Cell[] | undefined {
  // If at most one bit of the checksum differs, the damage is in the entry.
  const difference = crcOf(bytesOf(cells)) ^ checksum;
  if ((difference & (difference - 1)) === 0) return cells;
  const correction = correctionOf(cells, checksum);
  return correction && cells.with(correction.place, correction.cell);
}

/** Returns the key that the row has with these cells. A rowid is not among the cells. */
export const keyIn = ({ table, key }: StoredRow, cells: readonly Cell[]): Cell[] =>
  key.map((cell, place) => cells[table.columns.indexOf(table.key[place] ?? '')] ?? cell);

const idOf = ({ name }: CoveredTable, key: readonly Cell[]): RowId => [
  name,
  ...key.map(({ type, bytes }) => (type === 'blob' ? bytes : new TextDecoder().decode(bytes))),
];

export const causeOf = ({ row, entry, original }: Damage): string => {
  if (original !== undefined) return 'one bit was flipped';
  if (row === undefined) return 'a row is missing';
  return entry === undefined ? 'it has no checksum' : 'it does not match its checksum';
};
