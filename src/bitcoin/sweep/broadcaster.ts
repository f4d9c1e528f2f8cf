import type { Transaction } from 'bitcoinjs-lib';
import type { Logger } from '../../common/logging.ts';
import type { Chain, LightBackend } from '../chain/chain.ts';
import {
  BroadcastRejectedError,
  ChainUnavailableError,
  isOutbid,
  paysTooLittle,
  WithheldError,
} from '../chain/errors.ts';

/** Describes why the chain backend last rejected a transaction. */
export interface Rejection {
  /**
   * The cause of the rejection:
   * - `fee`: the fee is too low to enter the mempool, or to replace a conflicting transaction.
   * - `other`: any other reason, such as a spent or unknown input, or a conflicting transaction that cannot be
   *   replaced. The problem may go away with the next block.
   * - `unrelayed`: in light mode, the transaction has not propagated to other Bitcoin peers. The cause may be any of
   *   the above, or misbehaving peers.
   */
  readonly kind: 'fee' | 'other' | 'unrelayed';
  /** True if the fee is too low to replace a conflicting mempool transaction, which may be ours or somebody else's. */
  readonly isOutbid: boolean;
  /**
   * True if the rejected CPFP transaction conflicts with a mempool transaction that spends the same wallet UTXO.
   * Raising the fee cannot help, because a replacement may not add a new unconfirmed input (BIP 125, rule 2).
   */
  readonly hasUtxoConflict?: boolean;
  /** The reason for the rejection. If bitcoind gave a reason, we use bitcoind's text. */
  readonly reason: string;
  /** The height at which the transaction was first rejected. */
  readonly sinceHeight: number;
}

/**
 * bitcoind's rejection reason when an RBF replacement adds a new unconfirmed input (BIP 125, rule 2). A cluster mempool
 * lacks this rule, so there we outbid the conflicting transaction like any other.
 */
const NEW_INPUT_REASON = 'replacement-adds-unconfirmed';

/** A transaction to broadcast. */
export interface Offer {
  /**
   * Identifies the purpose of the transaction, and stays the same across RBF attempts. Rejections are stored under this
   * name, so each attempt inherits the rejection of the previous one.
   */
  readonly name: string;
  readonly transaction: Transaction;
  /** The transaction's feerate. For a CPFP transaction, this is the package feerate. */
  readonly feeratePerKw?: number;
}

export type BroadcastChain = Pick<Chain, 'broadcast' | 'submitPackage' | 'floorFeeratePerKw' | 'light'>;

export class Broadcaster {
  readonly #chain: BroadcastChain;
  readonly #logger: Logger;
  readonly #rejections = new Map<string, Rejection>();
  /**
   * The transactions that we have broadcast in light mode and are still checking for propagation, keyed by
   * `Offer.name`.
   */
  readonly #asked = new Map<string, { readonly txid: string; readonly height: number }>();

  constructor(chain: BroadcastChain, logger: Logger) {
    this.#chain = chain;
    this.#logger = logger;
  }

  /**
   * Returns why the transaction identified by `name` was rejected at its latest broadcast, or undefined if it was not
   * rejected.
   */
  rejectionOf(name: string): Rejection | undefined {
    return this.#rejections.get(name);
  }

  /** Forgets the rejections of transactions that are no longer being broadcast. */
  keepOnly(isOffered: (name: string) => boolean): void {
    for (const name of this.#rejections.keys()) if (!isOffered(name)) this.#rejections.delete(name);
    for (const name of this.#asked.keys()) if (!isOffered(name)) this.#asked.delete(name);
  }

  /**
   * Broadcasts a single transaction, or a package of a commitment and its CPFP transaction, and records any rejection.
   * Returns false if the chain backend is unavailable. Never throws.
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
      // Report the backend as available after a `WithheldError`, which means only that our own node refused to
      // broadcast one particular commitment. Returning false would delay the claims of other channels, and those claims
      // have deadlines.
      if (error instanceof ChainUnavailableError) return error instanceof WithheldError;
      this.#reject(offers, error, height);
      return true;
    }
  }

  /**
   * Returns true if the light client is still announcing the last transaction in `offers` to its Bitcoin peers. In that
   * case we skip the rebroadcast, because rebroadcasting would restart the check of whether the transaction has
   * propagated. Near a deadline we retry a claim very often, so constant restarts would keep the check from ever
   * finishing.
   */
  #isUnderWay(offers: readonly Offer[], height: number): boolean {
    const last = offers.at(-1);
    const asked = last && this.#asked.get(last.name);
    return asked?.height === height && asked.txid === last?.transaction.getId();
  }

  /**
   * Infers whether a broadcast in light mode was rejected, since Bitcoin peers do not report rejections. If the feerate
   * is below the mempool minimum, we record a rejection immediately. Otherwise we wait to see whether the transaction
   * propagates to other peers.
   */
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
    const cpfp = offers.at(-1);
    const txid = error instanceof BroadcastRejectedError ? error.txid : undefined;
    const refused = offers.find(({ transaction }) => transaction.getId() === txid) ?? cpfp;
    // If a transaction failed to replace a conflicting one, we blame the fee only if the rejected transaction is our
    // CPFP transaction. If instead our commitment failed to replace the peer's commitment, a higher CPFP fee would not
    // help.
    const isRival = refused === cpfp && isOutbid(reason);
    const kind = isRival || paysTooLittle(reason) ? 'fee' : 'other';
    const name = (kind === 'fee' ? cpfp : refused)?.name ?? '';
    // If the commitment was rejected this time, forget any earlier rejection of its CPFP transaction. That stale
    // rejection would make us keep raising the fee.
    if (cpfp !== undefined && cpfp.name !== name) this.#rejections.delete(cpfp.name);
    const hasUtxoConflict = reason.includes(NEW_INPUT_REASON);
    this.#note(name, txid, { kind, isOutbid: isRival, hasUtxoConflict, reason }, height);
  }

  #note(name: string, txid: string | undefined, rejection: Omit<Rejection, 'sinceHeight'>, height: number): void {
    const { kind, reason } = rejection;
    const before = this.#rejections.get(name);
    this.#rejections.set(name, { ...rejection, sinceHeight: before?.sinceHeight ?? height });
    if (reason === before?.reason) return;
    this.#logger.warn(
      { txid, reason },
      kind === 'unrelayed' ? 'a transaction is not relayed' : 'the chain backend rejected a transaction',
    );
  }
}
