import { reportDamage } from '../../../common/storage/damaged-rows.ts';
import type { Database, SqlParameter } from '../../../common/storage/database.ts';
import { DEFAULT_PAGE_LIMIT, type Page } from '../records.ts';
import { IS_TRANSFER, isNoTransfer } from './transfers.ts';

/** An SQL condition, followed by its parameters. */
export type Condition = readonly [sql: string, ...parameters: readonly SqlParameter[]];

export interface PageOfRows<Row> {
  /** The total number of matching rows across all pages. */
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

/** Maps each table that supports pagination to its tie-breaker column, which orders rows with equal timestamps. */
const positions = {
  payments: 'rowid',
  invoices: 'rowid',
  circuits: 'rowid',
  purchases: 'rowid',
  sales: 'good',
  offers: 'rowid',
  payouts: 'rowid',
  withdraw_links: 'rowid',
} as const;

/**
 * Reads one page of a table, newest first. The cursor identifies the last row of the previous page, so no row is
 * repeated or skipped when new rows are inserted. The cursor also carries the total row count, so we need to count the
 * rows only for the first page.
 *
 * `totals` names a table of precomputed row counts, which must have all columns used in `conditions`. If the query has
 * no time filter, we read the total from that table instead of counting rows.
 */
export function readPage<Row extends object>(
  database: Database,
  table: keyof typeof positions,
  conditions: readonly Condition[],
  { limit = DEFAULT_PAGE_LIMIT, offset = 0, cursor, transfers, ...times }: Page,
  totals?: Totals,
): PageOfRows<Row> {
  const [createdMs, position, knownTotal, firstMs] = cursor?.split('.').map(Number) ?? [];
  const made = createdMs === undefined || firstMs === undefined ? undefined : ([firstMs, createdMs] as const);
  const paid = paidWithin(database, table, times, made);
  const filters = [...conditions, ...within(times), ...paid.conditions];
  const column = positions[table];
  const isWhole = totals !== undefined && filters.length === conditions.length;
  const countAll = (): number =>
    (isWhole ? totalOf(database, totals, filters) : undefined) ?? count(database, table, filters);
  const isSplit = transfers !== undefined && (table === 'payments' || table === 'invoices');
  // Transfers have an index of their own. All other rows are counted without reading them, as the difference.
  const ofTransfers = `${table} INDEXED BY ${table}_transfers`;
  const countChosen = (): number => {
    if (!isSplit) return countAll();
    const own = count(database, ofTransfers, [[IS_TRANSFER[table]], ...filters]);
    return transfers ? own : Math.max(countAll() - own, 0);
  };
  const total = knownTotal ?? countChosen();
  if (isSplit) filters.push([transfers ? IS_TRANSFER[table] : isNoTransfer(table)]);
  if (limit === 0) return { total, rows: [], next: undefined };
  if (createdMs !== undefined) filters.push([`(created_ms, ${column}) < (?, ?)`, createdMs, position]);
  const rows = database.all<Row & Position>(
    `SELECT *, ${column} AS position FROM ${isSplit && transfers ? ofTransfers : table} WHERE ${all(filters)}
       ORDER BY created_ms DESC, ${column} DESC LIMIT ? OFFSET ?`,
    ...parametersOf(filters),
    limit + 1,
    offset,
  );
  const last = rows.length > limit ? rows[limit - 1] : undefined;
  const next = last && [last.created_ms, last.position, total, ...(paid.firstMs === undefined ? [] : [paid.firstMs])];
  return { total, rows: rows.slice(0, limit), next: next?.join('.') };
}

/** Returns the SQL conditions that filter rows by creation time. */
export function within({ sinceMs, untilMs }: Pick<Page, 'sinceMs' | 'untilMs'>): Condition[] {
  const conditions: Condition[] = [];
  if (sinceMs !== undefined) conditions.push(['created_ms >= ?', sinceMs]);
  if (untilMs !== undefined) conditions.push(['created_ms <= ?', untilMs]);
  return conditions;
}

/**
 * Describes how to find the settled rows of each table. Each entry is a pair of:
 * - the column that holds the settlement time
 * - the table's partial indexes over settled rows, as a map from index name to `WHERE` condition
 */
const PAID: Partial<Record<keyof typeof positions, readonly [column: string, Readonly<Record<string, string>>]>> = {
  payments: ['finished_ms', { payments_succeeded: "state = 'succeeded'" }],
  invoices: ['paid_ms', { invoices_received: 'paid_ms IS NOT NULL' }],
  circuits: ['finished_ms', { circuits_earned: "state = 'settled'", circuits_lost: "state = 'lost'" }],
};

/**
 * Returns the SQL conditions that filter rows by settlement time.
 *
 * SQLite scans the rows in order of creation time, so a filter on settlement time alone would not shorten the scan. We
 * therefore look up the earliest and latest creation time of the matching rows, and add that range to the conditions. A
 * caller that already knows this range can pass it as the `made` parameter.
 */
export function paidWithin(
  database: Database,
  table: keyof typeof positions,
  { paidSinceMs, paidUntilMs }: Pick<Page, 'paidSinceMs' | 'paidUntilMs'>,
  made?: readonly [firstMs: number, lastMs: number],
): { readonly conditions: readonly Condition[]; readonly firstMs?: number } {
  const paid = PAID[table];
  if (paid === undefined || (paidSinceMs ?? paidUntilMs) === undefined) return { conditions: [] };
  const [column, indexes] = paid;
  const times = [paidSinceMs ?? 0, paidUntilMs ?? Number.MAX_SAFE_INTEGER];
  const edges =
    made ??
    Object.entries(indexes).flatMap(([index, condition]) => {
      const sql = `SELECT MIN(created_ms) AS first, MAX(created_ms) AS last FROM ${table} INDEXED BY ${index}
        WHERE ${condition} AND ${column} BETWEEN ? AND ?`;
      const row = database.get<{ first: number | null; last: number }>(sql, ...times);
      return row === undefined || row.first === null ? [] : [row.first, row.last];
    });
  const [firstMs, lastMs] = edges.length === 0 ? [0, -1] : [Math.min(...edges), Math.max(...edges)];
  const isPaid = Object.values(indexes).map((condition) => `+${condition}`);
  const sql = `(${isPaid.join(' OR ')}) AND +${column} BETWEEN ? AND ? AND created_ms BETWEEN ? AND ?`;
  return { conditions: [[sql, ...times, firstMs, lastMs]], firstMs };
}

/** Returns undefined if a stored count is damaged. */
function totalOf(database: Database, totals: Totals, filters: readonly Condition[]): number | undefined {
  const sql = `SELECT IFNULL(SUM(total), 0) AS total, MIN(total) < 0 AS is_damaged FROM ${totals} WHERE ${all(filters)}`;
  const row = database.get<{ total: number; is_damaged: number | null }>(sql, ...parametersOf(filters));
  if (row?.is_damaged !== 1) return row?.total;
  reportDamage(database, [totals], 'a count is negative', true);
  return undefined;
}

function count(database: Database, table: string, filters: readonly Condition[]): number {
  const sql = `SELECT COUNT(*) AS total FROM ${table} WHERE ${all(filters)}`;
  return database.get<{ total: number }>(sql, ...parametersOf(filters))?.total ?? 0;
}

export const all = (conditions: readonly Condition[]): string => conditions.map(([sql]) => sql).join(' AND ') || 'TRUE';
export const parametersOf = (conditions: readonly Condition[]): SqlParameter[] =>
  conditions.flatMap(([, ...parameters]) => parameters);
