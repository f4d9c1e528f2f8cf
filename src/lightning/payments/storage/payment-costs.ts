import type { Msat } from '../../../../protocols/units.ts';
import { DamagedRowError, reportDamage } from '../../../common/storage/damaged-rows.ts';
import type { Database, SqlParameter } from '../../../common/storage/database.ts';

/**
 * Sums a cost of the payments that match `condition`, for a budget or for the limit on refunds. Throws
 * `DamagedRowError` if a cost is negative. A report may skip such a row, but a limit without it would be too generous.
 */
export function costOfPayments(
  database: Database,
  column: 'charged_msat' | 'refunded_msat',
  condition: string,
  ...parameters: readonly SqlParameter[]
): Msat {
  const sums = database.get<{ sum_msat: Msat | null; min_msat: Msat | null; position: number }>(
    `SELECT SUM(${column}) AS sum_msat, MIN(${column}) AS min_msat, rowid AS position FROM payments WHERE ${condition}`,
    ...parameters,
  );
  if ((sums?.min_msat ?? 0n) >= 0n) return sums?.sum_msat ?? 0n;
  // With MIN, SQLite takes the other columns from the row that has the minimum.
  const row = database.get<{ hash: Uint8Array }>(
    'SELECT payment_hash AS hash FROM payments WHERE rowid = ?',
    sums?.position,
  );
  throw new DamagedRowError(
    reportDamage(database, ['payments', row?.hash], `its column ${column} has an invalid value`),
  );
}
