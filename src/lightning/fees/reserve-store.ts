/** Stores the two facts beside channels and UTXOs that decide which HTLCs we accept, so that a restart keeps them. */
import type { Sat } from '../../../protocols/units.ts';
import { atomically, type Database, type Migration } from '../../common/storage/database.ts';

export const reserveMigrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      CREATE TABLE reserve_feerate (id INTEGER PRIMARY KEY CHECK (id = 1), feerate_per_kw INTEGER NOT NULL) STRICT;

      -- The incoming HTLCs that we had not enforced by their deadlines. A row stays, so that it counts only once.
      CREATE TABLE missed_htlcs (
        htlc TEXT PRIMARY KEY,
        amount_sat INTEGER NOT NULL,
        height INTEGER NOT NULL,
        -- 1 once the owner has confirmed the loss, or has deposited as much.
        is_confirmed INTEGER NOT NULL DEFAULT 0
      ) STRICT;
      CREATE INDEX unconfirmed_missed_htlcs ON missed_htlcs (amount_sat) WHERE is_confirmed = 0;
    `,
  },
];

export class ReserveStore {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('fee reserve', reserveMigrations);
    this.#database = database;
  }

  feeratePerKw(): number | undefined {
    return this.#database.get<{ feerate_per_kw: number }>('SELECT feerate_per_kw FROM reserve_feerate')?.feerate_per_kw;
  }

  setFeerate(feeratePerKw: number): void {
    this.#write('INSERT OR REPLACE INTO reserve_feerate VALUES (1, ?)', Math.ceil(feeratePerKw));
  }

  /** Returns the total of the missed HTLCs that the owner has not confirmed. */
  missedSat(): Sat {
    const sql = 'SELECT IFNULL(SUM(amount_sat), 0) AS total_sat FROM missed_htlcs WHERE is_confirmed = 0';
    return this.#database.get<{ total_sat: Sat }>(sql)?.total_sat ?? 0n;
  }

  addMissed(htlc: string, amountSat: Sat, height: number): void {
    this.#write(
      'INSERT OR IGNORE INTO missed_htlcs (htlc, amount_sat, height) VALUES (?, ?, ?)',
      htlc,
      amountSat,
      height,
    );
  }

  /** Confirms the HTLCs that were missed before this height. */
  confirmMissed(height: number = Number.MAX_SAFE_INTEGER): void {
    this.#write('UPDATE missed_htlcs SET is_confirmed = 1 WHERE is_confirmed = 0 AND height < ?', height);
  }

  #write(sql: string, ...values: readonly (string | number | bigint)[]): void {
    atomically(this.#database, () => this.#database.run(sql, ...values));
  }
}
