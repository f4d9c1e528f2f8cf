import type { Transaction } from 'bitcoinjs-lib';
import type { Logger } from '../../common/logging.ts';
import type { Chain } from '../chain/chain.ts';
import { BroadcastRejectedError, ChainUnavailableError, paysTooLittle } from '../chain/errors.ts';

/** The chain's latest refusal of a transaction. */
export interface Rejection {
  /**
   * `fee`: the fee is too low, for the mempool or to replace a transaction there. `other`: an input is spent or
   * unknown, a rival in the mempool cannot be replaced, and so on. The next block may change these.
   */
  readonly kind: 'fee' | 'other';
  /**
   * Whether the fee is too low to replace a transaction in the mempool that spends one of the same inputs. That may be
   * a rival's transaction or an earlier one of ours.
   */
  readonly isOutbid: boolean;
  /** The reason in bitcoind's words. */
  readonly reason: string;
  /** The height at which the transaction was first refused. */
  readonly sinceHeight: number;
}

/** bitcoind's reason if a transaction pays too little to replace another one. */
const REPLACEMENT_REASON = 'insufficient fee';

/** A transaction that is offered to the chain. */
export interface Offer {
  /** Names the purpose of the transaction. Refusals are remembered by this name, so they outlive a replacement. */
  readonly name: string;
  readonly transaction: Transaction;
}

export class Broadcaster {
  readonly #chain: Pick<Chain, 'broadcast' | 'submitPackage'>;
  readonly #logger: Logger;
  readonly #rejections = new Map<string, Rejection>();

  constructor(chain: Pick<Chain, 'broadcast' | 'submitPackage'>, logger: Logger) {
    this.#chain = chain;
    this.#logger = logger;
  }

  /** Returns why the chain refused the transaction of this name when it was last offered. */
  rejectionOf(name: string): Rejection | undefined {
    return this.#rejections.get(name);
  }

  /** Forgets the refusals of transactions that are not offered any more. */
  keepOnly(isOffered: (name: string) => boolean): void {
    for (const name of this.#rejections.keys()) if (!isOffered(name)) this.#rejections.delete(name);
  }

  /**
   * Offers a transaction, or a commitment followed by the child that pays for it. Returns false if the chain is away. A
   * refusal is remembered. Never throws.
   */
  async offer(offers: readonly Offer[], height: number): Promise<boolean> {
    const transactions = offers.map(({ transaction }) => transaction);
    try {
      const [only, ...more] = transactions;
      if (only === undefined) return true;
      await (more.length === 0 ? this.#chain.broadcast(only) : this.#chain.submitPackage(transactions));
      for (const { name } of offers) this.#rejections.delete(name);
      return true;
    } catch (error) {
      if (error instanceof ChainUnavailableError) return false;
      this.#reject(offers, error, height);
      return true;
    }
  }

  #reject(offers: readonly Offer[], error: unknown, height: number): void {
    const reason = error instanceof Error ? error.message : String(error);
    const child = offers.at(-1);
    const txid = error instanceof BroadcastRejectedError ? error.txid : undefined;
    const refused = offers.find(({ transaction }) => transaction.getId() === txid) ?? child;
    // The peer's own commitment may be in the mempool as the rival of ours. A child cannot pay for replacing it.
    const isRival = refused === child && reason.includes(REPLACEMENT_REASON);
    const kind = isRival || paysTooLittle(reason) ? 'fee' : 'other';
    const name = (kind === 'fee' ? child : refused)?.name ?? '';
    const isOutbid = kind === 'fee' && reason.includes(REPLACEMENT_REASON);
    const before = this.#rejections.get(name);
    this.#rejections.set(name, { kind, isOutbid, reason, sinceHeight: before?.sinceHeight ?? height });
    if (reason !== before?.reason) this.#logger.warn({ txid, reason }, 'the chain refused a transaction');
  }
}
