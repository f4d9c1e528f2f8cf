import type { Transaction } from 'bitcoinjs-lib';
import type { Funding } from '../../../machines/channel/data.ts';
import { peerKeyIn } from '../../../machines/channel/ending/found-splices.ts';
import { isP2wsh } from '../../../machines/commitment/scripts.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Block, BlockRef, ChainEvent } from '../../bitcoin/chain/chain.ts';

/** Some transactions of a block, by their places in it. */
export interface Excerpt {
  readonly height: number;
  readonly transactions: ReadonlyMap<number, Transaction>;
}

/**
 * Collects what old blocks say about some funding outputs: the transactions that make them, those that spend them, and
 * those that spend the outputs of these. If such an output is spent with one of our funding keys, it was the funding
 * after a splice. A restored channel has no HTLCs, so nothing further concerns it.
 */
export class FundingHistory {
  readonly #fundingTxids: ReadonlySet<string>;
  readonly #fundings: ReadonlySet<string>;
  readonly #fundingKeys: readonly Uint8Array[];
  /** The txids of the transactions that spend a funding output, splices included. */
  readonly #endings = new Set<string>();
  readonly #scripts: Uint8Array[];
  #excerpts: Excerpt[] = [];
  #tip: BlockRef;

  /** `scripts` are those of the funding outputs, and `fundingKeys` are ours in the Lightning channels among them. */
  constructor(
    fundings: readonly Funding[],
    scripts: readonly Uint8Array[],
    fundingKeys: readonly Uint8Array[],
    from: BlockRef,
  ) {
    this.#fundingKeys = fundingKeys;
    this.#scripts = [...scripts];
    this.#fundingTxids = new Set(fundings.map(({ txid }) => hexOf(txid)));
    this.#fundings = new Set(fundings.map(({ txid, outputIndex }) => `${hexOf(txid)}:${outputIndex}`));
    this.#tip = from;
  }

  /** The last block that was read. */
  get tip(): BlockRef {
    return this.#tip;
  }

  /** Returns the scripts of the outputs that matter so far: see `Chain.follow`. */
  get watchedScripts(): readonly Uint8Array[] {
    return [...this.#scripts];
  }

  /** Returns the blocks that matter, in their order. The tip is always among them, since depths count from it. */
  get excerpts(): readonly Excerpt[] {
    const { height } = this.#tip;
    const hasTip = this.#excerpts.at(-1)?.height === height;
    return hasTip ? this.#excerpts : [...this.#excerpts, { height, transactions: new Map() }];
  }

  isConfirmed({ txid }: Funding): boolean {
    const wanted = hexOf(txid);
    return this.#excerpts.some(({ transactions }) =>
      [...transactions.values()].some((transaction) => hexOf(transaction.getHash()) === wanted),
    );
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
        this.#endings.add(txid);
        // Channels claim only P2WSH outputs. Any other output of a close may be an address that is paid in every block.
        this.#scripts.push(...transaction.outs.map(({ script }) => Uint8Array.from(script)).filter(isP2wsh));
      }
      if (this.#fundingTxids.has(txid) || [txid, ...spent.map((each) => each.txid)].some((id) => this.#endings.has(id)))
        transactions.set(place, transaction);
    }
    if (transactions.size > 0) this.#excerpts.push({ height, transactions });
    this.#tip = { height, hash };
  }

  #spendsFunding(txid: string, { index, witness }: Transaction['ins'][number]): boolean {
    if (this.#fundings.has(`${txid}:${index}`)) return true;
    return this.#endings.has(txid) && this.#fundingKeys.some((key) => peerKeyIn(witness, key) !== undefined);
  }
}
