import type { Database, SqlParameter } from '../../common/storage/database.ts';
import { DEFAULT_PAGE_LIMIT, type Page } from './records.ts';

/** A condition of a list in SQL, followed by its parameters. */
export type Condition = readonly [sql: string, ...parameters: readonly SqlParameter[]];

export interface PageOfRows<Row> {
  /** The number of rows that meet the conditions, on all pages. */
  readonly total: number;
  readonly rows: readonly Row[];
  /** The `cursor` of the next page; undefined on the last page. */
  readonly next: string | undefined;
}

type Totals = 'payment_totals' | 'invoice_totals' | 'circuit_totals';

interface Position {
  readonly created_ms: number;
  readonly position: number;
}

/** The tables that can be read so, each with the column that tells rows of the same time apart. */
const positions = {
  payments: 'rowid',
  invoices: 'rowid',
  circuits: 'rowid',
  purchases: 'rowid',
  sales: 'good',
  offers: 'rowid',
  payouts: 'rowid',
} as const;

/**
 * Reads a page of a table, newest first. A cursor names the last row of the page before. So a list that is read page by
 * page has each row once, also while new rows come in. The cursor also has the total, so that only the first page counts
 * all rows. `totals` names a table of totals that has the columns of the conditions: then no page counts them, unless
 * it is limited in time.
 */
export function readPage<Row extends object>(
  database: Database,
  table: keyof typeof positions,
  conditions: readonly Condition[],
  { limit = DEFAULT_PAGE_LIMIT, offset = 0, cursor, ...times }: Page,
  totals?: Totals,
): PageOfRows<Row> {
  const filters = [...conditions, ...within(times), ...paidWithin(table, times)];
  const column = positions[table];
  const isWhole = totals !== undefined && filters.length === conditions.length;
  const countAll = (): number => (isWhole ? totalOf(database, totals, filters) : count(database, table, filters));
  const [createdMs, position, total = countAll()] = cursor?.split('.').map(Number) ?? [];
  if (limit === 0) return { total, rows: [], next: undefined };
  if (createdMs !== undefined) filters.push([`(created_ms, ${column}) < (?, ?)`, createdMs, position]);
  const rows = database.all<Row & Position>(
    `SELECT *, ${column} AS position FROM ${table} WHERE ${all(filters)}
       ORDER BY created_ms DESC, ${column} DESC LIMIT ? OFFSET ?`,
    ...parametersOf(filters),
    limit + 1,
    offset,
  );
  const last = rows.length > limit ? rows[limit - 1] : undefined;
  return { total, rows: rows.slice(0, limit), next: last && `${last.created_ms}.${last.position}.${total}` };
}

/** Returns the conditions for the time at which a row was made. */
export function within({ sinceMs, untilMs }: Pick<Page, 'sinceMs' | 'untilMs'>): Condition[] {
  const conditions: Condition[] = [];
  if (sinceMs !== undefined) conditions.push(['created_ms >= ?', sinceMs]);
  if (untilMs !== undefined) conditions.push(['created_ms <= ?', untilMs]);
  return conditions;
}

/** The condition under which a row has moved money, and the column with the time at which the books count it. */
const PAID: Partial<Record<keyof typeof positions, readonly [condition: string, column: string]>> = {
  payments: ["state = 'succeeded'", 'finished_ms'],
  invoices: ['paid_ms IS NOT NULL', 'paid_ms'],
  circuits: ["state IN ('settled', 'lost')", 'finished_ms'],
};

/** Returns the conditions for the time at which a row was paid. */
export function paidWithin(
  table: keyof typeof positions,
  { paidSinceMs, paidUntilMs }: Pick<Page, 'paidSinceMs' | 'paidUntilMs'>,
): Condition[] {
  const paid = PAID[table];
  if (paid === undefined || (paidSinceMs ?? paidUntilMs) === undefined) return [];
  const [condition, column] = paid;
  return [[`${condition} AND ${column} BETWEEN ? AND ?`, paidSinceMs ?? 0, paidUntilMs ?? Number.MAX_SAFE_INTEGER]];
}

function totalOf(database: Database, totals: Totals, filters: readonly Condition[]): number {
  const sql = `SELECT SUM(total) AS total FROM ${totals} WHERE ${all(filters)}`;
  return database.get<{ total: number | null }>(sql, ...parametersOf(filters))?.total ?? 0;
}

function count(database: Database, table: string, filters: readonly Condition[]): number {
  const sql = `SELECT COUNT(*) AS total FROM ${table} WHERE ${all(filters)}`;
  return database.get<{ total: number }>(sql, ...parametersOf(filters))?.total ?? 0;
}

export const all = (conditions: readonly Condition[]): string => conditions.map(([sql]) => sql).join(' AND ') || 'TRUE';
export const parametersOf = (conditions: readonly Condition[]): SqlParameter[] =>
  conditions.flatMap(([, ...parameters]) => parameters);
