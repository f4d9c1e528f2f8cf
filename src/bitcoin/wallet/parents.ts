import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Txid } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import type { Chain } from '../chain/chain.ts';
import { WalletError } from './errors.ts';
import { parentRows } from './wallet-rows.ts';

/**
 * The size limit for `prevtx`. It leaves room for the other fields of `tx_add_input` within the maximum message size
 * (BOLT 1, "Lightning Message Format").
 */
const MAX_BYTES = 65_000;

/**
 * Stores the transactions that created the wallet's UTXOs. When we add a UTXO to an interactive transaction, we must
 * send its parent transaction to the peer as `prevtx` (BOLT 2, "The tx_add_input Message").
 */
export class Parents {
  readonly #database: Database;

  /** The database must already contain the wallet's tables, which `WalletStore` creates. */
  constructor(database: Database) {
    this.#database = database;
  }

  /** Stores a transaction in which a third party pays the wallet. `WalletStore` already keeps our own transactions. */
  keep(transaction: Transaction): void {
    const raw = withoutWitnesses(transaction);
    if (raw.length > MAX_BYTES) return;
    this.#database.run('INSERT OR IGNORE INTO wallet_parents (txid, raw) VALUES (?, ?)', transaction.getId(), raw);
  }

  /** Returns what is stored of a transaction in the history. A third party's transaction lacks its witnesses. */
  stored(txid: DisplayTxid): { transaction: Transaction | undefined; blockHeight: number | undefined } {
    const row = this.#database.get<{ raw: Uint8Array | null; block_height: number | null }>(
      `SELECT COALESCE(p.raw, t.raw) AS raw, t.block_height
       FROM wallet_transactions t LEFT JOIN wallet_parents p ON p.txid = t.txid WHERE t.txid = ?`,
      txid,
    );
    const transaction = row?.raw ? parentRows.ifSound(this.#database, { txid, raw: row.raw }) : undefined;
    return { transaction, blockHeight: row?.block_height ?? undefined };
  }

  /**
   * Returns the transaction that created a wallet UTXO. If we have not stored the transaction, fetches its block from
   * the chain backend. Rejects with a `WalletError` (`transaction_too_large` or `unknown_transaction`), or with the
   * backend's error.
   */
  async find(hash: Txid, chain: Pick<Chain, 'blockAt' | 'follow'>): Promise<Uint8Array> {
    const txid = displayTxid(hash);
    const { transaction: kept, blockHeight } = this.stored(txid);
    const transaction = kept ?? (blockHeight ? await fromBlock(txid, blockHeight, chain) : undefined);
    if (transaction === undefined)
      throw new WalletError('unknown_transaction', `the transaction ${txid} is no longer confirmed`, { txid });
    const raw = withoutWitnesses(transaction);
    if (raw.length <= MAX_BYTES) return raw;
    const advice = 'send its UTXO to an address of this wallet first';
    throw new WalletError(
      'transaction_too_large',
      `the transaction ${txid} is too large to send to the peer in tx_add_input: ${advice}`,
    );
  }
}

async function fromBlock(
  txid: DisplayTxid,
  height: number,
  chain: Pick<Chain, 'blockAt' | 'follow'>,
): Promise<Transaction | undefined> {
  const below = await chain.blockAt(height - 1);
  return new Promise((resolve, reject) => {
    const stop = chain.follow(
      below,
      async (event) => {
        stop();
        const transactions = event.type === 'blockConnected' ? event.block.transactions : [];
        resolve(transactions.find((each) => each.getId() === txid));
      },
      reject,
    );
  });
}

function withoutWitnesses(transaction: Transaction): Uint8Array {
  const bare = transaction.clone();
  bare.stripWitnesses();
  return bare.toBuffer();
}
