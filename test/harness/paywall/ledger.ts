import { Ledger } from '../../../src/paywall/credit/ledger.ts';
import { Sales } from '../../../src/paywall/credit/sales.ts';
import { paywallMigrations } from '../../../src/paywall/credit/schema.ts';
import type { Clock } from '../../../src/runtime/clock.ts';
import { openDatabase } from '../../../src/storage/sqlite-database.ts';

/** A paywall's ledger without a disk. `sync` stands for that. */
export function ledgerInMemory(clock: Clock, sync = async (): Promise<void> => undefined): Ledger {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('paywall', paywallMigrations);
  return new Ledger({ database, sync, sales: new Sales(database, clock) });
}
