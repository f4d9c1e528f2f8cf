/** Reads a whole database as the statements that make it again, rowids included. Equal databases give equal bytes. */
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { Database, SqlValue } from '../../common/storage/database.ts';
import { encodeStatements, type Statement } from '../../common/storage/statements.ts';
import { OWN_TABLES } from './working-copy.ts';

/** A chunk ends at either limit. Reading or applying one takes some milliseconds. */
const CHUNK_ROWS = 1_000;
const CHUNK_BYTES = 512 * 1_024;
const PAGE_ROWS = 100;

interface SchemaEntry {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
}

/** Returns the statements to use in place of a table's own rows, if any. */
type OtherRows = (table: string) => Iterable<Statement> | undefined;

/** Yields the dump in chunks. The database must not change meanwhile. */
export function* dump(database: Database, otherRows: OtherRows = () => undefined): Generator<Uint8Array> {
  let chunk: Statement[] = [];
  let bytes = 0;
  for (const statement of statementsOf(database, otherRows)) {
    chunk.push(statement);
    for (const value of statement.parameters) bytes += (value as { length?: number } | null)?.length ?? 0;
    if (chunk.length < CHUNK_ROWS && bytes < CHUNK_BYTES) continue;
    yield encodeStatements(chunk);
    [chunk, bytes] = [[], 0];
  }
  yield encodeStatements(chunk);
}

/** Returns the digest of a dump that has one more chunk. The digest of no chunks is the empty text. */
export const digestWith = (digest: string, chunk: Uint8Array): string =>
  hexOf(sha256(new TextEncoder().encode(digest + hexOf(sha256(chunk)))));

/** Returns the hash of all tables. Other work goes on meanwhile, but must not change the database. */
export async function digestOf(database: Database, signal?: AbortSignal): Promise<string> {
  let digest = '';
  for (const chunk of dump(database)) {
    digest = digestWith(digest, chunk);
    await letOthersWork();
    signal?.throwIfAborted();
  }
  return digest;
}

function* statementsOf(database: Database, otherRows: OtherRows): Generator<Statement> {
  const all = database.all<SchemaEntry>('SELECT type, name, sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY rowid');
  const entries = all.filter(({ name }) => !name.startsWith('sqlite_') && !OWN_TABLES.includes(name));
  const script = (sql: string): Statement => ({ sql, parameters: [], outcome: 'script' });
  for (const table of entries.filter(({ type }) => type === 'table')) {
    yield script(table.sql);
    yield* otherRows(table.name) ?? rowsOf(database, table);
  }
  // SQLite keeps the counters of AUTOINCREMENT in this table, and has filled it by now.
  if (all.some(({ name }) => name === 'sqlite_sequence')) {
    yield script('DELETE FROM sqlite_sequence');
    for (const row of database.all<Record<string, SqlValue>>('SELECT name, seq FROM sqlite_sequence ORDER BY name'))
      yield { sql: 'INSERT INTO sqlite_sequence VALUES (?, ?)', parameters: Object.values(row), outcome: 1 };
  }
  // Triggers come last, since the rows that they made are in the dump.
  for (const { sql } of entries.filter(({ type }) => type !== 'table')) yield script(sql);
}

function* rowsOf(database: Database, { name, sql: definition }: SchemaEntry): Generator<Statement> {
  const info = database.all<{ name: string; pk: number }>('SELECT name, pk FROM pragma_table_info(?)', name);
  const hasRowid = !/\bWITHOUT ROWID\b/i.test(definition);
  const columns = [...(hasRowid ? ['_rowid_'] : []), ...info.map((column) => `"${column.name}"`)];
  const primaryKey = info.filter(({ pk }) => pk > 0).sort((a, b) => a.pk - b.pk);
  const key = hasRowid ? ['_rowid_'] : primaryKey.map((column) => `"${column.name}"`);
  const places = (names: readonly string[]): string => names.map(() => '?').join();
  // Under such a name every integer is read as a signed bigint, which loses nothing.
  const select = `SELECT ${columns.map((column, index) => `${column} AS c${index}_sat`).join()} FROM "${name}"`;
  const order = `ORDER BY ${key.join()} LIMIT ${PAGE_ROWS}`;
  const sql = `INSERT INTO "${name}" (${columns.join()}) VALUES (${places(columns)})`;
  let rows = database.all<Record<string, SqlValue>>(`${select} ${order}`);
  for (let last = rows.at(-1); last !== undefined; last = rows.at(-1)) {
    for (const row of rows) yield { sql, parameters: Object.values(row), outcome: 1 };
    const values = Object.values(last);
    const after = key.map((column) => values[columns.indexOf(column)]);
    rows = database.all(`${select} WHERE (${key.join()}) > (${places(key)}) ${order}`, ...after);
  }
}
