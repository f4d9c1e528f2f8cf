import type { Transaction } from 'bitcoinjs-lib';
import type { Logger } from '../../common/logging.ts';
import type { Chain, LightBackend } from '../chain/chain.ts';
import { BroadcastRejectedError, ChainUnavailableError, paysTooLittle, WithheldError } from '../chain/errors.ts';

/** The chain's latest refusal of a transaction. */
export interface Rejection {
  /**
   * `fee`: the fee is too low, for the mempool or to replace a transaction there. `other`: an input is spent or
   * unknown, a rival in the mempool cannot be replaced, and so on. The next block may change these. `unrelayed`: no
   * other peer of a light chain has the transaction. That may have any of these reasons, or the peers lie.
   */
  readonly kind: 'fee' | 'other' | 'unrelayed';
  /**
   * Whether the fee is too low to replace a transaction in the mempool that spends one of the same inputs. That may be
   * a rival's transaction or an earlier one of ours.
   */
  readonly isOutbid: boolean;
  /** Whether another transaction in the mempool spends a coin of this child, which can never replace that one. */
  readonly isCoinTaken?: boolean;
  /** The reason, in bitcoind's words if it gave one. */
  readonly reason: string;
  /** The height at which the transaction was first refused. */
  readonly sinceHeight: number;
}

/** bitcoind's reason if a transaction pays too little to replace another one. */
const REPLACEMENT_REASON = 'insufficient fee';
/** bitcoind's reason if a replacement has a new unconfirmed input (BIP 125, rule 2). */
const NEW_INPUT_REASON = 'replacement-adds-unconfirmed';

/** A transaction that is offered to the chain. */
export interface Offer {
  /** Names the purpose of the transaction. Refusals are remembered by this name, so they outlive a replacement. */
  readonly name: string;
  readonly transaction: Transaction;
  /** What the transaction pays, together with its parent if it pays for one. */
  readonly feeratePerKw?: number;
}

export type BroadcastChain = Pick<Chain, 'broadcast' | 'submitPackage' | 'floorFeeratePerKw' | 'light'>;

export class Broadcaster {
  readonly #chain: BroadcastChain;
  readonly #logger: Logger;
  readonly #rejections = new Map<string, Rejection>();
  /** What a light chain was last offered under each name, and at which height, while its fate is asked for. */
  readonly #asked = new Map<string, { readonly txid: string; readonly height: number }>();

  constructor(chain: BroadcastChain, logger: Logger) {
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
    for (const name of this.#asked.keys()) if (!isOffered(name)) this.#asked.delete(name);
  }

  /**
   * Offers a transaction, or a commitment followed by the child that pays for it. Returns false if the chain is away. A
   * refusal is remembered. Never throws.
   */
  async offer(offers: readonly Offer[], height: number): Promise<boolean> {
    const transactions = offers.map(({ transaction }) => transaction);
    try {
      const [only, ...more] = transactions;
      if (only === undefined || this.#isUnderWay(offers, height)) return true;
      await (more.length === 0 ? this.#chain.broadcast(only) : this.#chain.submitPackage(transactions));
      const { light } = this.#chain;
      if (light === undefined) for (const { name } of offers) this.#rejections.delete(name);
      else this.#judge(light, offers, await this.#chain.floorFeeratePerKw(), height);
      return true;
    } catch (error) {
      // A commitment that is withheld must not hold up the claims of other channels, which have deadlines.
      if (error instanceof ChainUnavailableError) return error instanceof WithheldError;
      this.#reject(offers, error, height);
      return true;
    }
  }

  /**
   * Whether a light chain still announces this offer to more and more peers. Another offer would make it begin anew, and
   * a claim near its deadline is offered so often that its fate would never be known.
   */
  #isUnderWay(offers: readonly Offer[], height: number): boolean {
    const last = offers.at(-1);
    const asked = last && this.#asked.get(last.name);
    return asked?.height === height && asked.txid === last?.transaction.getId();
  }

  /** Finds out what a light chain does not say: at once by the floor, and later by what other peers have. */
  #judge(light: LightBackend, offers: readonly Offer[], floorPerKw: number, height: number): void {
    for (const { name } of offers.slice(0, -1)) this.#forget(name);
    const last = offers.at(-1);
    if (last === undefined) return;
    const { name, transaction, feeratePerKw = Infinity } = last;
    const txid = transaction.getId();
    if (feeratePerKw < floorPerKw) {
      this.#asked.delete(name);
      const reason = 'it pays less than the mempools of the Bitcoin peers accept';
      return this.#note(name, txid, { kind: 'fee', isOutbid: false, reason }, height);
    }
    if (this.#rejections.get(name)?.kind !== 'unrelayed') this.#rejections.delete(name);
    const isAsked = this.#asked.get(name)?.txid === txid;
    this.#asked.set(name, { txid, height });
    if (isAsked) return;
    void light.fateOf(txid).then((fate) => {
      if (this.#asked.get(name)?.txid !== txid) return;
      if (fate === 'relayed') return this.#forget(name);
      this.#asked.delete(name);
      this.#note(name, txid, { kind: 'unrelayed', isOutbid: false, reason: 'no other Bitcoin peer has it' }, height);
    });
  }

  #forget(name: string): void {
    this.#rejections.delete(name);
    this.#asked.delete(name);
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
    // An earlier refusal of the child's fee must not go on raising that fee.
    if (child !== undefined && child.name !== name) this.#rejections.delete(child.name);
    const isOutbid = kind === 'fee' && reason.includes(REPLACEMENT_REASON);
    this.#note(name, txid, { kind, isOutbid, isCoinTaken: reason.includes(NEW_INPUT_REASON), reason }, height);
  }

  #note(name: string, txid: string | undefined, rejection: Omit<Rejection, 'sinceHeight'>, height: number): void {
    const { kind, reason } = rejection;
    const before = this.#rejections.get(name);
    this.#rejections.set(name, { ...rejection, sinceHeight: before?.sinceHeight ?? height });
    if (reason === before?.reason) return;
    this.#logger.warn(
      { txid, reason },
      kind === 'unrelayed' ? 'a transaction is not relayed' : 'the chain refused a transaction',
    );
  }
}
