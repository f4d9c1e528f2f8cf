import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid } from '../../../../protocols/units.ts';

/** The questions that an audit asks a chain backend. None of them needs a transaction index. */
export interface ChainLookup {
  /** `network` is a key of `CHAIN_HASHES`. */
  status(): Promise<{ readonly network: string; readonly tipHeight: number }>;
  /**
   * Returns those of the transactions that are in the best chain's block at `height`, with their witnesses. `height`
   * must not be above the tip. Rejects if the backend cannot provide the block.
   */
  block(
    height: number,
    txids: readonly DisplayTxid[],
  ): Promise<{ readonly hash: string; readonly transactions: readonly Transaction[] }>;
  /** Returns undefined if the backend has no UTXO set. A spend in the mempool counts as a spend. */
  isUnspent(txid: DisplayTxid, outputIndex: number): Promise<boolean | undefined>;
}
