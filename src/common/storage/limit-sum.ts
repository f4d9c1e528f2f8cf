import type { Msat } from '../../../protocols/units.ts';
import { DamagedRowError, reportDamage } from './damaged-rows.ts';
import type { Database, SqlParameter, SqlValue } from './database.ts';

export interface AmountColumn {
  readonly table: string;
  /** The column that names a row in alarms. */
  readonly key: string;
  readonly column: string;
}

/**
 * Sums the amounts of the rows that match `condition`, for a budget or another limit. Throws `DamagedRowError` if an
 * amount is negative. A report may skip such a row, but a limit without it would be too generous.
 */
export function sumForLimit(
  database: Database,
  { table, key, column }: AmountColumn,
  condition: string,
  ...parameters: readonly SqlParameter[]
): Msat {
  const sums = database.get<{ sum_msat: Msat | null; min_msat: Msat | null; position: number }>(
    `SELECT SUM(${column}) AS sum_msat, MIN(${column}) AS min_msat, rowid AS position FROM ${table} WHERE ${condition}`,
    ...parameters,
  );
  if ((sums?.min_msat ?? 0n) >= 0n) return sums?.sum_msat ?? 0n;
  // With MIN, SQLite takes the other columns from the row that has the minimum.
  const row = database.get<{ key: SqlValue }>(`SELECT ${key} AS key FROM ${table} WHERE rowid = ?`, sums?.position);
  throw new DamagedRowError(reportDamage(database, [table, row?.key], `its column ${column} has an invalid value`));
}
