import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import { addingSkipped } from '../../common/storage/damaged-rows.ts';
import type { Database } from '../../common/storage/database.ts';
import {
  outpointText,
  type Utxo,
  type HistoryEntry,
  type HistoryFilter,
  type Outpoint,
  type OwnOutput,
  type StoredTransaction,
} from './records.ts';
import { walletMigrations } from './schema.ts';
import { chainColumn, frozenRows, outputRows, pathOfRow, rawRows, type OutputKey } from './wallet-rows.ts';

interface UtxoRow {
  txid: DisplayTxid;
  output_index: number;
  amount_sat: Sat;
  chain: number;
  address_index: number;
  block_height: number | null;
  is_coinbase: number;
}

const UTXO_COLUMNS = 'txid, output_index, amount_sat, chain, address_index, block_height, is_coinbase';

/** The tables that the unspent outputs are read from, and those whose triggers write to them. */
export const OUTPUT_TABLES: RegExp = /\bwallet_(?:outputs|transactions|inputs)\b/i;
/** A reservation or a freeze changes only a few UTXOs, so the outputs are not read again for it. */
const UTXO_TABLES = /\bwallet_(?:outputs|transactions|inputs|reservations|frozen)\b/i;

/** The `conflict_height` of a transaction that was replaced by another unconfirmed transaction. */
const DISPLACED = -1;
const NEXT_ARRIVAL = '(SELECT COALESCE(MAX(arrival), 0) + 1 FROM wallet_transactions)';

/**
 * Stores the wallet's transactions and UTXOs. This class only accesses the database, and leaves decisions to callers.
 */
export class WalletStore {
  readonly #database: Database;
  readonly #kept = new Map<RegExp, { readonly revision: string; readonly utxos: readonly Utxo[] }>();

  constructor(database: Database) {
    database.migrate('wallet', walletMigrations);
    this.#database = database;
  }

