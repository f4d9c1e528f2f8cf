import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';
import type { Clock } from '../../../src/common/runtime/clock.ts';
import { KeptAnswers } from '../../../src/sdk/paywall/credit/kept-answers.ts';
import { Ledger } from '../../../src/sdk/paywall/credit/ledger.ts';
import { Sales } from '../../../src/sdk/paywall/credit/sales.ts';
import { paywallMigrations } from '../../../src/sdk/paywall/credit/schema.ts';

/** A paywall's ledger without a disk. `sync` stands for that. */
export function ledgerInMemory(clock: Clock, sync = async (): Promise<void> => undefined): Ledger {
  const database = openDatabase({ path: ':memory:' });
  database.migrate('paywall', paywallMigrations);
  return new Ledger({ database, sync, sales: new Sales(database, clock), answers: new KeptAnswers(database, clock) });
}
