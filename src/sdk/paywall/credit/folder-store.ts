import type { Clock } from '../../../common/runtime/clock.ts';
import type { Database } from '../../../common/storage/database.ts';
import type { QuoteStore, Store } from '../store.ts';
import type { PaywallFolder } from './folder.ts';
import { KeptAnswers } from './kept-answers.ts';
import { Ledger, type LedgerOptions } from './ledger.ts';
import { RefundRecords } from './refund-records.ts';
import { Sales } from './sales.ts';
import { StreamAccounts } from './stream-accounts.ts';

/** Makes the store of a folder. Only this process uses the folder, so reservations and running requests stay in memory. */
export function folderStore(folder: PaywallFolder, clock: Clock, coming: LedgerOptions['coming']): Store {
  const { database, rootKey, source } = folder;
  const sales = new Sales(database, clock);
  const answers = new KeptAnswers(database, clock);
  const ledger = new Ledger({ database, sync: () => folder.sync(), sales, answers, coming });
  return {
    rootKey,
    source,
    ledger,
    answers,
    refunds: new RefundRecords(database, ledger),
    streams: new StreamAccounts(database),
    sales,
    quotes: new QuoteRecords(database),
    close: () => folder.close(),
  };
}

class QuoteRecords implements QuoteStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  standing(currency: string, nowMs: number): readonly string[] {
    const sql = 'SELECT rate FROM quotes WHERE currency = ? AND until_ms > ?';
    return this.#database.all<{ rate: string }>(sql, currency, nowMs).map(({ rate }) => rate);
  }

  add(currency: string, rate: string, untilMs: number, nowMs: number): void {
    this.#database.run('DELETE FROM quotes WHERE until_ms <= ?', nowMs);
    this.#database.run('INSERT OR IGNORE INTO quotes VALUES (?, ?, ?)', currency, rate, untilMs);
  }
}
