/**
 * Numbers invoices, settlements and payments from 1, so that a reader can resume after the last one that it has seen.
 *
 * An index is assigned in the turn that first stores it, so no reader sees an index before all lower ones. It never
 * changes, and is never used again: when a row is deleted, a trigger notes its index in `index_counters`. The last
 * index is therefore the larger of that counter and the table's maximum, and counting costs a payment no statement.
 */
import type { Database, Migration } from '../../../common/storage/database.ts';
import { plainRows, type RowReader } from '../../../common/storage/row-reader.ts';
import { all, parametersOf, within, type Condition } from './list-page.ts';

export type IndexName = 'add_index' | 'settle_index' | 'payment_index';
type Table = 'invoices' | 'archived_invoices' | 'payments';

const TABLES: Readonly<Record<IndexName, readonly Table[]>> = {
  add_index: ['invoices', 'archived_invoices'],
  settle_index: ['invoices', 'archived_invoices'],
  payment_index: ['payments'],
};

/** Only a damaged row has a larger index. Counting on from there could exceed the safe integers. */
const MAX_INDEX = 2 ** 48;

/** The SQL indexes are not unique, since a damaged row must not make the write of a new one fail. */
const indexed = (table: Table, column: IndexName): string =>
  `CREATE INDEX ${table}_${column} ON ${table} (${column}) WHERE ${column} IS NOT NULL;`;

const numbered = (table: Table, column: IndexName, rows: string, time: string): string => `
  ALTER TABLE ${table} ADD COLUMN ${column} INTEGER;
  UPDATE ${table} SET ${column} = place
    FROM (SELECT rowid AS position, row_number() OVER (ORDER BY ${time}, rowid) AS place FROM ${table} WHERE ${rows})
    WHERE ${table}.rowid = position;
  ${indexed(table, column)}
  CREATE TRIGGER ${column}_used AFTER DELETE ON ${table} WHEN OLD.${column} BETWEEN 1 AND ${MAX_INDEX} BEGIN
    INSERT INTO index_counters VALUES ('${column}', OLD.${column})
      ON CONFLICT DO UPDATE SET last = excluded.last WHERE last NOT BETWEEN excluded.last AND ${MAX_INDEX};
  END;`;

/** Invoices that were archived earlier get no indexes, since only half of their payment hash is left. */
export const indexesMigration: Migration = {
  name: 'indexes of invoices, settlements and payments',
  sql: `
    CREATE TABLE index_counters (name TEXT PRIMARY KEY, last INTEGER NOT NULL) STRICT, WITHOUT ROWID;
    ${numbered('invoices', 'add_index', 'amp_invoice IS NULL', 'created_ms')}
    ${numbered('invoices', 'settle_index', "state IN ('settling', 'paid')", 'paid_ms')}
    ${numbered('payments', 'payment_index', "purpose = 'payment'", 'created_ms')}
    ALTER TABLE archived_invoices ADD COLUMN hash_end BLOB;
    ALTER TABLE archived_invoices ADD COLUMN add_index INTEGER;
    ALTER TABLE archived_invoices ADD COLUMN settle_index INTEGER;
    ALTER TABLE archived_invoices ADD COLUMN amp_set_id BLOB;
    ALTER TABLE archived_invoices ADD COLUMN amp_invoice BLOB;
    ${indexed('archived_invoices', 'add_index')}
    ${indexed('archived_invoices', 'settle_index')}
    CREATE INDEX archived_amp_sets ON archived_invoices (amp_invoice) WHERE amp_invoice IS NOT NULL;
  `,
};

export const counterRows = plainRows<{ name: string; last: number }>('index_counters', ['name'], {
  last: (last: number) => last >= 0 && last <= MAX_INDEX,
});

/** Returns the highest index that was ever stored, or 0. */
export function lastIndex(database: Database, name: IndexName): number {
  const counter = counterRows.ifSound(database, database.get('SELECT * FROM index_counters WHERE name = ?', name));
  const highest = TABLES[name].map((table) => {
    const sql = `SELECT MAX(${name}) AS last FROM ${table} WHERE ${name} <= ${MAX_INDEX}`;
    return database.get<{ last: number | null }>(sql)?.last ?? 0;
  });
  return Math.max(0, counter?.last ?? 0, ...highest);
}

