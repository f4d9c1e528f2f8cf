/** Checks and decodes the rows of one table, under the rule of `damaged-rows.ts`. */
import { InvalidValue, readRow, unlessDamaged, type RowId } from './damaged-rows.ts';
import type { Database, SqlValue } from './database.ts';

/** Tests a value that is not NULL. */
export type Format = (value: never) => boolean;

export const oneOf =
  (values: readonly string[]): Format =>
  (value: string) =>
    values.includes(value);
export const stateOf = (chart: { readonly states: object }): Format => oneOf(Object.keys(chart.states));
export const isNodeId = (text: string): boolean => /^0[23][0-9a-f]{64}$/.test(text);
export const isHash = (text: string): boolean => /^[0-9a-f]{64}$/.test(text);
export const isDecimal = (text: string): boolean => /^\d+(?:\.\d+)?$/.test(text);
/** The format of an integer that may be negative. */
export const isSigned: Format = () => true;

/** A column's name implies its format, unless the table's reader declares another. */
function formatByName(column: string): Format {
  if (column.endsWith('txid')) return (value: SqlValue) => typeof value !== 'string' || isHash(value);
  if (column === 'node_id') return (value: SqlValue) => typeof value !== 'string' || isNodeId(value);
  if (column === 'checksum') return isSigned;
  return (value: SqlValue) => {
    if (typeof value === 'number') return value >= 0 && value <= Number.MAX_SAFE_INTEGER;
    return typeof value !== 'bigint' || value >= 0n;
  };
}

const namedFormats = new Map<string, Format>();

/** Throws `InvalidValue` unless every column of `row` has its format. */
export function checkColumns(row: object, formats: Readonly<Record<string, Format | undefined>> = {}): void {
  for (const column in row) {
    const value = (row as Record<string, SqlValue>)[column];
    if (value === null) continue;
    let format = formats[column] ?? namedFormats.get(column);
    if (format === undefined) namedFormats.set(column, (format = formatByName(column)));
    if (!format(value as never)) throw new InvalidValue(`its column ${column} has an invalid value`);
  }
}

export interface RowFormat<Row, Value> {
  readonly table: string;
  /** The columns that name a row in alarms. */
  readonly key: readonly (keyof Row & string)[];
  /** The SQL that selects all that `decode` needs (default: `*`). */
  readonly columns?: string;
  readonly formats?: Readonly<Partial<Record<keyof Row, Format>>>;
  /** Throws if the row is damaged. It may read rows of other tables that belong to this row. */
  readonly decode: (row: Row, database: Database) => Value;
}

export class RowReader<Row extends object, Value> {
  readonly table: string;
  readonly columns: string;
  readonly #format: RowFormat<Row, Value>;

  constructor(format: RowFormat<Row, Value>) {
    this.table = format.table;
    this.columns = format.columns ?? '*';
    this.#format = format;
  }

  idOf(row: Row): RowId {
    return [this.table, ...this.#format.key.map((column) => row[column] as SqlValue)];
  }

  /** Throws `DamagedRowError` if the row is damaged. */
  one(database: Database, row: Row): Value {
    const { formats, decode } = this.#format;
    return readRow(database, this.idOf(row), () => {
      checkColumns(row, formats);
      return decode(row, database);
    });
  }

  /** Returns undefined if there is no row, or if the row is damaged. */
  ifSound(database: Database, row: Row | undefined): Value | undefined {
    return row && unlessDamaged(() => this.one(database, row));
  }

  /** Leaves out the damaged rows. */
  all(database: Database, rows: readonly Row[]): Value[] {
    return rows.map((row) => this.ifSound(database, row)).filter((value) => value !== undefined);
  }
}

export interface AnyRowReader {
  readonly table: string;
  readonly columns: string;
  all(database: Database, rows: readonly never[]): unknown;
}

/**
 * Keeps damaged rows out of a queue in the database, such as the open invoices by expiry. A damaged row would stay due
 * forever, and the queue's timer would fire in a loop.
 */
export class SkippedRowids {
  /** An SQL condition, whose parameter is `parameter`. */
  static readonly NOT_SKIPPED: string = 'rowid NOT IN (SELECT value FROM json_each(?))';
  readonly #rowids = new Set<number>();

  get parameter(): string {
    return JSON.stringify([...this.#rowids]);
  }

  /** Call this after deleting rows that may be damaged, since SQLite may use their rowids again. */
  clear(): void {
    this.#rowids.clear();
  }

  /** Decodes rows that were selected with `rowid AS position`, and remembers the damaged ones. */
  read<Row extends object, Value>(
    database: Database,
    reader: RowReader<Row, Value>,
    rows: readonly (Row & { readonly position: number })[],
  ): Value[] {
    return rows.flatMap((row) => {
      const value = reader.ifSound(database, row);
      if (value === undefined) this.#rowids.add(row.position);
      return value === undefined ? [] : [value];
    });
  }
}

/** Returns the reader of a table whose rows need no decoding. It checks only the columns that a query has selected. */
export const plainRows = <Row extends object>(
  table: string,
  key: RowFormat<Row, Row>['key'],
  formats: RowFormat<Row, Row>['formats'] = {} as never,
): RowReader<Row, Row> => new RowReader<Row, Row>({ table, key, formats, decode: (row) => row });
