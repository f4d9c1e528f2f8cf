/**
 * Checks a large database for damage. The check reads every row, and verifies that the row appears in the indexes of
 * its table.
 *
 * We avoid SQLite's built-in integrity checks for two reasons:
 * - They hold one read transaction open for minutes, during which the write-ahead log keeps growing.
 * - They would have to start over whenever the node restarts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { StorageError, type Database, type SqlValue } from '../../common/storage/database.ts';
import { type AnyRowReader } from '../../common/storage/row-reader.ts';
import { isSmall, noteDamage, progressPathOf } from './start-check.ts';

/**
 * How often we poll to see whether a database check is due. This is also the delay between startup and the first poll.
 */
const WAIT_MS = 60_000;
const REST_MS = 24 * 60 * 60_000;
const SLICE_MS = 2;
/**
 * The database check runs in short time slices, and pauses after each slice. A pause lasts this many times as long as
 * the preceding slice.
 */
const PAUSE_FACTOR = 50;
const ROWS_AT_ONCE = 32;
const SAVE_INTERVAL_MS = 10_000;

/**
 * The progress of the background check. During a pass over the database, `table` names the table being checked, and
 * `after` is the key of the last row that was checked. Between passes, `endedAtMs` is the time when the last pass
 * ended.
 */
interface Progress {
  readonly table?: string;
  readonly after?: readonly SqlValue[];
  readonly endedAtMs?: number;
}

/**
 * Starts checking the database in the background, and returns a function that stops the check. Every message passed to
 * `onDamage` describes all the damage found so far. The `readers` also decode the rows of their tables, and report
 * damaged ones to `onDamagedRow`.
 */
export function checkInBackground(
  database: Database,
  onDamage: (message: string) => void,
  clock: Clock = systemClock,
  readers: readonly AnyRowReader[] = [],
): () => void {
  const { path } = database;
  const tasks = new Tasks(clock);
  const findings = new Set<string>();
  let progress = readProgress(path);
  const found = (finding: string): void => {
    noteDamage(path);
    onDamage(`${path} has damage in ${[...findings.add(finding)].join(', and in ')}`);
  };
  async function check(): Promise<void> {
    if (Math.abs(clock.now() - (progress.endedAtMs ?? -Infinity)) < REST_MS || isSmall(database)) return;
    let [sliceAtMs, savedAtMs] = [performance.now(), clock.now()];
    for (const { table, after } of checkTables(database, progress, found, { readers })) {
      progress = { table, after };
      const tookMs = performance.now() - sliceAtMs;
      if (tookMs < SLICE_MS) continue;
      if (Math.abs(clock.now() - savedAtMs) >= SAVE_INTERVAL_MS) {
        saveProgress(path, progress);
        savedAtMs = clock.now();
      }
      await tasks.sleep(Math.min(tookMs * PAUSE_FACTOR, WAIT_MS));
      if (tasks.isStopped) return;
      sliceAtMs = performance.now();
    }
    saveProgress(path, (progress = { endedAtMs: clock.now() }));
  }
  // The check can throw if a migration has changed the table being checked. In that case, reset the position so that
  // the next attempt starts at the table's first row.
  tasks.repeat(WAIT_MS, () => check().catch(() => void (progress = { ...progress, after: [] })));
  return () => {
    if (!tasks.isStopped && progress.table !== undefined) saveProgress(path, progress);
    tasks.stop();
  };
}

/**
 * Checks the tables for damage, resuming at the position `from`. This generator yields its position and the number of checked
 * rows after each batch, and keeps no transaction open while it is suspended.
 */
export function* checkTables(
  database: Database,
  from: Progress,
  found: (what: string) => void,
  { readers = [], withIndexes = true }: { readers?: readonly AnyRowReader[]; withIndexes?: boolean } = {},
): Generator<Required<Pick<Progress, 'table' | 'after'>> & { readonly rows: number }> {
  const tables = namesOf(database, "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY rowid");
  for (const table of tables.slice(Math.max(0, tables.indexOf(from.table ?? '')))) {
    let after = (table === from.table && from.after) || [];
    const key = keyOf(database, table);
    const own = readers.filter((reader) => reader.table === table);
    let read = readerOf(database, table, key, withIndexes);
    for (let last = read(after); last?.length !== 0; last = read(after)) {
      if (last === undefined) {
        read = readerOf(database, table, key, false);
        last = read(after);
        found(last === undefined ? `the table ${table}` : `an index of ${table}`);
        if (last === undefined || last.length === 0) break;
      }
      const rows = decodeRows(database, table, own, key, after);
      yield { table, after: (after = last), rows };
    }
  }
}

const namesOf = (database: Database, sql: string, ...parameters: string[]): string[] =>
  database.all<{ name: string }>(sql, ...parameters).map(({ name }) => name);

/**
 * Checks the next batch of rows, starting after the key `after`. Returns one of:
 * - the key of the last row checked
 * - an empty array, at the end of the table
 * - undefined, if the batch is damaged
 */
type Reader = (after: readonly SqlValue[]) => SqlValue[] | undefined;