/** Makes every later index higher than `last`. Call this before the node loads, since an `IndexCounter` reads only once. */
export function continueIndexes(database: Database, last: number): void {
  for (const name of Object.keys(TABLES) as IndexName[])
    if (lastIndex(database, name) < last)
      database.run(
        'INSERT INTO index_counters VALUES (?, ?) ON CONFLICT DO UPDATE SET last = excluded.last',
        name,
        last,
      );
}

/** Assigns the indexes of one kind. The caller stores each in the same turn. */
export class IndexCounter {
  readonly #database: Database;
  readonly #name: IndexName;
  #last: number | undefined;

  constructor(database: Database, name: IndexName) {
    this.#database = database;
    this.#name = name;
  }

  next(): number {
    this.#last = (this.#last ?? lastIndex(this.#database, this.#name)) + 1;
    return this.#last;
  }

  /** Call this when a turn is discarded. Nobody has seen the indexes of that turn. */
  reset(): void {
    this.#last = undefined;
  }
}

/** Selects records by their index. They come in ascending order, even if `isReversed` is set. */
export interface IndexPage {
  /** Only records with a higher index. */
  readonly after?: number | undefined;
  /** Only records with a lower index. */
  readonly before?: number | undefined;
  /** If true, the page has the last `limit` matching records instead of the first. */
  readonly isReversed?: boolean;
  readonly limit: number;
  /** These limit the time of creation, and are inclusive. */
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

/** A condition, and the SQL index that finds its rows, if there is one. */
export type Filter = readonly [conditions: readonly Condition[], sqlIndex?: string];

/** We sort the rows of a filter that matches fewer than this. Otherwise we scan in order until the page is full. */
const MAX_SORTED = 2_000;

/** Returns the filter by the time of creation. `fixed` are the conditions on the leading columns of `sqlIndex`. */
export function timeFilter({ sinceMs, untilMs }: IndexPage, sqlIndex: string, ...fixed: Condition[]): Filter[] {
  const times = within({ ...(sinceMs !== undefined && { sinceMs }), ...(untilMs !== undefined && { untilMs }) });
  return times.length === 0 ? [] : [[[...fixed, ...times], sqlIndex]];
}

/** Reads one page. Damaged rows are left out, and do not count towards the limit. */
export function readByIndex<Row extends object, Value>(
  database: Database,
  reader: RowReader<Row, Value>,
  name: IndexName,
  { after = 0, before = MAX_INDEX + 1, isReversed = false, limit }: IndexPage,
  filters: readonly Filter[] = [],
): Value[] {
  const { table } = reader;
  const isNarrow = ([own, sqlIndex]: Filter): boolean => {
    const sql = `SELECT 1 FROM ${table} INDEXED BY ${sqlIndex} WHERE ${all(own)} LIMIT 1 OFFSET ${MAX_SORTED}`;
    return sqlIndex !== undefined && database.get(sql, ...parametersOf(own)) === undefined;
  };
  const conditions = filters.flatMap(([own]) => own);
  const sql = `SELECT *, ${name} AS place FROM ${table} INDEXED BY ${filters.find(isNarrow)?.[1] ?? `${table}_${name}`}
    WHERE ${name} > ? AND ${name} < ? AND ${all(conditions)} ORDER BY ${name} ${isReversed ? 'DESC' : 'ASC'} LIMIT ?`;
  let values: Value[] = [];
  let range = [after, Math.min(before, MAX_INDEX + 1)];
  while (values.length < limit) {
    const wanted = limit - values.length;
    const rows = database.all<Row & { place: number }>(sql, ...range, ...parametersOf(conditions), wanted);
    values = values.concat(reader.all(database, rows));
    const last = rows[wanted - 1];
    if (last === undefined) break;
    range = range.with(isReversed ? 1 : 0, last.place);
  }
  return isReversed ? values.toReversed() : values;
}
