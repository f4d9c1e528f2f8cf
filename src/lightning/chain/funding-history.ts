import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Funding } from '../../../machines/channel/data.ts';
import { peerKeyIn } from '../../../machines/channel/resolution/found-splices.ts';
import { isP2wsh } from '../../../machines/commitment/scripts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Block, BlockRef, ChainEvent } from '../../bitcoin/chain/chain.ts';

/** Selected transactions of a block, keyed by their index in the block. */
export interface Excerpt {
  readonly height: number;
  readonly transactions: ReadonlyMap<number, Transaction>;
}

/**
 * Scans old blocks for the history of the given funding outputs. It collects:
 * 1. the funding transactions
 * 2. the transactions that spend a funding output
 * 3. the children of those spending transactions
 *
 * If a child's witness contains one of our funding keys, its parent was a splice, so we treat the child as another
 * spend of a funding output. Deeper descendants do not matter, because a restored channel has no HTLCs.
 */
export class FundingHistory {
  readonly #fundingTxids: Set<string>;
  readonly #fundingOutputs: Set<string>;
  readonly #sought: ReadonlySet<string>;
  readonly #fundingKeys: readonly Uint8Array[];
  /** The txids of the transactions that spend a funding output, splices included. */
  readonly #fundingSpends = new Set<string>();
  readonly #scripts: Uint8Array[];
  #excerpts: Excerpt[] = [];
  #tip: BlockRef;

  /**
   * `scripts` lists the funding scripts and our `to_remote` scripts. `fundingKeys` lists our funding key for each
   * Lightning channel. If an output pays to one of the scripts in `sought`, we treat it as an additional funding
   * output.
   */
  constructor(
    fundingOutputs: readonly Funding[],
    scripts: readonly Uint8Array[],
    fundingKeys: readonly Uint8Array[],
    sought: readonly Uint8Array[],
    from: BlockRef,
  ) {
    this.#sought = new Set(sought.map(hexOf));
    this.#fundingKeys = fundingKeys;
    this.#scripts = [...scripts];
    this.#fundingTxids = new Set(fundingOutputs.map(({ txid }) => hexOf(txid)));
    this.#fundingOutputs = new Set(fundingOutputs.map(({ txid, outputIndex }) => `${hexOf(txid)}:${outputIndex}`));
    this.#tip = from;
  }

  /** The last block that was read. */
  get tip(): BlockRef {
    return this.#tip;
  }

  /** Returns the output scripts that the scan is currently watching (see `Chain.follow`). */
  get watchedScripts(): readonly Uint8Array[] {
    return [...this.#scripts];
  }

  /**
   * Returns an excerpt of each block that has relevant transactions, oldest first. The tip is always included, even
   * without such transactions, because confirmations are counted up to the tip.
   */
  get excerpts(): readonly Excerpt[] {
    const { height } = this.#tip;
    const hasTip = this.#excerpts.at(-1)?.height === height;
    return hasTip ? this.#excerpts : [...this.#excerpts, { height, transactions: new Map() }];
  }

  /** Returns true if the funding transaction, or any transaction that pays to the script `sought`, is confirmed. */
  isConfirmed({ txid }: Funding, sought?: Uint8Array): boolean {
    const isFunding = (transaction: Transaction): boolean =>
      equals(transaction.getHash(), txid) || transaction.outs.some(({ script }) => sought && equals(script, sought));
    return this.#excerpts.some(({ transactions }) => [...transactions.values()].some(isFunding));
  }

  take(event: ChainEvent): void {
    if (event.type === 'blockConnected') return this.#read(event.block);
    this.#tip = event.below;
    this.#excerpts = this.#excerpts.filter(({ height }) => height <= event.below.height);
  }

  #read({ height, hash, transactions: all }: Block): void {
    const transactions = new Map<number, Transaction>();
    for (const [place, transaction] of all.entries()) {
      const txid = hexOf(transaction.getHash());
      const spent = transaction.ins.map((input) => ({ txid: hexOf(input.hash), input }));
      if (spent.some((each) => this.#spendsFunding(each.txid, each.input))) {
        this.#fundingSpends.add(txid);
        // Watch only the P2WSH outputs. Apart from `to_remote`, which is watched already, channels claim no other type
        // of output. Another output could pay to a heavily used address, and its script would then match the filter of
        // every block.
        this.#scripts.push(...transaction.outs.map(({ script }) => Uint8Array.from(script)).filter(isP2wsh));
      }
      for (const [outputIndex, { script }] of this.#sought.size === 0 ? [] : transaction.outs.entries()) {
        if (!this.#sought.has(hexOf(script))) continue;
        this.#fundingTxids.add(txid);
        this.#fundingOutputs.add(`${txid}:${outputIndex}`);
      }
      if (
        this.#fundingTxids.has(txid) ||
        [txid, ...spent.map((each) => each.txid)].some((id) => this.#fundingSpends.has(id))
      )
        transactions.set(place, transaction);
    }
    if (transactions.size > 0) this.#excerpts.push({ height, transactions });
    this.#tip = { height, hash };
  }

  #spendsFunding(txid: string, { index, witness }: Transaction['ins'][number]): boolean {
    if (this.#fundingOutputs.has(`${txid}:${index}`)) return true;
    return this.#fundingSpends.has(txid) && this.#fundingKeys.some((key) => peerKeyIn(witness, key) !== undefined);
  }
}