/** The columns that order the rows of a table. */
interface Key {
  readonly columns: readonly string[];
  /** A flipped bit can make a text invalid UTF-8. We read a text as bytes, or we would never get past its row. */
  readonly isText: readonly boolean[];
}

function keyOf(database: Database, table: string): Key {
  if (database.get('SELECT 1 FROM pragma_table_list(?) WHERE wr', table) === undefined)
    return { columns: ['_rowid_'], isText: [false] };
  const sql = 'SELECT name, type FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk';
  const rows = database.all<{ name: string; type: string }>(sql, table);
  return { columns: rows.map(({ name }) => `"${name}"`), isText: rows.map(({ type }) => type === 'TEXT') };
}

/** Returns the SQL condition for the rows after the key `after`. */
const following = ({ columns, isText }: Key, after: readonly SqlValue[]): string =>
  after.length === 0 ? '1' : `(${columns.join()}) > (${isText.map((text) => (text ? 'CAST(? AS TEXT)' : '?')).join()})`;

/** Passes the batch of rows after the key `after` to each reader, and returns the size of the batch. */
function decodeRows(
  database: Database,
  table: string,
  readers: readonly AnyRowReader[],
  key: Key,
  after: readonly SqlValue[],
): number {
  const batch = `FROM "${table}" WHERE ${following(key, after)} ORDER BY ${key.columns.join()} LIMIT ${ROWS_AT_ONCE}`;
  // One read transaction keeps a row consistent with the rows that belong to it, while another process writes.
  return database.reading(() => {
    for (const reader of readers) reader.all(database, database.all(`SELECT ${reader.columns} ${batch}`, ...after));
    return database.all(`SELECT 1 ${batch}`, ...after).length;
  });
}

function readerOf(database: Database, table: string, key: Key, withIndexes: boolean): Reader {
  const columns = namesOf(database, `SELECT '"' || name || '"' AS name FROM pragma_table_info(?)`, table);
  const keys = key.columns.map((column, index) => (key.isText[index] === true ? `CAST(${column} AS BLOB)` : column));
  const conditions = [
    // Comparing a column with itself forces SQLite to read every page on which the value is stored.
    ...columns.map((column) => `${column} IS ${column}`),
    ...(withIndexes ? indexConditions(database, table, key.columns) : []),
  ];
  return (after) => {
    const follows = following(key, after);
    // We give each key column an alias that ends in `_sat`, because that suffix makes `Database` return integers as
    // signed bigints. The keys are not really amounts.
    //
    // The `follows` condition requires a row's key to be greater than `after`. The WHERE clause already contains this
    // condition, but a damaged B-tree may return rows out of order, so `is_sound` checks the condition again for each
    // row.
    const sql = `SELECT ${keys.map((column, index) => `${column} AS c${index}_sat`).join()},
        ${[follows, ...conditions].join(' AND ')} AS is_sound
      FROM "${table}" a WHERE ${follows} ORDER BY ${key.columns.join()} LIMIT ${ROWS_AT_ONCE}`;
    try {
      const rows = database.all<Record<string, SqlValue>>(sql, ...after, ...after);
      return rows.every((row) => row.is_sound === 1) ? Object.values(rows.at(-1) ?? {}).slice(0, -1) : undefined;
    } catch (error) {
      if (error instanceof StorageError && ['storage_damaged', 'storage_io'].includes(error.code)) return undefined;
      throw error;
    }
  };
}

/**
 * Returns one SQL condition per index of `table`. Each condition tests the row aliased as `a`, and is false if that row
 * should be in the index but is missing. Indexes on expressions are skipped.
 */
function indexConditions(database: Database, table: string, key: readonly string[]): string[] {
  const indexes = database.all<{ name: string; sql: string | null }>(
    `SELECT name, sql FROM sqlite_schema s WHERE type = 'index' AND tbl_name = ?
       AND NOT EXISTS (SELECT 1 FROM pragma_index_info(s.name) i WHERE i.name IS NULL)`,
    table,
  );
  return indexes.map(({ name, sql }) => {
    const columns = namesOf(database, `SELECT '"' || name || '"' AS name FROM pragma_index_info(?)`, name);
    const belongs = /\)\s*WHERE\s([^]*)$/i.exec(sql ?? '')?.[1] ?? '1';
    const isSame = [...columns.map((each) => `b.${each} IS a.${each}`), ...key.map((each) => `b.${each} = a.${each}`)];
    const entry = `SELECT 1 FROM "${table}" b INDEXED BY "${name}" WHERE (${belongs}) AND ${isSame.join(' AND ')}`;
    return `iif(${belongs}, EXISTS (${entry}), 1)`;
  });
}

function readProgress(path: string): Progress {
  try {
    return { ...(deserialize(readFileSync(progressPathOf(path))) as Progress) };
  } catch {
    return {};
  }
}

function saveProgress(path: string, progress: Progress): void {
  try {
    writeFileSync(progressPathOf(path), serialize(progress), { mode: 0o600 });
  } catch {
    // Ignore the error. If the progress is not saved, we merely check some rows again after a restart.
  }
}
