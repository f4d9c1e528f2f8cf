import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Database, SqlParameter } from '../../common/storage/database.ts';
import { plainRows, RowReader } from '../../common/storage/row-reader.ts';
import type { Outpoint } from './records.ts';

/** One transaction in the wallet's history. */
export interface Movement {
  readonly txid: DisplayTxid;
  /** Undefined while the transaction is unconfirmed. */
  readonly blockHeight: number | undefined;
  /** The time in the block's header; undefined if it is not known yet. */
  readonly blockTimeMs: number | undefined;
  /** The total of the transaction's outputs to the wallet, including change. */
  readonly receivedSat: Sat;
  /** The total of the wallet UTXOs that the transaction spends. */
  readonly spentSat: Sat;
  /** The fee. It is known only if all inputs belong to the wallet. */
  readonly feeSat: Sat | undefined;
  /** The label that the node's owner gave to the transaction. */
  readonly label: string | undefined;
}

export interface MovementQuery {
  readonly limit: number;
  readonly offset: number;
  /** The pagination cursor. Pass the `next` field from the previous page of results. */
  readonly cursor?: string | undefined;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** Restricts the result to these transactions. */
  readonly txids?: readonly DisplayTxid[] | undefined;
}

export interface HeightQuery {
  readonly minHeight: number;
  readonly maxHeight: number;
  readonly isNewestFirst: boolean;
  readonly offset: number;
  readonly limit: number;
}

export interface MovementPage {
  readonly total: number;
  readonly movements: readonly Movement[];
  readonly next: string | undefined;
}

interface MovementRow {
  readonly txid: DisplayTxid;
  readonly position: number;
  readonly block_height: number | null;
  readonly unix_time: number | null;
  readonly received_sat: Sat;
  readonly spent_sat: Sat;
  readonly fee_sat: Sat | null;
  readonly label: string | null;
}

/**
 * The sort key of the history, which treats unconfirmed transactions as newer than any block. It must match the
 * expression in the `wallet_history` index.
 */
const HEIGHT = 'COALESCE(t.block_height, 2147483647)';
const BETWEEN = `FROM wallet_transactions t WHERE t.conflict_height IS NULL AND ${HEIGHT} BETWEEN ? AND ?`;

const bounded = (value: number): number => Math.min(value, 2_147_483_647);

/**
 * The wallet's history, newest first, without replaced or double-spent transactions. The total received minus the total
 * spent equals the wallet's balance.
 */
export class WalletHistory {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  page({ limit, offset, cursor, sinceMs, untilMs, txids }: MovementQuery): MovementPage {
    const conditions = ['t.conflict_height IS NULL'];
    const parameters: SqlParameter[] = [];
    const add = (condition: string, ...values: readonly SqlParameter[]): void => {
      conditions.push(condition);
      parameters.push(...values);
    };
    // An unconfirmed transaction has no block time. It matches any `sinceMs` filter, and never an `untilMs` filter.
    if (sinceMs !== undefined) add('(t.block_height IS NULL OR b.unix_time >= ?)', Math.ceil(sinceMs / 1_000));
    if (untilMs !== undefined) add('b.unix_time <= ?', Math.floor(untilMs / 1_000));
    if (txids !== undefined) add('t.txid IN (SELECT value FROM json_each(?))', JSON.stringify(txids));
    const from = 'FROM wallet_transactions t LEFT JOIN wallet_block_times b ON b.height = t.block_height WHERE';
    const count = (): number => {
      const sql = `SELECT COUNT(*) AS total ${from} ${conditions.join(' AND ')}`;
      return this.#database.get<{ total: number }>(sql, ...parameters)?.total ?? 0;
    };
    const [height, position, total = count()] = cursor?.split('.').map(Number) ?? [];
    if (height !== undefined) add(`(${HEIGHT}, t.rowid) < (?, ?)`, height, position);
    const rows = this.#database.all<MovementRow>(
      `SELECT t.txid, t.rowid AS position, t.block_height, b.unix_time, t.fee_sat,
         (SELECT label FROM wallet_labels l WHERE l.txid = t.txid) AS label,
         (SELECT COALESCE(SUM(amount_sat), 0) FROM wallet_outputs o WHERE o.txid = t.txid) AS received_sat,
         (SELECT COALESCE(SUM(o.amount_sat), 0) FROM wallet_inputs i
            JOIN wallet_outputs o ON o.txid = i.spent_txid AND o.output_index = i.spent_index
            WHERE i.txid = t.txid) AS spent_sat
       ${from} ${conditions.join(' AND ')} ORDER BY ${HEIGHT} DESC, t.rowid DESC LIMIT ? OFFSET ?`,
      ...parameters,
      limit + 1,
      offset,
    );
    const last = rows.length > limit ? rows[limit - 1] : undefined;
    return {
      total,
      movements: movementRows.all(this.#database, rows.slice(0, limit)),
      next: last && `${last.block_height ?? 2_147_483_647}.${last.position}.${total}`,
    };
  }

