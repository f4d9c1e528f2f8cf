/** Writes a damaged row back as it was. */
import { hexOf } from '../../../../protocols/hex.ts';
import { crcOf } from '../checksum.ts';
import type { Database } from '../database.ts';
import { IS_NOTED, LAZY, type CoveredTable } from './covered-table.ts';
import { ENTRY_ID, keyIn, type Damage } from './find-damage.ts';
import { bytesOf, type Cell } from './flipped-bit.ts';

/** A value is written in hex, since a flipped bit can make a text invalid UTF-8. */
const literalOf = ({ type, bytes }: Cell): string => (type === 'null' ? 'NULL' : `CAST(x'${hexOf(bytes)}' AS ${type})`);

const hasKey = (table: CoveredTable, key: readonly Cell[]): string =>
  key.map((cell, place) => `t."${table.key[place]}" = ${literalOf(cell)}`).join(' AND ');

/** Returns true if the original value refers to a row that is gone. Its deletion has missed the damaged row. */
function hasLostParent(database: Database, { name }: CoveredTable, column: string, cell: Cell): boolean {
  const sql = `SELECT f."table" AS parent,
      coalesce(f."to", (SELECT name FROM pragma_table_info(f."table") WHERE pk = f.seq + 1)) AS key
    FROM pragma_foreign_key_list(?) f WHERE f."from" = ?`;
  return database
    .all<{ parent: string; key: string }>(sql, name, column)
    .some(({ parent, key }) => !database.get(`SELECT 1 FROM ${parent} WHERE "${key}" = ${literalOf(cell)}`));
}

/**
 * Returns false if the row cannot be corrected. The writes are scripts, since a standby compares how many rows any other
 * statement has changed, and its own copy of the row is not damaged.
 */
export function correct(database: Database, { row, entry, original }: Damage): boolean {
  if (row === undefined || entry === undefined || original === undefined) return false;
  const { table, key, cells } = row;
  const place = original.findIndex((cell, at) => cell !== cells[at]);
  const cell = original[place];
  if (cell !== undefined) {
    if (!table.makeWritable(database)) return false;
    // The flip has fired no trigger, so its correction must fire none either.
    const sql = "SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ?";
    const triggers = database.all<{ name: string; sql: string }>(sql, table.name);
    const column = table.columns[place] ?? '';
    const isObsolete = hasLostParent(database, table, column, cell);
    const write = isObsolete
      ? `DELETE FROM row_checksums AS c WHERE ${ENTRY_ID} = '${entry.id}'; DELETE FROM ${table.name} AS t`
      : `UPDATE OR IGNORE ${table.name} AS t SET "${column}" = ${literalOf(cell)}`;
    database.execute(`${triggers.map(({ name }) => `DROP TRIGGER ${name};`).join('')}
      ${write} WHERE ${hasKey(table, key)};
      ${triggers.map((trigger) => `${trigger.sql};`).join('')}`);
    if (isObsolete) return true;
  }
  const corrected = `FROM ${table.name} t WHERE ${hasKey(table, keyIn(row, original))}`;
  const checksum = crcOf(bytesOf(original));
  // Another row may have taken the original key meanwhile.
  const stored = database.get<{ bytes: Uint8Array | null }>(`SELECT ${table.bytes} AS bytes ${corrected}`);
  if (stored === undefined || crcOf(stored.bytes ?? '') !== checksum) return false;
  database.execute(`DELETE FROM row_checksums AS c WHERE ${ENTRY_ID} = '${entry.id}';
    INSERT OR REPLACE INTO row_checksums
      SELECT '${table.name}' || iif(${table.isLazy}, '${LAZY}', ''), ${table.keyOf()}, ${checksum} ${corrected};`);
  return true;
}

export const isReported = (database: Database, damage: Damage, isCorrected: boolean): boolean =>
  !(isCorrected ? isRenumbered(damage) : wasWritten(database, damage));

/** An `ENTRY_ID` ends with this if its second and third keys are 0. */
const UNUSED_KEYS = '/30/30';

/** The rows of a table without a key may get other rowids when the database is copied, which is no damage. */
const isRenumbered = ({ row, entry }: Damage): boolean =>
  row?.table.key[0] === 'rowid' &&
  entry?.list === row.table.name &&
  entry.id.endsWith(UNUSED_KEYS) &&
  crcOf(bytesOf(row.cells)) === entry.checksum;

/** Returns true if SQL from outside the node has changed the row, so that the row may rightly differ from its checksum. */
function wasWritten(database: Database, { row, entry }: Damage): boolean {
  if (entry !== undefined)
    return database.get(`SELECT 1 FROM row_checksums c WHERE ${IS_NOTED} AND ${ENTRY_ID} = ?`, entry.id) !== undefined;
  if (row === undefined) return false;
  const { table, key } = row;
  const sql = `SELECT 1 FROM changed_rows c, ${table.name} t
    WHERE c.list = '${table.name}' AND ${table.hasKeyOfEntry} AND ${hasKey(table, key)}`;
  return database.get(sql) !== undefined;
}
