import type { Transaction } from 'bitcoinjs-lib';
import type { Funding } from '../../../machines/channel/data.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Block, BlockRef, ChainEvent } from '../../bitcoin/chain/chain.ts';

/** Some transactions of a block, by their places in it. */
export interface Excerpt {
  readonly height: number;
  readonly transactions: ReadonlyMap<number, Transaction>;
}

/**
 * Collects what old blocks say about some funding outputs: the transactions that make them, those that spend them, and
 * those that spend the outputs of these. A restored channel has no HTLCs, so nothing further concerns it.
 */
export class FundingHistory {
  readonly #fundingTxids: ReadonlySet<string>;
  readonly #fundings: ReadonlySet<string>;
  /** The txids of the transactions that spend a funding output. */
  readonly #endings = new Set<string>();
  readonly #scripts: Uint8Array[];
  #excerpts: Excerpt[] = [];
  #tip: BlockRef;

  /** `scripts` are those of the funding outputs. */
  constructor(fundings: readonly Funding[], scripts: readonly Uint8Array[], from: BlockRef) {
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
      const spent = transaction.ins.map((input) => ({ txid: hexOf(input.hash), index: input.index }));
      if (spent.some((each) => this.#fundings.has(`${each.txid}:${each.index}`))) {
        this.#endings.add(txid);
        this.#scripts.push(...transaction.outs.map(({ script }) => Uint8Array.from(script)).filter(isScriptHash));
      }
      if (this.#fundingTxids.has(txid) || [txid, ...spent.map((each) => each.txid)].some((id) => this.#endings.has(id)))
        transactions.set(place, transaction);
    }
    if (transactions.size > 0) this.#excerpts.push({ height, transactions });
    this.#tip = { height, hash };
  }
}

/** Channels claim only P2WSH outputs. Any other output of a close may be an address that is paid in every block. */
const isScriptHash = (script: Uint8Array): boolean => script.length === 34 && script[0] === 0;