  /** Returns a part of the txids in a range of heights. `Infinity` is the height of the unconfirmed transactions. */
  txidsBetween({ minHeight, maxHeight, isNewestFirst, offset, limit }: HeightQuery): DisplayTxid[] {
    const order = isNewestFirst ? 'DESC' : 'ASC';
    const sql = `SELECT txid ${BETWEEN} ORDER BY ${HEIGHT} ${order}, t.rowid ${order} LIMIT ? OFFSET ?`;
    const parameters = [...[minHeight, maxHeight, limit].map(bounded), offset];
    return this.#database.all<{ txid: DisplayTxid }>(sql, ...parameters).map(({ txid }) => txid);
  }

  countBetween({ minHeight, maxHeight }: HeightQuery): number {
    const sql = `SELECT COUNT(*) AS total ${BETWEEN}`;
    return this.#database.get<{ total: number }>(sql, bounded(minHeight), bounded(maxHeight))?.total ?? 0;
  }

  /**
   * Returns `node` if the node recorded the transaction before broadcasting it, and `block` if the wallet first saw it
   * in a block. Returns undefined if the transaction involves neither the wallet nor cold storage.
   */
  sourceOf(txid: DisplayTxid): 'node' | 'block' | undefined {
    if (this.#database.get('SELECT 1 FROM wallet_recorded WHERE txid = ?', txid) !== undefined) return 'node';
    const sql =
      'SELECT 1 FROM wallet_transactions WHERE txid = ? UNION SELECT 1 FROM wallet_cold_outputs WHERE txid = ?';
    return this.#database.get(sql, txid, txid) && 'block';
  }

  /**
   * Returns the amount that each confirmed transaction paid to cold storage. This includes transactions that neither
   * spend from nor pay to the node's own wallet.
   */
  paidToCold(): Map<DisplayTxid, Sat> {
    const sql = 'SELECT txid, SUM(amount_sat) AS paid_sat FROM wallet_cold_outputs GROUP BY txid';
    const rows = this.#database.all<{ txid: DisplayTxid; paid_sat: Sat }>(sql);
    return new Map(coldRows.all(this.#database, rows).map((row) => [row.txid, row.paid_sat]));
  }

  /**
   * Returns the txid of the wallet transaction that spends this outpoint. If there are several, prefers a confirmed
   * transaction. The outpoint itself need not belong to the wallet.
   */
  spenderOf({ txid, outputIndex }: Outpoint): DisplayTxid | undefined {
    const sql = `SELECT txid FROM wallet_inputs JOIN wallet_transactions t USING (txid)
      WHERE spent_txid = ? AND spent_index = ? AND conflict_height IS NULL ORDER BY ${HEIGHT}, t.rowid DESC`;
    return this.#database.get<{ txid: DisplayTxid }>(sql, txid, outputIndex)?.txid;
  }

  /** Returns the inputs of a transaction that spend the wallet's outputs, each as `<txid>:<output index>`. */
  ownInputsOf(txid: DisplayTxid): Set<string> {
    const sql = `SELECT spent_txid || ':' || spent_index AS outpoint FROM wallet_inputs i
      JOIN wallet_outputs o ON o.txid = i.spent_txid AND o.output_index = i.spent_index WHERE i.txid = ?`;
    return new Set(this.#database.all<{ outpoint: string }>(sql, txid).map(({ outpoint }) => outpoint));
  }

  /** Returns the wallet's confirmed balance as of the block at `height`. */
  balanceSatAt(height: number): Sat {
    const sql = `SELECT SUM(amount_sat) AS coins_sat FROM wallet_transactions t JOIN wallet_outputs o USING (txid)
      WHERE t.block_height <= ? AND NOT EXISTS (
        SELECT 1 FROM wallet_inputs i CROSS JOIN wallet_transactions spender ON spender.txid = i.txid
        WHERE i.spent_txid = o.txid AND i.spent_index = o.output_index AND spender.block_height <= ?)`;
    return this.#database.get<{ coins_sat: Sat | null }>(sql, height, height)?.coins_sat ?? 0n;
  }

  /**
   * Sets a transaction's label, or removes the label if `label` is undefined. Returns false if the wallet does not know
   * the transaction.
   */
  setLabel(txid: DisplayTxid, label: string | undefined): boolean {
    if (this.#database.get('SELECT 1 FROM wallet_transactions WHERE txid = ?', txid) === undefined) return false;
    if (label === undefined) this.#database.run('DELETE FROM wallet_labels WHERE txid = ?', txid);
    else this.#database.run('INSERT OR REPLACE INTO wallet_labels (txid, label) VALUES (?, ?)', txid, label);
    return true;
  }

  /** Copies the label of a replaced transaction (`from`) to its replacement (`to`). */
  copyLabel(from: DisplayTxid, to: DisplayTxid): void {
    this.#database.run(
      'INSERT OR REPLACE INTO wallet_labels (txid, label) SELECT ?, label FROM wallet_labels WHERE txid = ?',
      to,
      from,
    );
  }

  /** Returns the heights of the blocks that contain wallet transactions but have no stored block time yet. */
  heightsWithoutTime(): number[] {
    return this.#database
      .all<{ height: number }>(
        `SELECT DISTINCT block_height AS height FROM wallet_transactions
         WHERE block_height BETWEEN 0 AND IFNULL((SELECT tip_height FROM wallet_state), block_height)
           AND block_height NOT IN (SELECT height FROM wallet_block_times WHERE unix_time >= 0)`,
      )
      .map(({ height }) => height);
  }

  /** Returns the hash of the last block that the wallet has seen. It is undefined in the middle of a reorg. */
  tipHash(): string | undefined {
    return this.#database.get<{ tip_hash: string | null }>('SELECT tip_hash FROM wallet_state')?.tip_hash ?? undefined;
  }

  /** Returns the time of a block, if it is stored. */
  blockTimeMs(height: number): number | undefined {
    const sql = 'SELECT unix_time FROM wallet_block_times WHERE height = ? AND unix_time >= 0';
    const row = this.#database.get<{ unix_time: number }>(sql, height);
    return row && row.unix_time * 1_000;
  }

  setBlockTime(height: number, unixSeconds: number): void {
    this.#database.run(
      'INSERT OR REPLACE INTO wallet_block_times (height, unix_time) VALUES (?, ?)',
      height,
      unixSeconds,
    );
  }
}

const toMovement = (row: MovementRow): Movement => ({
  txid: row.txid,
  blockHeight: row.block_height ?? undefined,
  blockTimeMs: row.unix_time === null ? undefined : row.unix_time * 1_000,
  receivedSat: row.received_sat,
  spentSat: row.spent_sat,
  feeSat: row.fee_sat ?? undefined,
  label: row.label ?? undefined,
});

const movementRows = new RowReader<MovementRow, Movement>({
  table: 'wallet_transactions',
  key: ['txid'],
  decode: toMovement,
});
const coldRows = plainRows<{ txid: DisplayTxid; paid_sat: Sat }>('wallet_cold_outputs', ['txid']);
