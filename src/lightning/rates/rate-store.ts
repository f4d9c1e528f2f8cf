import type { Database, Migration } from '../../common/storage/database.ts';
import { isDecimal, RowReader } from '../../common/storage/row-reader.ts';
import type { ExchangeRate } from './rate.ts';

export const rateMigrations: readonly Migration[] = [
  {
    name: 'accepted exchange rates',
    sql: `
      CREATE TABLE rates (
        currency TEXT NOT NULL,
        time_ms INTEGER NOT NULL,
        rate TEXT NOT NULL,
        source TEXT NOT NULL,
        UNIQUE (currency, time_ms, rate)
      ) STRICT;
    `,
  },
];

const KEPT_MS = 86_400_000;

export const rateRows = new RowReader<ExchangeRate, ExchangeRate>({
  table: 'rates',
  key: ['currency', 'timeMs'],
  columns: 'currency, rate, source, time_ms AS timeMs',
  formats: { rate: isDecimal },
  decode: (row) => row,
});
const SELECT = `SELECT ${rateRows.columns} FROM rates WHERE currency = ?`;

/** Keeps each currency's last rate and those of the day before it, so that a jump shows also after a restart. */
export class RateStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('rates', rateMigrations);
  }

  /** Returns the rates that were accepted, the last one first. */
  list(currency: string): ExchangeRate[] {
    return rateRows.all(this.#database, this.#database.all(`${SELECT} ORDER BY rowid DESC`, currency));
  }

  find(currency: string, rate: string, sinceMs: number): ExchangeRate | undefined {
    const sql = `${SELECT} AND time_ms >= ? AND rate = ? ORDER BY time_ms DESC`;
    return rateRows.ifSound(this.#database, this.#database.get(sql, currency, sinceMs, rate));
  }

  add({ currency, timeMs, rate, source }: ExchangeRate, { replacesAll = false } = {}): void {
    this.#database.transaction(() => {
      this.#database.run(
        'DELETE FROM rates WHERE currency = ? AND (? OR time_ms < ?)',
        currency,
        replacesAll,
        timeMs - KEPT_MS,
      );
      this.#database.run('INSERT OR REPLACE INTO rates VALUES (?, ?, ?, ?)', currency, timeMs, rate, source);
    });
  }
}
