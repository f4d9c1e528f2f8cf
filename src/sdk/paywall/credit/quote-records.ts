import type { Database } from '../../../common/storage/database.ts';
import type { QuoteStore } from '../store.ts';

export class QuoteRecords implements QuoteStore {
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
