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
 * Scans old blocks for the history of the given funding outputs. The scan collects:
 * 1. the funding transactions
 * 2. the transactions that spend a funding output
 * 3. the children of the transactions in (2)
 *
 * A transaction in (2) may be a splice, which creates a new funding output. We detect this when a child's witness
 * contains one of our funding keys, and we then add that child to (2). We ignore any other descendants, because a
 * channel restored from a backup has no HTLCs to resolve.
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
   * The parameters say what to look for in each block:
   * - `scripts` lists the funding scripts and our `to_remote` scripts.
   * - `fundingKeys` lists our funding key for each Lightning channel.
   * - `sought` lists the scripts of funding outputs that we have yet to find. We treat any output that pays to one of
   *   these scripts as an additional funding output.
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
   * Returns the relevant transactions grouped by block, oldest block first. The result always has an entry for the tip,
   * even if that entry is empty, because the tip's height is needed to count confirmations.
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
        // Watch only this transaction's P2WSH outputs. The only other type of output that a channel claims is
        // `to_remote`, which we already watch. We avoid watching the remaining outputs because one of them could pay to
        // a heavily used address, whose script would match the compact filter of every block.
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
