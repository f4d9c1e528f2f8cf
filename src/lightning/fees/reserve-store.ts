/** Stores the two facts beside channels and UTXOs that decide which HTLCs we accept, so that a restart keeps them. */
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { atomically, type Database, type Migration } from '../../common/storage/database.ts';
import { plainRows, type RowReader } from '../../common/storage/row-reader.ts';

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
        -- 1 once the owner has confirmed the loss or has deposited as much, or the HTLC has ended without a loss.
        is_confirmed INTEGER NOT NULL DEFAULT 0,
        -- The deposit, which a reorg could remove.
        deposit_txid TEXT,
        deposit_height INTEGER
      ) STRICT;
    `,
  },
];

interface MissedRow {
  readonly htlc: string;
  readonly is_confirmed: number;
  readonly amount_sat: Sat;
  readonly deposit_txid: DisplayTxid;
  readonly deposit_height: number;
}

export const missedRows: RowReader<MissedRow, MissedRow> = plainRows<MissedRow>('missed_htlcs', ['htlc'], {
  is_confirmed: (flag: number) => flag === 0 || flag === 1,
});

export interface Deposit {
  readonly txid: DisplayTxid;
  readonly height: number;
}

export class ReserveStore {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('fee reserve', reserveMigrations);
    this.#database = database;
  }

  feeratePerKw(): number | undefined {
    return this.#read<{ feerate_per_kw: number }>('reserve_feerate', 'id')[0]?.feerate_per_kw;
  }

  setFeerate(feeratePerKw: number): void {
    this.#write('INSERT OR REPLACE INTO reserve_feerate VALUES (1, ?)', Math.ceil(feeratePerKw));
  }

  /** Returns the total of the missed HTLCs that the owner has not confirmed, or undefined if one of them is damaged. */
  missedSat(): Sat | undefined {
    const rows = this.#database.all<MissedRow>('SELECT * FROM missed_htlcs WHERE is_confirmed != 1');
    const sound = missedRows.all(this.#database, rows);
    return sound.length === rows.length ? sumOf(sound.map((row) => row.amount_sat)) : undefined;
  }

  addMissed(htlc: string, amountSat: Sat, height: number): void {
    this.#write(
      'INSERT OR IGNORE INTO missed_htlcs (htlc, amount_sat, height) VALUES (?, ?, ?)',
      htlc,
      amountSat,
      height,
    );
  }

  /** Confirms one missed HTLC, or all. */
  confirmMissed(htlc?: string): void {
    if (htlc === undefined) this.#write('UPDATE missed_htlcs SET is_confirmed = 1 WHERE is_confirmed != 1');
    else this.#write('UPDATE missed_htlcs SET is_confirmed = 1 WHERE htlc = ?', htlc);
  }

  /** Confirms the HTLCs that were missed before this deposit. */
  addDeposit({ txid, height }: Deposit): void {
    const sql =
      'UPDATE missed_htlcs SET is_confirmed = 1, deposit_txid = ?, deposit_height = ? WHERE is_confirmed = 0 AND height < ?';
    this.#write(sql, txid, height, height);
  }

  depositsSince(height: number): Deposit[] {
    const rows = this.#read<MissedRow>('missed_htlcs', 'htlc', 'WHERE deposit_height >= ?', height);
    return rows.map((row) => ({ txid: row.deposit_txid, height: row.deposit_height }));
  }

  removeDeposit(txid: DisplayTxid): void {
    this.#write(
      'UPDATE missed_htlcs SET is_confirmed = 0, deposit_txid = NULL, deposit_height = NULL WHERE deposit_txid = ?',
      txid,
    );
  }

  #read<Row extends object>(table: string, key: string, filter: string = '', ...values: readonly number[]): Row[] {
    const rows = this.#database.all<Row>(`SELECT * FROM ${table} ${filter}`, ...values);
    return plainRows<Row>(table, [key as keyof Row & string]).all(this.#database, rows);
  }

  #write(sql: string, ...values: readonly (string | number | bigint)[]): void {
    atomically(this.#database, () => this.#database.run(sql, ...values));
  }
}
