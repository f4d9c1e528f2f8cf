/** Flips single bits in the values of a database, as a faulty disk or memory would. */
import type { ConnectedDatabase } from '../../../../adapters/sqlite/connected-database.ts';
import { atomically, dryRun, type Database } from '../../../../common/storage/database.ts';
import type { Seeded } from '../../seeded.ts';

export interface Flip {
  readonly table: string;
  readonly column: string;
  /** An SQL condition that matches one row. */
  readonly where: string;
  /** The new value as an SQL literal. */
  readonly value: string;
  /** Says which bit of which row is flipped. */
  readonly name: string;
}

const namesOf = (database: Database, sql: string, ...parameters: string[]): string[] =>
  database.all<{ name: string }>(sql, ...parameters).map(({ name }) => name);

export const tablesOf = (database: Database): string[] =>
  namesOf(database, "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name");

export const columnsOf = (database: Database, table: string): string[] =>
  namesOf(database, 'SELECT name FROM pragma_table_info(?)', table);

/** A text is written in hex, since it may contain a question mark, which `Database` takes for a parameter. */
const literalOf = (column: string): string =>
  `iif(typeof(${column}) = 'text', 'CAST(' || quote(CAST(${column} AS BLOB)) || ' AS text)', quote(${column}))`;

/** Draws a row and a bit. Returns undefined if no row has a value in this column. */
export function drawFlip(database: Database, random: Seeded, table: string, column: string): Flip | undefined {
  const hasRowid = database.get('SELECT 1 FROM pragma_table_list(?) WHERE wr', table) === undefined;
  const key = hasRowid ? ['rowid'] : namesOf(database, 'SELECT name FROM pragma_table_info(?) WHERE pk', table);
  const where = key.map((name) => `'${name} = ' || ${literalOf(name)}`).join(" || ' AND ' || ");
  const row = random.pickIfAny(
    database.all<{ place: string; type: string; text: string; bytes: Uint8Array }>(
      `SELECT ${where} AS place, typeof("${column}") AS type, quote("${column}") AS text,
         CAST("${column}" AS BLOB) AS bytes FROM ${table} WHERE length("${column}") > 0`,
    ),
  );
  if (row === undefined) return undefined;
  const keys = namesOf(database, "SELECT name || ' ' || type AS name FROM pragma_table_info(?) WHERE pk", table);
  const isRowid = hasRowid && keys.join() === `${column} INTEGER`;
  const [bit, value] =
    row.type === 'text' || row.type === 'blob'
      ? flipBytes(random, row)
      : flipNumber(random, row.type, row.text, isRowid);
  return { table, column, where: row.place, value, name: `${table}.${column}, bit ${bit} where ${row.place}` };
}

function flipBytes(random: Seeded, { type, bytes }: { type: string; bytes: Uint8Array }): [number, string] {
  const bit = random.below(8 * bytes.length);
  const flipped = Buffer.from(bytes);
  flipped.writeUInt8(flipped.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
  return [bit, `CAST(x'${flipped.toString('hex')}' AS ${type})`];
}

/** SQLite stores an integer in as few bytes as possible, 0 and 1 in the row's header, and a rowid in groups of 7 bits. */
function flipNumber(random: Seeded, type: string, text: string, isRowid: boolean): [number, string] {
  const value = type === 'real' ? BigInt(Number(text)) : BigInt(text);
  if (isRowid && value >= 0n) {
    const bit = random.below(7 * Math.ceil(value.toString(2).length / 7));
    return [bit, String(value ^ (1n << BigInt(bit)))];
  }
  if (value === 0n || value === 1n) return [0, String(1n - value)];
  const width = [8, 16, 24, 32, 48].find((bits) => BigInt.asIntN(bits, value) === value) ?? 64;
  // The sign bit does the most harm, so it gets a third of the draws.
  const bit = random.chance(33) ? width - 1 : random.below(width);
  return [bit, String(BigInt.asIntN(width, value ^ (1n << BigInt(bit))))];
}

/**
 * Changes the values without triggers, foreign keys and CHECK constraints, which a flipped bit bypasses too. It leaves out
 * a flip that makes two keys equal, since only a file can hold that. Returns the number of flips that it has made.
 */
export function applyFlips(database: Database, flips: readonly Flip[]): number {
  const tables = new Set(flips.map(({ table }) => table));
  const triggers = database
    .all<{ name: string; tbl_name: string; sql: string }>("SELECT * FROM sqlite_schema WHERE type = 'trigger'")
    .filter((trigger) => tables.has(trigger.tbl_name));
  return atomically(database, () => {
    database.execute('PRAGMA defer_foreign_keys = ON; PRAGMA ignore_check_constraints = ON');
    database.execute(triggers.map(({ name }) => `DROP TRIGGER ${name};`).join(''));
    const made = flips.filter(
      ({ table, column, value, where }) =>
        database.run(`UPDATE OR IGNORE ${table} SET "${column}" = ${value} WHERE ${where}`).changes > 0,
    );
    database.execute(triggers.map(({ sql }) => `${sql};`).join(''));
    database.execute('PRAGMA defer_foreign_keys = OFF; PRAGMA ignore_check_constraints = OFF');
    return made.length;
  });
}

/** Returns true if an index has the column, or has a condition that may depend on it. */
export const isIndexed = (database: Database, table: string, column: string): boolean =>
  database.get(
    `SELECT 1 FROM pragma_index_list(?) list JOIN sqlite_schema entry USING (name), pragma_index_xinfo(list.name) info
       WHERE info.name = ? OR instr(entry.sql, ?)`,
    table,
    column,
    column,
  ) !== undefined;

/**
 * Like `applyFlips`, but the indexes keep the old value, as on a disk. The row is written through a second table that has
 * the same pages and no index.
 */
export function applyFlipToRow(database: ConnectedDatabase, flip: Flip): number {
  const { table, column, value, where } = flip;
  if (!isIndexed(database, table, column)) return applyFlips(database, [flip]);
  const hasRowid = database.get('SELECT 1 FROM pragma_table_list(?) WHERE wr', table) === undefined;
  const key = namesOf(database, 'SELECT name FROM pragma_table_info(?) WHERE pk ORDER BY pk', table);
  const isRowid = database.get(`SELECT 1 FROM pragma_index_list(?) WHERE origin = 'pk'`, table) === undefined;
  const columns = columnsOf(database, table).map(
    (name) => `"${name}"${isRowid && name === key[0] ? ' INTEGER PRIMARY KEY' : ''}`,
  );
  const layout = hasRowid ? `(${columns.join()})` : `(${columns.join()}, PRIMARY KEY (${key.join()})) WITHOUT ROWID`;
  if (dryRun(database, () => applyFlips(database, [flip])) === 0) return 0;
  database.editSchema(`INSERT INTO sqlite_schema SELECT type, 'twin', 'twin', rootpage, 'CREATE TABLE twin ${layout}'
    FROM sqlite_schema WHERE name = '${table}'`);
  const { changes } = database.run(`UPDATE twin SET "${column}" = ${value} WHERE ${where}`);
  database.editSchema("DELETE FROM sqlite_schema WHERE name = 'twin'");
  return changes;
}
