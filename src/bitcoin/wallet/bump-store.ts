import type { Transaction } from 'bitcoinjs-lib';
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import type { Replaceable } from './records.ts';
import type { CpfpTransaction } from './types.ts';
import { rawRows } from './wallet-rows.ts';

/** A transaction that spends only the wallet's own UTXOs. */
export interface OwnTransaction {
  readonly transaction: Transaction;
  readonly weight: number;
  readonly feeSat: Sat;
}

/**
 * Database access for fee bumps. It looks up unconfirmed transactions and their ancestors, and records which
 * transactions are replaceable. The fee-bumping rules are in `FeeBumper`.
 */
export class BumpStore {
  readonly #database: Database;

  /** The database must already contain the wallet's tables, which `WalletStore` creates. */
  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Returns a transaction with its weight and fee. Returns undefined if the raw transaction is not stored, or if any of
   * its inputs is not ours.
   */
  ownTransaction(txid: DisplayTxid): OwnTransaction | undefined {
    const row = this.#database.get<{ txid: DisplayTxid; raw: Uint8Array; fee_sat: Sat }>(
      'SELECT txid, raw, fee_sat FROM wallet_transactions WHERE txid = ? AND raw IS NOT NULL AND fee_sat IS NOT NULL',
      txid,
    );
    const transaction = rawRows.ifSound(this.#database, row);
    if (row === undefined || !transaction) return undefined;
    return { transaction, weight: transaction.weight(), feeSat: row.fee_sat };
  }

  /** Returns the txids of the transaction's unconfirmed ancestors. */
  unconfirmedAncestors(txid: DisplayTxid): string[] {
    return this.#txids(
      `WITH RECURSIVE earlier(txid) AS (
         SELECT i.spent_txid FROM wallet_inputs i JOIN wallet_transactions p ON p.txid = i.spent_txid
           WHERE i.txid = ? AND p.block_height IS NULL
         UNION SELECT i.spent_txid FROM earlier JOIN wallet_inputs i ON i.txid = earlier.txid
           JOIN wallet_transactions p ON p.txid = i.spent_txid AND p.block_height IS NULL
       ) SELECT txid FROM earlier`,
      txid,
    );
  }

  /** Returns the txids of the transaction's unconfirmed children. Omits children that were replaced or double-spent. */
  children(txid: DisplayTxid): string[] {
    return this.#txids(
      `SELECT DISTINCT i.txid FROM wallet_inputs i JOIN wallet_transactions t ON t.txid = i.txid
       WHERE i.spent_txid = ? AND t.block_height IS NULL AND t.conflict_height IS NULL`,
      txid,
    );
  }

  /**
   * Returns our CPFP transaction for the closing transaction `txid`, if any.
   * - If the closing transaction is confirmed, `blockHeight` is its height, and we look for a child in the same block.
   * - If `blockHeight` is undefined, we look for an unconfirmed child.
   *
   * Either search finds only children that we created before the closing transaction confirmed. The wallet spends the
   * output of an unconfirmed closing transaction only for CPFP, so any child that we find is a CPFP transaction.
   */
  cpfpTransaction(txid: DisplayTxid, blockHeight: number | undefined): CpfpTransaction | undefined {
    const [child] = this.#database.all<{ txid: DisplayTxid }>(
      `SELECT DISTINCT i.txid FROM wallet_inputs i JOIN wallet_transactions t ON t.txid = i.txid
       WHERE i.spent_txid = ? AND t.block_height IS ? AND t.conflict_height IS NULL`,
      txid,
      blockHeight ?? null,
    );
    const own = child && this.ownTransaction(child.txid);
    return child && own && { txid: child.txid, feeSat: own.feeSat, weight: own.weight };
  }

  /**
   * Returns the total fee of all confirmed and unconfirmed CPFP transactions for the parent `txid`. A child counts as a
   * CPFP transaction if it meets both conditions:
   * - The child's only output is a change output.
   * - The child's locktime shows that we created the child before the parent confirmed.
   */
  childFeeSat(txid: DisplayTxid): Sat {
    const rows = this.#database.all<{ txid: DisplayTxid; raw: Uint8Array; fee_sat: Sat; parent_height: number | null }>(
      `SELECT DISTINCT t.txid, t.raw, t.fee_sat, p.block_height AS parent_height FROM wallet_inputs i
       JOIN wallet_transactions t ON t.txid = i.txid JOIN wallet_transactions p ON p.txid = i.spent_txid
       JOIN wallet_replaceable r ON r.txid = t.txid
       WHERE i.spent_txid = ? AND t.conflict_height IS NULL AND t.raw IS NOT NULL AND r.fee_output = 0 AND r.sends_all = 0`,
      txid,
    );
    const children = rows.filter((row) => {
      const child = rawRows.ifSound(this.#database, row);
      return child?.outs.length === 1 && child.locktime < (row.parent_height ?? Infinity);
    });
    return sumOf(children.map((row) => row.fee_sat));
  }

  replaceable(txid: DisplayTxid): Replaceable | undefined {
    const row = this.#database.get<{ fee_output: number | null; sends_all: number; is_bump: number }>(
      'SELECT fee_output, sends_all, is_bump FROM wallet_replaceable WHERE txid = ?',
      txid,
    );
    return row && { feeOutput: row.fee_output ?? undefined, sendsAll: row.sends_all === 1, isBump: row.is_bump === 1 };
  }

  setReplaceable(txid: DisplayTxid, { feeOutput, sendsAll, isBump = false }: Replaceable): void {
    this.#database.run(
      'INSERT OR REPLACE INTO wallet_replaceable (txid, fee_output, sends_all, is_bump) VALUES (?, ?, ?, ?)',
      txid,
      feeOutput,
      sendsAll,
      isBump,
    );
  }

  #txids(sql: string, txid: DisplayTxid): string[] {
    return this.#database.all<{ txid: DisplayTxid }>(sql, txid).map((row) => row.txid);
  }
}
