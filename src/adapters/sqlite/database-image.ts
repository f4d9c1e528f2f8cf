/**
 * Converts a whole database to plain JavaScript values (an "image") and back. We do this ourselves because the driver
 * does not expose SQLite's serialization API.
 */
import { StorageError, type Database, type SqlValue } from '../../common/storage/database.ts';

export interface DatabaseImage {
  /** The CREATE statements for all tables, indexes, views and triggers, in order of creation. */
  readonly schema: readonly string[];
  /** The tables that have rows. */
  readonly tables: readonly TableImage[];
}

export interface TableImage {
  readonly name: string;
  /** The column names. The rowid is included if the table has one, so that a restore preserves the order of rows. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly SqlValue[])[];
}

interface SchemaEntry {
  readonly type: 'table' | 'index' | 'view' | 'trigger';
  readonly name: string;
  readonly sql: string;
}

export const BLANK_IMAGE: DatabaseImage = { schema: [], tables: [] };

/** SQLite creates this table automatically, to store the AUTOINCREMENT counters. */
const SEQUENCES = 'sqlite_sequence';
/**
 * Matches the SQL statements allowed in the schema of a `DatabaseImage`. An image may come from an untrusted file, so a
 * statement may only define a schema object, and must not run queries or access other files. Each object must have a
 * simple name and belong to the `main` schema, so that the next restore can drop the object.
 */
const DEFINITION =
  /^CREATE (TABLE (\w+|"\w+")\s*\(|(UNIQUE )?INDEX \w+\s+ON\s|VIEW \w+\s+AS\s|TRIGGER \w+\s+(AFTER|BEFORE|INSTEAD)\s)/;
/**
 * The alias for selecting a rowid. A rowid may need all 64 bits, so we use the `_u64` suffix to read it as a bigint.
 */
const ROWID = 'own_rowid_u64';
const NAME = /^\w+$/;

export function imageOf(database: Database): DatabaseImage {
  const entries = entriesOf(database);
  const tables = entries.filter(({ type }) => type === 'table').flatMap((table) => tableImage(database, table));
  return { schema: definitions(entries).map(({ sql }) => sql), tables };
}

/** Replaces the whole content of a database with an image. Throws `StorageError` if the image is invalid. */
export function restoreImage(database: Database, { schema, tables }: DatabaseImage): void {
  const entries = entriesOf(database);
  const present = definitions(entries);
  // Create the triggers only after loading the rows. The image already contains the data that the triggers would write,
  // so the triggers must not fire during the load.
  const [triggers, others] = [schema.filter(isTrigger), schema.filter((sql) => !isTrigger(sql))];
  const kept = new Set(present.map(({ sql }) => sql).filter((sql) => !isTrigger(sql)));
  const hasSchema = kept.size === others.length && others.every((sql) => kept.has(sql));
  const define = (sql: string): void => {
    if (!DEFINITION.test(sql)) throw damaged(`expected a definition, got ${JSON.stringify(sql.slice(0, 60))}`);
    database.run(sql);
  };
  database.run('PRAGMA foreign_keys = OFF');
  try {
    database.transaction(() => {
      for (const { type, name } of present.toReversed()) {
        if (type === 'trigger' || !hasSchema) database.run(`DROP ${type} IF EXISTS ${quoted(name)}`);
      }
      for (const { type, name } of entries) {
        if (type === 'table' && (hasSchema || name === SEQUENCES)) database.run(`DELETE FROM ${quoted(name)}`);
      }
      if (!hasSchema) others.forEach(define);
      const defined = new Set(entriesOf(database).map(({ name }) => name));
      // Reject any table that the schema does not define. Otherwise, a malicious image could write to SQLite's internal
      // tables, such as the table that exposes raw database pages.
      const unknown = tables.find(({ name }) => !defined.has(name));
      if (unknown !== undefined) throw damaged(`it does not define ${JSON.stringify(unknown.name.slice(0, 60))}`);
      for (const table of tables) if (table.name !== SEQUENCES) insert(database, table);
      for (const table of tables.filter(({ name }) => name === SEQUENCES)) {
        database.run(`DELETE FROM ${SEQUENCES}`);
        insert(database, table);
      }
      triggers.forEach(define);
    });
  } finally {
    database.run('PRAGMA foreign_keys = ON');
  }
}

const isTrigger = (sql: string): boolean => sql.startsWith('CREATE TRIGGER ');

const entriesOf = (database: Database): SchemaEntry[] =>
  database.all<SchemaEntry>('SELECT type, name, sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY rowid');

const definitions = (entries: readonly SchemaEntry[]): SchemaEntry[] =>
  entries.filter(({ name }) => !name.startsWith('sqlite_'));

const primaryKeyOf = (database: Database, table: string): string[] =>
  database
    .all<{ name: string }>('SELECT name FROM pragma_table_info(?) WHERE pk ORDER BY pk', table)
    .map(({ name }) => name);

function tableImage(database: Database, { name, sql }: SchemaEntry): TableImage[] {
  const hasRowid = !/\bWITHOUT ROWID\b/i.test(sql);
  const rowid = hasRowid ? `_rowid_ AS ${ROWID}, ` : '';
  // Without this order, SQLite may answer from an index that has all columns, and so hide the damage of a row.
  const key = hasRowid ? '_rowid_' : primaryKeyOf(database, name).map(quoted).join();
  const rows = database.all<Record<string, SqlValue>>(`SELECT ${rowid}* FROM ${quoted(name)} ORDER BY ${key}`);
  if (rows[0] === undefined) return [];
  const columns = Object.keys(rows[0]).map((column) => (column === ROWID ? '_rowid_' : column));
  // `_u64` columns are read as unsigned but must be written as signed, so convert their values back.
  const stored = (value: SqlValue): SqlValue => (typeof value === 'bigint' ? BigInt.asIntN(64, value) : value);
  return [{ name, columns, rows: rows.map((row) => Object.values(row).map(stored)) }];
}

function insert(database: Database, { name, columns, rows }: TableImage): void {
  const places = columns.map(() => '?').join(', ');
  const sql = `INSERT INTO ${quoted(name)} (${columns.map(quoted).join(', ')}) VALUES (${places})`;
  for (const row of rows) database.run(sql, ...row);
}

function quoted(name: string): string {
  if (!NAME.test(name)) throw damaged(`expected a name, got ${JSON.stringify(name.slice(0, 60))}`);
  return `"${name}"`;
}

const damaged = (how: string): StorageError =>
  new StorageError('storage_damaged', `the image of a database is damaged: ${how}`);
