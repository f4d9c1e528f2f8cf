import { localTime } from '../../../common/local-time.ts';
import type { Database } from '../../../common/storage/database.ts';
import { DEFAULT_PAGE_LIMIT, type Page } from '../records.ts';
import { all, parametersOf, within, type Condition } from '../storage/list-page.ts';

export interface PageOfSums<Row> {
  /** The total number of groups across all pages. */
  readonly total: number;
  readonly rows: readonly Row[];
  /** The `cursor` of the next page; undefined on the last page. */
  readonly next: string | undefined;
}

interface SumsQuery {
  readonly conditions: readonly Condition[];
  /** The sums to compute, in SQL. */
  readonly sums: string;
}

/** Groups the rows of `source` by `keys`, and sums each group. Returns one page of groups, largest amount first. */
export function readSums<Row extends object>(
  database: Database,
  query: SumsQuery & { readonly source: string; readonly keys: readonly string[] },
  page: Page,
): PageOfSums<Row> {
  const { source, conditions, keys, sums } = query;
  const filters = [...conditions, ...within(page)];
  const [start, limit] = rangeOf(page);
  // The unary `+` keeps SQLite from using an index on a grouping key. SQLite uses the index on the creation time
  // instead, and the query runs several times faster.
  const groups = keys.map((key) => `+${key}`).join(', ');
  const rows = database.all<Row & { total: number }>(
    `SELECT ${keys.join(', ')}, ${sums}, COUNT(*) OVER () AS total FROM ${source} WHERE ${all(filters)}
       GROUP BY ${groups} ORDER BY SUM(amount_msat) DESC, ${keys.join(', ')} LIMIT ? OFFSET ?`,
    ...parametersOf(filters),
    limit,
    start,
  );
  // Each result row carries the total number of groups. If the requested page is past the end, it has no rows, so we
  // query the first page to get that total.
  if (rows.length === 0 && start > 0) {
    const { cursor: _cursor, ...rest } = page;
    return { ...readSums<Row>(database, query, { ...rest, offset: 0, limit: 1 }), rows: [], next: undefined };
  }
  const named = rows.map(({ total: _total, ...row }) => row as Row);
  return pageOf(named, start, rows[0]?.total ?? 0);
}

/**
 * Sums a table's rows by day of creation, in the local time zone, and returns one page, newest day first. Each day is a
 * separate query, since SQLite is slow at computing the day of every row.
 */
export function readDays<Row extends object>(
  database: Database,
  query: SumsQuery & { readonly table: 'purchases' | 'sales' },
  page: Page,
): PageOfSums<Row & { readonly day: string }> {
  const { table, conditions, sums } = query;
  const filters = [...conditions, ...within(page)];
  const [start, limit] = rangeOf(page);
  const days = daysOf(database, table, filters);
  const rows = days.slice(start, start + limit).flatMap(({ firstMs, lastMs }) => {
    const ofDay = [...filters, ...within({ sinceMs: firstMs, untilMs: lastMs })];
    const found = database.all<Row>(`SELECT ${sums} FROM ${table} WHERE ${all(ofDay)}`, ...parametersOf(ofDay));
    return found.map((row) => ({ day: localTime(lastMs).slice(0, 'YYYY-MM-DD'.length), ...row }));
  });
  return pageOf(rows, start, days.length);
}

/**
 * Returns the days on which matching rows of `table` were created, newest day first. `firstMs` is the start of the day,
 * and `lastMs` is the creation time of the day's last row.
 */
function daysOf(
  database: Database,
  table: string,
  filters: readonly Condition[],
): readonly { readonly firstMs: number; readonly lastMs: number }[] {
  const days: { firstMs: number; lastMs: number }[] = [];
  for (let beforeMs = Number.MAX_SAFE_INTEGER; ;) {
    const latest = database.get<{ created_ms: number }>(
      `SELECT created_ms FROM ${table} WHERE ${all([...filters, ['created_ms < ?']])} ORDER BY created_ms DESC LIMIT 1`,
      ...parametersOf(filters),
      beforeMs,
    );
    if (latest === undefined) return days;
    beforeMs = new Date(latest.created_ms).setHours(0, 0, 0, 0);
    days.push({ firstMs: beforeMs, lastMs: latest.created_ms });
  }
}

const rangeOf = ({ limit = DEFAULT_PAGE_LIMIT, offset = 0, cursor }: Page): readonly [start: number, limit: number] => [
  cursor === undefined ? offset : Number(cursor.split('.')[1]),
  limit,
];

function pageOf<Row>(rows: readonly Row[], start: number, total: number): PageOfSums<Row> {
  const end = start + rows.length;
  return { total, rows, next: rows.length > 0 && end < total ? `0.${end}.${total}` : undefined };
}
