import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import { checkColumns, plainRows, RowReader } from '../../common/storage/row-reader.ts';
import { storedTransaction } from '../chain/stored-transaction.ts';
import type { Outpoint } from '../wallet/records.ts';
import { outpointKey, type Sweep } from './sweep.ts';

export const sweepMigrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      -- The sweeper's transactions, whole: what was broadcast once is broadcast again, and replaced at a higher fee.
      CREATE TABLE sweeps (
        txid TEXT PRIMARY KEY,
        raw BLOB NOT NULL,
        fee_sat INTEGER NOT NULL,
        feerate_per_kw INTEGER NOT NULL,
        first_height INTEGER NOT NULL,
        made_height INTEGER NOT NULL,
        -- Not NULL once nothing of it could be claimed any more; kept for some blocks, for a reorg.
        ended_height INTEGER
      ) STRICT;

      -- The channels' outputs that they spend, in the order of the inputs. Other inputs are the wallet's.
      CREATE TABLE sweep_inputs (
        txid TEXT NOT NULL REFERENCES sweeps ON DELETE CASCADE,
        position INTEGER NOT NULL,
        outpoint TEXT NOT NULL,
        channel_index INTEGER NOT NULL,
        PRIMARY KEY (txid, position)
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'subsidies',
    sql: `
      -- What the wallet has paid lately for the commitments of empty zero-fee channels: see empty-closes.ts.
      CREATE TABLE subsidies (anchor TEXT PRIMARY KEY, amount_sat INTEGER NOT NULL, height INTEGER NOT NULL) STRICT;
    `,
  },
  {
    name: 'UTXOs of replaced sweeps',
    sql: `
      -- The wallet UTXOs that earlier attempts to claim an output have spent. Those attempts may still be in a mempool.
      CREATE TABLE replaced_inputs (
        claim TEXT NOT NULL,
        txid TEXT NOT NULL,
        output_index INTEGER NOT NULL,
        PRIMARY KEY (claim, txid, output_index)
      ) STRICT, WITHOUT ROWID;
    `,
  },
];

interface SweepRow {
  txid: DisplayTxid;
  raw: Uint8Array;
  fee_sat: Sat;
  feerate_per_kw: number;
  first_height: number;
  made_height: number;
  ended_height: number | null;
}

/** Stores the sweeper's transactions in the database. Writes join the caller's open database transaction. */
export class SweepStore {
  readonly #database: Database;

  constructor(database: Database) {
    database.migrate('sweep', sweepMigrations);
    this.#database = database;
  }

  /** Returns all transactions, oldest first. */
  all(): Sweep[] {
    return sweepRows.all(this.#database, this.#database.all('SELECT * FROM sweeps ORDER BY rowid'));
  }

  add({ txid, transaction, claimed, feeSat, feeratePerKw, firstHeight, madeHeight }: Sweep): void {
    // The sweeper may make the very transaction again whose row is damaged.
    this.remove(txid);
    this.#database.run('DELETE FROM sweep_inputs WHERE txid = ?', txid);
    this.#database.run(
      `INSERT INTO sweeps (txid, raw, fee_sat, feerate_per_kw, first_height, made_height) VALUES (?, ?, ?, ?, ?, ?)`,
      txid,
      transaction.toBuffer(),
      feeSat,
      feeratePerKw,
      firstHeight,
      madeHeight,
    );
    for (const [position, { key, channelIndex }] of claimed.entries()) {
      this.#database.run(
        'INSERT INTO sweep_inputs (txid, position, outpoint, channel_index) VALUES (?, ?, ?, ?)',
        txid,
        position,
        key,
        channelIndex,
      );
    }
  }

  replacedInputs(): (Outpoint & { readonly claim: string })[] {
    const rows = this.#database.all<{ claim: string; txid: DisplayTxid; output_index: number }>(
      'SELECT * FROM replaced_inputs',
    );
    return plainRows<(typeof rows)[number]>('replaced_inputs', ['claim'])
      .all(this.#database, rows)
      .map(({ claim, txid, output_index: outputIndex }) => ({ claim, txid, outputIndex }));
  }

  addReplacedInputs(claim: string, utxos: readonly Outpoint[]): void {
    for (const { txid, outputIndex } of utxos)
      this.#database.run('INSERT OR IGNORE INTO replaced_inputs VALUES (?, ?, ?)', claim, txid, outputIndex);
  }

  removeReplacedInputs(claim: string): void {
    this.#database.run('DELETE FROM replaced_inputs WHERE claim = ?', claim);
  }

  setEnded(txid: DisplayTxid, height: number | undefined): void {
    this.#database.run('UPDATE sweeps SET ended_height = ? WHERE txid = ?', height, txid);
  }

  remove(txid: DisplayTxid): void {
    this.#database.run('DELETE FROM sweeps WHERE txid = ?', txid);
  }
}

/** Without its row, a sweep is made again from the outputs that the channels have yet to claim. */
export const sweepRows = new RowReader<SweepRow, Sweep>({
  table: 'sweeps',
  key: ['txid'],
  decode(row, database) {
    const transaction = storedTransaction(row);
    const sql = 'SELECT outpoint, channel_index FROM sweep_inputs WHERE txid = ? ORDER BY position';
    const inputs = database.all<{ outpoint: string; channel_index: number }>(sql, row.txid);
    const spent = new Set(transaction.ins.map(({ hash, index }) => outpointKey({ txid: hash, outputIndex: index })));
    if (inputs.some(({ outpoint }) => !spent.has(outpoint)))
      throw new InvalidValue('its inputs do not match its transaction');
    for (const input of inputs) checkColumns(input);
    return {
      txid: row.txid,
      transaction,
      claimed: inputs.map((input) => ({ key: input.outpoint, channelIndex: input.channel_index })),
      feeSat: row.fee_sat,
      feeratePerKw: row.feerate_per_kw,
      firstHeight: row.first_height,
      madeHeight: row.made_height,
      endedHeight: row.ended_height ?? undefined,
    };
  },
});
