import type { Msat } from '../../../../protocols/units.ts';
import type { Database, SqlParameter } from '../../../common/storage/database.ts';
import { sumForLimit } from '../../../common/storage/limit-sum.ts';

/** Sums a cost of the payments that match `condition`, for a budget or for the limit on refunds. */
export const costOfPayments = (
  database: Database,
  column: 'charged_msat' | 'refunded_msat',
  condition: string,
  ...parameters: readonly SqlParameter[]
): Msat => sumForLimit(database, { table: 'payments', key: 'payment_hash', column }, condition, ...parameters);
