import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Block, BlockRef, Chain, UnspentOutput } from '../chain/chain.ts';
import type { HeaderStore } from './header-store.ts';

/** This many blocks are requested at once, so that a slow link costs one round trip for all of them. */
const BLOCKS_AT_ONCE = 64;

type Output = Omit<UnspentOutput, 'confirmations'> & { readonly txid: DisplayTxid };

const isP2wsh = (script: Uint8Array): boolean => script.length === 34 && script[0] === 0 && script[1] === 32;

/**
 * Finds the unspent P2WSH outputs, and so the funding outputs, of a chain that is small enough to be read whole after
 * each start. A light node may pass on only the channels that it has verified, so without this a mesh of light nodes
 * would have no gossip.
 */
export class OutputIndex {
  readonly #store: HeaderStore;
  readonly #fetch: (ref: BlockRef) => Promise<Block>;
  /** By block height, transaction index and output index. */
  readonly #outputs = new Map<string, Output>();
  /** The keys of `#outputs`, by outpoint. */
  readonly #places = new Map<string, string>();
  #last: BlockRef | undefined;
  #reading: Promise<void> | undefined;

  constructor(store: HeaderStore, fetch: (ref: BlockRef) => Promise<Block>) {
    this.#store = store;
    this.#fetch = fetch;
  }

  async outputAt(height: number, transactionIndex: number, outputIndex: number): ReturnType<Chain['outputAt']> {
    const store = this.#store;
    while (store.tip.height > store.firstHeight && this.#last?.hash !== store.tip.hash)
      await (this.#reading ??= this.#readSome().finally(() => (this.#reading = undefined)));
    const output = this.#outputs.get(`${height} ${transactionIndex} ${outputIndex}`);
    return output && { ...output, confirmations: store.tip.height - height + 1 };
  }

  async #readSome(): Promise<void> {
    const store = this.#store;
    if (this.#last !== undefined && store.heightOf(this.#last.hash) === undefined) {
      // A reorg may have made spent outputs unspent again.
      this.#outputs.clear();
      this.#places.clear();
      this.#last = undefined;
    }
    const from = (this.#last?.height ?? store.firstHeight) + 1;
    const hashes = store.hashes(from, Math.min(store.tip.height, from + BLOCKS_AT_ONCE - 1));
    const blocks = await Promise.all(hashes.map((hash, index) => this.#fetch({ height: from + index, hash })));
    for (const block of blocks) this.#add(block);
  }

  #add({ height, hash, transactions }: Block): void {
    for (const [transactionIndex, transaction] of transactions.entries()) {
      // A cluster's rewards are P2WSH too, and would add an entry for every block.
      if (transaction.isCoinbase()) continue;
      for (const input of transaction.ins) {
        const outpoint = `${displayTxid(input.hash)}:${input.index}`;
        this.#outputs.delete(this.#places.get(outpoint) ?? '');
        this.#places.delete(outpoint);
      }
      const txid = transaction.getId();
      for (const [outputIndex, { script, value }] of transaction.outs.entries()) {
        if (!isP2wsh(script)) continue;
        const place = `${height} ${transactionIndex} ${outputIndex}`;
        // The script is copied, since it would keep its whole block in memory.
        this.#outputs.set(place, { txid, amountSat: value, script: Uint8Array.from(script) });
        this.#places.set(`${txid}:${outputIndex}`, place);
      }
    }
    this.#last = { height, hash };
  }
}