  tip(): { readonly height: number | undefined; readonly hash: string | undefined } {
    const row = this.#database.get<{ tip_height: number | null; tip_hash: string | null }>(
      'SELECT tip_height, tip_hash FROM wallet_state',
    );
    return { height: row?.tip_height ?? undefined, hash: row?.tip_hash ?? undefined };
  }

  setTip(height: number, hash: string | undefined): void {
    this.#database.run('UPDATE wallet_state SET tip_height = ?, tip_hash = ?', height, hash);
  }

  /** Returns the height of the earliest confirmed transaction. */
  firstHeight(): number | undefined {
    const sql = 'SELECT MIN(block_height) AS height FROM wallet_transactions';
    return this.#database.get<{ height: number | null }>(sql)?.height ?? undefined;
  }

  /** Returns one of our outputs, spent or not. */
  output({ txid, outputIndex }: Outpoint): OwnOutput | undefined {
    const sql = 'SELECT * FROM wallet_outputs WHERE txid = ? AND output_index = ?';
    const row = outputRows<UtxoRow>().ifSound(this.#database, this.#database.get(sql, txid, outputIndex));
    return row && { amountSat: row.amount_sat, ...pathOfRow(row) };
  }

  /** Returns the outputs of `txid` that pay the wallet, whether spent or not. */
  outputsOf(txid: DisplayTxid): StoredTransaction['outputs'] {
    const sql = 'SELECT * FROM wallet_outputs WHERE txid = ? ORDER BY output_index';
    return outputRows<UtxoRow>()
      .all(this.#database, this.#database.all(sql, txid))
      .map((row) => ({
        outputIndex: row.output_index,
        amountSat: row.amount_sat,
        ...pathOfRow(row),
      }));
  }

  /** Returns the txids of our transactions in a block. */
  txidsAt(height: number): string[] {
    return this.#txids('SELECT txid FROM wallet_transactions WHERE block_height = ?', height);
  }

  /** Returns the unspent outputs, oldest first. They are decoded again only if their tables have changed. */
  utxos(): readonly Utxo[] {
    return this.#keeping(UTXO_TABLES, () => this.#withHolds(this.#keeping(OUTPUT_TABLES, () => this.#readOutputs())));
  }

  #keeping(tables: RegExp, read: () => readonly Utxo[]): readonly Utxo[] {
    const [revision, kept] = [this.#database.revisionOf?.(tables), this.#kept.get(tables)];
    if (kept !== undefined && kept.revision === revision) return kept.utxos;
    const skipped = new Set<string>();
    const utxos = addingSkipped(this.#database, skipped, read);
    // Each reader must learn of a damaged row.
    if (revision !== undefined && skipped.size === 0) this.#kept.set(tables, { revision, utxos });
    return utxos;
  }

  #readOutputs(): Utxo[] {
    const sql = `SELECT ${UTXO_COLUMNS} FROM wallet_coins ORDER BY block_height IS NULL, block_height, txid, output_index`;
    return outputRows<UtxoRow>().all(this.#database, this.#database.all(sql)).map(toUtxo);
  }

  /** Marks the UTXOs that are reserved or frozen. */
  #withHolds(utxos: readonly Utxo[]): Utxo[] {
    const keyOf = ({ txid, output_index: outputIndex }: OutputKey): string => outpointText({ txid, outputIndex });
    const reserved = this.#database.all<OutputKey & { reference: string }>(
      `SELECT o.txid, o.output_index, r.reference FROM wallet_reservations r
       CROSS JOIN wallet_outputs o ON o.txid = r.txid AND o.output_index = r.output_index`,
    );
    const frozen = frozenRows.all(this.#database, this.#database.all('SELECT * FROM wallet_frozen'));
    const txids = new Set([...reserved, ...frozen].map(({ txid }) => txid));
    const [references, frozenKeys] = [
      new Map(reserved.map((row) => [keyOf(row), row.reference])),
      new Set(frozen.map(keyOf)),
    ];
    return utxos.map((utxo) => {
      if (!txids.has(utxo.txid)) return utxo;
      const key = outpointText(utxo);
      return { ...(frozenKeys.has(key) && { isFrozen: true }), ...utxo, reference: references.get(key) };
    });
  }

  /** Inserts or updates a transaction. If it was marked as replaced or double-spent, clears that mark. */
  putTransaction(transaction: StoredTransaction): void {
    const { txid, blockHeight, isCoinbase, feeSat, raw } = transaction;
    this.#database.run(
      `INSERT INTO wallet_transactions (txid, block_height, is_coinbase, fee_sat, raw, arrival)
       VALUES (?, ?, ?, ?, ?, ${NEXT_ARRIVAL})
       ON CONFLICT (txid) DO UPDATE SET block_height = excluded.block_height, conflict_height = NULL,
         fee_sat = COALESCE(excluded.fee_sat, fee_sat), raw = COALESCE(excluded.raw, raw)`,
      txid,
      blockHeight,
      isCoinbase,
      feeSat,
      raw,
    );
    for (const input of transaction.inputs) {
      this.#database.run(
        'INSERT OR IGNORE INTO wallet_inputs (txid, spent_txid, spent_index) VALUES (?, ?, ?)',
        txid,
        input.txid,
        input.outputIndex,
      );
    }
    for (const output of transaction.outputs) {
      this.#database.run(
        `INSERT OR IGNORE INTO wallet_outputs (txid, output_index, amount_sat, chain, address_index)
         VALUES (?, ?, ?, ?, ?)`,
        txid,
        output.outputIndex,
        output.amountSat,
        chainColumn(output),
        output.index,
      );
    }
  }

  /**
   * Marks a stored unconfirmed transaction as the most recent arrival, so that it wins over conflicting unconfirmed
   * transactions. Called when we broadcast the transaction again.
   */
  setArrived(txid: DisplayTxid): void {
    this.#database.run(
      `UPDATE wallet_transactions SET arrival = ${NEXT_ARRIVAL} WHERE txid = ? AND block_height IS NULL`,
      txid,
    );
  }

  /**
   * Permanently marks a transaction as one that this node intended to broadcast. Transactions that we first saw in a
   * block do not get this mark.
   */
  setRecorded(txid: DisplayTxid): void {
    this.#database.run('INSERT OR IGNORE INTO wallet_recorded (txid) VALUES (?)', txid);
  }

  /**
   * Returns the transaction's confirmation height, and whether it was replaced or double-spent (`conflicted`). Returns
   * undefined for an unknown transaction.
   */
  transaction(
    txid: DisplayTxid,
  ): { readonly blockHeight: number | undefined; readonly conflicted: boolean } | undefined {
    const row = this.#database.get<{ block_height: number | null; conflict_height: number | null }>(
      'SELECT block_height, conflict_height FROM wallet_transactions WHERE txid = ?',
      txid,
    );
    return row === undefined
      ? undefined
      : { blockHeight: row.block_height ?? undefined, conflicted: row.conflict_height !== null };
  }

  /** If a confirmed transaction has double-spent `txid`, returns the block height of the double spend. */
  conflictHeight(txid: DisplayTxid): number | undefined {
    return this.#database.get<{ conflict_height: number }>(
      'SELECT conflict_height FROM wallet_transactions WHERE txid = ? AND conflict_height > 0',
      txid,
    )?.conflict_height;
  }

  /**
   * Returns true if the wallet has any unconfirmed transaction, even if that transaction was replaced or double-spent.
   */
  hasUnconfirmed(): boolean {
    return this.#database.get('SELECT 1 FROM wallet_transactions WHERE block_height IS NULL LIMIT 1') !== undefined;
  }

  /** Returns true if a payment from a third party has lost its confirmation in a reorg, and is still unconfirmed. */
  hasForeignUnconfirmed(): boolean {
    const sql = `SELECT 1 FROM wallet_transactions WHERE block_height IS NULL AND conflict_height IS NULL
                 AND fee_sat IS NULL AND txid NOT IN (SELECT txid FROM wallet_recorded) LIMIT 1`;
    return this.#database.get(sql) !== undefined;
  }

  /** Returns the txids of the unconfirmed transactions that spend the output. */
  unconfirmedSpenders({ txid, outputIndex }: Outpoint): string[] {
    return this.#txids(
      `SELECT i.txid FROM wallet_inputs i JOIN wallet_transactions t ON t.txid = i.txid
       WHERE i.spent_txid = ? AND i.spent_index = ? AND t.block_height IS NULL`,
      txid,
      outputIndex,
    );
  }

  /** Returns the txids of all descendants of the transaction. */
  descendants(txid: DisplayTxid): string[] {
    return this.#txids(
      `WITH RECURSIVE later(txid) AS (
         SELECT txid FROM wallet_inputs WHERE spent_txid = ?
         UNION SELECT i.txid FROM wallet_inputs i JOIN later ON i.spent_txid = later.txid
       ) SELECT txid FROM later`,
      txid,
    );
  }

  /**
   * Returns the number of unconfirmed ancestors of `txid`, plus one for the transaction itself. `isOwn` is true if all
   * of these transactions spend only wallet UTXOs.
   */
  unconfirmedAncestry(txid: DisplayTxid): { readonly count: number; readonly isOwn: boolean } {
    const row = this.#database.get<{ count: number; foreign_count: number }>(
      `WITH RECURSIVE earlier(txid) AS (
         SELECT ?
         UNION SELECT i.spent_txid FROM earlier JOIN wallet_inputs i ON i.txid = earlier.txid
           JOIN wallet_transactions p ON p.txid = i.spent_txid AND p.block_height IS NULL
       )
       SELECT COUNT(*) AS count, COUNT(*) - COUNT(t.fee_sat) AS foreign_count
       FROM earlier JOIN wallet_transactions t ON t.txid = earlier.txid`,
      txid,
    );
    return { count: row?.count ?? 0, isOwn: row?.foreign_count === 0 };
  }

  /**
   * Records that the unconfirmed transaction `txid` was double-spent in the block at `height`. Does nothing if a
   * confirmed double spend is already recorded for `txid`.
   */
  setConflict(txid: DisplayTxid, height: number): void {
    this.#database.run(
      `UPDATE wallet_transactions SET conflict_height = ?
       WHERE txid = ? AND block_height IS NULL AND (conflict_height IS NULL OR conflict_height = ${DISPLACED})`,
      height,
      txid,
    );
  }

  /** Marks an unconfirmed transaction as replaced by another unconfirmed transaction. */
  displace(txid: DisplayTxid): void {
    this.#database.run(
      `UPDATE wallet_transactions SET conflict_height = ${DISPLACED}
       WHERE txid = ? AND block_height IS NULL AND conflict_height IS NULL`,
      txid,
    );
  }

  /** Undoes `displace` for all transactions, so that none remains marked as replaced by an unconfirmed transaction. */
  replaceDisplaced(): void {
    this.#database.run(`UPDATE wallet_transactions SET conflict_height = NULL WHERE conflict_height = ${DISPLACED}`);
  }

  /**
   * Returns each pair of unconfirmed transactions that spend the same output. Ignores transactions already marked as
   * conflicted. In each pair, `standing` is the txid of the newer transaction, and `rival` is the txid of the older
   * transaction. The pairs are sorted by `standing`, newest first.
   */
  conflicts(): { readonly standing: string; readonly rival: string }[] {
    return this.#database.all(
      `SELECT DISTINCT a.txid AS standing, b.txid AS rival
       FROM wallet_transactions a
       JOIN wallet_inputs ai ON ai.txid = a.txid
       JOIN wallet_inputs bi ON bi.spent_txid = ai.spent_txid AND bi.spent_index = ai.spent_index AND bi.txid <> a.txid
       JOIN wallet_transactions b ON b.txid = bi.txid
       WHERE a.block_height IS NULL AND a.conflict_height IS NULL
         AND b.block_height IS NULL AND b.conflict_height IS NULL
         AND (a.arrival, a.rowid) > (b.arrival, b.rowid)
       ORDER BY a.arrival DESC, a.rowid DESC`,
    );
  }

  /**
   * Undoes the block at `height`, making its transactions unconfirmed again. The caller must delete the block's
   * coinbase transaction.
   */
  disconnect(height: number): void {
    this.#database.run(
      `UPDATE wallet_transactions SET block_height = NULL, arrival = ${NEXT_ARRIVAL} WHERE block_height = ?`,
      height,
    );
    this.#database.run('UPDATE wallet_transactions SET conflict_height = NULL WHERE conflict_height = ?', height);
    this.#database.run('DELETE FROM wallet_block_times WHERE height = ?', height);
  }

  coinbasesAt(height: number): string[] {
    return this.#txids('SELECT txid FROM wallet_transactions WHERE block_height = ? AND is_coinbase = 1', height);
  }

  deleteTransaction(txid: DisplayTxid): void {
    this.#database.run('DELETE FROM wallet_transactions WHERE txid = ?', txid);
  }

  /**
   * Returns the raw bytes of the unconfirmed transactions, parents before children. Skips a transaction if it was
   * replaced or double-spent, or if its bytes are not stored.
   */
  unconfirmedOwn(): Transaction[] {
    const sql = `SELECT txid, raw FROM wallet_transactions
      WHERE block_height IS NULL AND conflict_height IS NULL AND raw IS NOT NULL ORDER BY rowid`;
    return rawRows.all(this.#database, this.#database.all(sql)).filter((transaction) => transaction !== null);
  }

  /** Returns the transactions newest first, starting with the unconfirmed ones. */
  history(limit: number, filter?: HistoryFilter): HistoryEntry[] {
    // `g` follows all hex digits.
    const [condition, ...parameters] =
      typeof filter === 'object'
        ? ['txid >= ? AND txid < ?', filter.txidPrefix, `${filter.txidPrefix}g`]
        : [filter === 'unconfirmed' ? 'block_height IS NULL' : 'TRUE'];
    return this.#database
      .all<{
        txid: DisplayTxid;
        block_height: number | null;
        conflict_height: number | null;
        fee_sat: Sat | null;
        received_sat: Sat;
        spent_sat: Sat;
      }>(
        `SELECT txid, block_height, conflict_height, fee_sat,
           (SELECT COALESCE(SUM(amount_sat), 0) FROM wallet_outputs o WHERE o.txid = t.txid) AS received_sat,
           (SELECT COALESCE(SUM(o.amount_sat), 0) FROM wallet_inputs i
              JOIN wallet_outputs o ON o.txid = i.spent_txid AND o.output_index = i.spent_index
              WHERE i.txid = t.txid) AS spent_sat
         FROM wallet_transactions t WHERE ${condition}
         ORDER BY block_height IS NOT NULL, block_height DESC, rowid DESC LIMIT ?`,
        ...parameters,
        limit,
      )
      .map((row) => ({
        txid: row.txid,
        blockHeight: row.block_height ?? undefined,
        netSat: row.received_sat - row.spent_sat,
        feeSat: row.fee_sat ?? undefined,
        conflicted: row.conflict_height !== null,
      }));
  }

  #txids(sql: string, ...parameters: readonly (string | number)[]): string[] {
    return this.#database.all<{ txid: DisplayTxid }>(sql, ...parameters).map(({ txid }) => txid);
  }
}

function toUtxo(row: UtxoRow): Utxo {
  return {
    txid: row.txid,
    outputIndex: row.output_index,
    amountSat: row.amount_sat,
    ...pathOfRow(row),
    blockHeight: row.block_height ?? undefined,
    isCoinbase: row.is_coinbase === 1,
    reference: undefined,
  };
}
