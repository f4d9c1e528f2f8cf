import { Transaction } from 'bitcoinjs-lib';
import type { FundRequest } from '../../../machines/batch/batch.ts';
import { signedOpenings } from '../../../machines/channel/dual-funding/funding-views.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Block, Chain } from '../../bitcoin/chain/chain.ts';
import { BroadcastRejectedError, ChainUnavailableError, paysTooLittle } from '../../bitcoin/chain/errors.ts';
import { packageOf, packagesOf } from '../../bitcoin/chain/packages.ts';
import { WalletError, type UtxoChoice, type Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import type { Logger } from '../../common/logging.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { awaitsClosingTransaction, hasPendingDualFunding, isUnconfirmed } from '../channels/channel-tests.ts';
import { reservesUtxos, spliceReference } from '../channels/splicing/own-utxos.ts';
import { UnconfirmedWatch } from './unconfirmed.ts';
import { UnrelayedWatch } from './unrelayed.ts';

export interface FundingOptions {
  readonly wallet: Wallet;
  readonly chain: Chain;
  readonly channels: Pick<ChannelManager, 'all' | 'get' | 'where'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly logger: Logger;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
}

/**
 * The number of blocks for which we keep rebroadcasting a rejected transaction. After that, we give up until the node
 * restarts.
 *
 * The limit does not apply if the transaction is in the mempool, or if it was rejected only for its low fee. Such a
 * transaction may have to wait for more blocks than this before feerates fall.
 */
const MAX_OFFERS = 144;

/** An unconfirmed mutual close, commitment or splice. */
interface PendingBroadcast {
  readonly transaction: Transaction;
  offersLeft: number;
  /**
   * True if a fee bump could help the transaction confirm. That is the case if the mempool accepted the transaction, or
   * if a low fee was the only reason for rejecting it. A fee bump would be useless if, for example, the transaction
   * spends a funding output that an attacker made up.
   */
  isPayable: boolean;
  /**
   * If true, this class raises no alarm for the transaction. `SpliceAlarms` raises the alarms for splices, since the
   * advice to the operator depends on the channel.
   */
  readonly isSplice: boolean;
}

/**
 * Returns the label under which the wallet reserves a funding transaction's inputs. The label lists the indexes of the
 * funded channels, as in `channel-3` or `channel-4-5`.
 */
const referenceOf = (channels: Iterable<number>): string => ['channel', ...channels].join('-');

/** The inverse of `referenceOf`. Returns an empty list if the reservation is not for a funding transaction. */
const channelsOf = (reference: string): number[] =>
  /^channel(-\d+)+$/.test(reference) ? reference.split('-').slice(1).map(Number) : [];

/** Returns the txids of our unconfirmed zero-conf funding transactions, on which HTLCs may depend. */
export const zeroConfFundingTxids = (channels: FundingOptions['channels']): DisplayTxid[] =>
  channels
    .where(isUnconfirmed)
    .flatMap(({ data: { isOpener, isZeroConf, funding } }) =>
      isOpener && isZeroConf === true && funding !== undefined ? displayTxid(funding.txid) : [],
    );

/** Builds funding transactions, and rebroadcasts channel and wallet transactions until they confirm. */
export class Funding {
  readonly #options: FundingOptions;
  readonly #pendingBroadcasts = new Map<string, PendingBroadcast>();
  readonly #unconfirmed: UnconfirmedWatch;
  /** Checks whether our transactions propagate. Set only in light mode. */
  readonly #unrelayed: UnrelayedWatch | undefined;
  /** The height passed to the last `watch` call, or undefined if a block has arrived since that call. */
  #watchedHeight: number | undefined;
  #submitted: Promise<void> = Promise.resolve();

  constructor(options: FundingOptions) {
    this.#options = options;
    this.#unconfirmed = new UnconfirmedWatch(options.alarms);
    const { light } = options.chain;
    this.#unrelayed = light && new UnrelayedWatch({ ...options, light });
  }

  /**
   * Builds one transaction that funds all the requested channels, and reserves its inputs. `requests` is keyed by
   * channel index. Each channel receives the result in a later turn.
   */
  fund(requests: ReadonlyMap<number, FundRequest>, choice?: UtxoChoice): void {
    const { wallet, channels, submit } = this.#options;
    const outputs = [...requests.values()];
    try {
      const { transaction, outputIndexes } = wallet.fundTransaction({
        outputs,
        feeratePerKw: Math.max(...outputs.map(({ feeratePerKw }) => feeratePerKw)),
        needsChange: [...requests.keys()].some((index) => channels.get(index)?.data.isZeroConf === true),
        reference: referenceOf(requests.keys()),
        choice,
      });
      const made = { type: 'fundingReady', transaction: transaction.toBuffer(), txid: transaction.getHash() } as const;
      for (const [place, channelIndex] of [...requests.keys()].entries())
        submit(channelIndex, { ...made, outputIndex: outputIndexes[place] ?? 0 });
    } catch (error) {
      if (!(error instanceof WalletError)) throw error;
      for (const channelIndex of requests.keys())
        submit(channelIndex, { type: 'fundingUnavailable', reason: error.message });
    }
  }

  /** Returns true if the wallet would have to spend unconfirmed change to fund the output. */
  needsChange(output: Omit<FundRequest, 'type'>, choice?: UtxoChoice): boolean {
    const { wallet } = this.#options;
    const waiting = new Set(wallet.ownChange().map(({ txid }) => txid));
    const request = { outputs: [output], feeratePerKw: output.feeratePerKw, reference: 'rehearsal', choice };
    try {
      const { transaction } = wallet.dryRun(() => wallet.fundTransaction({ isInteractive: true, ...request }));
      return transaction.ins.some(({ hash }) => waiting.has(displayTxid(hash)));
    } catch (error) {
      if (error instanceof WalletError) return false;
      throw error;
    }
  }

  /**
   * Releases the UTXOs reserved for a channel's funding transaction. On a database error, they stay reserved until the
   * next start.
   */
  release(channelIndex: number): void {
    const { wallet } = this.#options;
    try {
      for (const reference of wallet.reservations())
        if (channelsOf(reference).includes(channelIndex) || reference === spliceReference(channelIndex))
          wallet.release(reference);
    } catch (error) {
      this.#options.logger.warn(
        { err: error },
        'the UTXOs of a failed channel open stay reserved until the next start',
      );
    }
  }

  /**
   * Releases stale UTXO reservations at startup. Unfinished withdrawals and unfinished v1 channel opens do not survive
   * a restart, so their reservations are stale. We keep the reservations of dual-funded opens and of splices in the
   * signing phase, because these operations do survive a restart.
   */
  releaseAllBut(isLive: (channelIndex: number) => boolean): void {
    const signing = [...this.#options.channels.all()].filter(reservesUtxos).map(({ index }) => spliceReference(index));
    for (const reference of this.#options.wallet.reservations()) {
      if (!channelsOf(reference).some(isLive) && !signing.includes(reference)) this.#options.wallet.release(reference);
    }
  }

  /**
   * Records our funding transaction in the wallet, broadcasts it, and rebroadcasts it after each block. Does nothing if
   * the transaction is unsigned. An unsigned transaction still needs signatures from an external wallet (see
   * `PsbtOpens`).
   */
  broadcastFunding(raw: Uint8Array): void {
    const transaction = Transaction.fromBuffer(raw);
    if (!transaction.hasWitnesses()) return;
    const { wallet, logger } = this.#options;
    wallet.recordTransaction(transaction);
    const announced = (): void => void this.#unrelayed?.check(transaction.getId(), true);
    this.#submit([transaction]).then(announced, (error: unknown) => {
      const fields = { txid: transaction.getId(), err: error };
      if (error instanceof ChainUnavailableError)
        logger.warn(
          fields,
          'the chain backend is unavailable: the funding transaction is rebroadcast with the next block',
        );
      else logger.error(fields, 'the chain backend rejected the funding transaction');
    });
  }

  /**
   * Broadcasts a mutual close or a commitment, and rebroadcasts it after each block until it confirms.
   *
   * We do not record the unconfirmed transaction in the wallet. A peer can name any outpoint as the funding output,
   * even one of our own UTXOs. If we recorded the transaction, the wallet would mark that UTXO as spent.
   *
   * Zero-fee commitments are broadcast by the sweeper instead, since mempools accept them only together with the
   * sweeper's CPFP transaction.
   */
  broadcastChannelTx(transaction: Transaction, isSplice = false): void {
    if (transaction.version === TRUC_VERSION) return;
    this.#pendingBroadcasts.set(transaction.getId(), {
      transaction,
      offersLeft: MAX_OFFERS,
      isPayable: false,
      isSplice,
    });
    this.#offer([transaction], 'warn', () => this.#forgetReplaced(transaction));
  }

  /**
   * Broadcasts a splice until it confirms. We record the splice in the wallet only if:
   * - we initiated it, and
   * - it spends no wallet UTXOs other than the ones that we contributed.
   *
   * Without the second check, the peer could add one of our UTXOs as its own input, and the wallet would mark that UTXO
   * as spent.
   */
  broadcastSplice(
    transaction: Transaction,
    { isInitiator, contribution }: Pick<Splice, 'isInitiator' | 'contribution'>,
  ): void {
    const { wallet } = this.#options;
    const utxos = wallet.utxosSpentBy(transaction).filter((utxo) => utxo !== undefined);
    if (isInitiator && utxos.length === contribution.inputs.length) wallet.recordTransaction(transaction);
    this.broadcastChannelTx(transaction, true);
  }

  /**
   * Broadcasts the funding transaction of a dual-funded channel, without recording the transaction in the wallet. We
   * raise an alarm if the transaction stays unconfirmed, but only if it has inputs of ours.
   */
  broadcastDualFunding(transaction: Transaction, { contribution }: Pick<Splice, 'contribution'>): void {
    this.broadcastChannelTx(transaction, contribution.inputs.length === 0);
  }

  /**
   * Called when the transaction `taken` has been accepted into the mempool. Forgets any earlier transactions that
   * conflict with `taken`, so that we stop rebroadcasting them and raising alarms for them.
   */
  #forgetReplaced(taken: Transaction): void {
    const spent = new Set(taken.ins.map(outpointOf));
    const takenTxid = taken.getId();
    if (!this.#pendingBroadcasts.has(takenTxid)) return;
    for (const [txid, { transaction }] of this.#pendingBroadcasts) {
      if (txid === takenTxid) return;
      if (transaction.ins.some((input) => spent.has(outpointOf(input)))) this.#pendingBroadcasts.delete(txid);
    }
  }

  /** Broadcasts a wallet transaction together with its unconfirmed parents. Rejects with the chain backend's error. */
  async broadcast(transaction: Transaction): Promise<void> {
    await this.#submit(packageOf(transaction, this.#waiting()));
    void this.#unrelayed?.check(transaction.getId(), true);
  }

  /** Resolves when the chain backend has responded to every broadcast so far, whatever its verdict. */
  submitted(): Promise<void> {
    return this.#submitted;
  }

  /** Stops rebroadcasting the transactions of channels that no longer exist. */
  keepLive(): void {
    if (this.#pendingBroadcasts.size === 0) return;
    const fundings = [...this.#options.channels.all()].flatMap(({ data }) => data.funding ?? []);
    const live = new Set(fundings.map(({ txid: hash, outputIndex: index }) => outpointOf({ hash, index })));
    for (const [txid, { transaction }] of this.#pendingBroadcasts)
      if (!transaction.ins.some((input) => live.has(outpointOf(input)))) this.#pendingBroadcasts.delete(txid);
  }

  /** Rebroadcasts all unconfirmed transactions, in case they were evicted or the chain backend was unreachable. */
  blockConnected({ transactions }: Block): void {
    // Call `watch` again with the previous height, so that any transactions created since the last call count as
    // waiting from that height. Otherwise we would first track them after the node has caught up. If many blocks
    // arrived at once, we would then underestimate how long the transactions have been unconfirmed.
    if (this.#watchedHeight !== undefined) this.watch(this.#watchedHeight);
    this.#watchedHeight = undefined;
    const spent = new Set(transactions.flatMap(({ ins }) => ins.map(outpointOf)));
    for (const [txid, pending] of this.#pendingBroadcasts) {
      pending.offersLeft -= 1;
      if (pending.offersLeft === 0 || pending.transaction.ins.some((input) => spent.has(outpointOf(input))))
        this.#pendingBroadcasts.delete(txid);
    }
    const waiting = this.#waiting();
    this.#unrelayed?.keepOnly(new Set(waiting.map((transaction) => transaction.getId())));
    for (const each of packagesOf(waiting)) this.#offer(each, 'debug');
  }

  /**
   * Raises alarms for transactions that have been unconfirmed for too long. Must be called once all blocks up to
   * `height` have been processed.
   */
  watch(height: number): void {
    // If a channel has several conflicting closing transactions, track only the newest one. We cannot rely on
    // rejections to rule out the others, because a light node may never learn which transaction the network accepted.
    const newest = new Map<string, Transaction>();
    const isOnSplice = ({ ins }: Transaction): boolean =>
      ins.some(({ hash }) => this.#pendingBroadcasts.get(displayTxid(hash))?.isSplice);
    const payable = [...this.#pendingBroadcasts.values()].flatMap(({ transaction, isPayable, isSplice }) =>
      isPayable && !isSplice && !isOnSplice(transaction) ? transaction : [],
    );
    // Track every pending force close, even if its commitment was rejected because it conflicts with a splice.
    const closes = this.#options.channels
      .where(awaitsClosingTransaction)
      .flatMap(({ index, bump }) => (bump ? { index, ...bump } : []));
    for (const transaction of [...payable, ...closes.map(({ commitment }) => commitment)])
      newest.set(transaction.ins.map(outpointOf).join(), transaction);
    const commitments = new Map(closes.map(({ index, commitment }) => [index, commitment.getId()]));
    this.#unconfirmed.update(
      [...newest.values(), ...this.#options.wallet.unconfirmedTransactions()],
      height,
      commitments,
    );
    this.#watchedHeight = height;
  }

  /**
   * Returns all our unconfirmed transactions. Channel and wallet transactions share one list because they can form
   * packages: a mutual close with its CPFP transaction, or a funding transaction with its commitment.
   */
  #waiting(): Transaction[] {
    const pendingBroadcasts = [...this.#pendingBroadcasts.values()].map(({ transaction }) => transaction);
    return [...pendingBroadcasts, ...this.#options.wallet.unconfirmedTransactions()];
  }

  #submit(transactions: readonly Transaction[]): Promise<void> {
    const { chain } = this.#options;
    const [only, ...more] = transactions;
    const submitted = only === undefined || more.length > 0 ? chain.submitPackage(transactions) : chain.broadcast(only);
    this.#submitted = Promise.allSettled([this.#submitted, submitted]).then(() => {});
    return submitted;
  }

  /**
   * Broadcasts the transactions, and logs any failure at `level`. Callers pass `warn` only for the first broadcast,
   * since a rejection usually repeats with each block.
   */
  #offer(transactions: readonly Transaction[], level: 'warn' | 'debug', onTaken = (): void => {}): void {
    const { logger } = this.#options;
    const txids = transactions.map((transaction) => transaction.getId());
    this.#submit(transactions).then(
      () => {
        if (this.#unrelayed !== undefined) return this.#announced(transactions, this.#unrelayed);
        this.#keep(txids);
        onTaken();
      },
      (error: unknown) => {
        const isRefusal = error instanceof BroadcastRejectedError;
        if (isRefusal && paysTooLittle(error.reason)) this.#keep(txids);
        else if (isRefusal) this.#markUnpayable(error.txid);
        // Log a rejection without a stack trace, since it is not a bug. For example, if both sides broadcast their
        // commitments, one of the two commitments is rejected.
        const why = isRefusal || error instanceof ChainUnavailableError ? { reason: error.message } : { err: error };
        logger[level](
          { txid: txids.at(-1), ...why },
          `${isRefusal ? 'the chain backend rejected a transaction' : 'a transaction could not be broadcast'}: it is rebroadcast with each block`,
        );
      },
    );
  }

  /**
   * Decides, after a broadcast in light mode, which transactions to keep rebroadcasting. A closing transaction can
   * confirm only if it spends a real funding output. Bitcoin peers do not report rejections, so we check the funding
   * output against our own channel data.
   *
   * We raise no alarm here if our closing transaction fails to propagate. The cause may simply be that our Lightning
   * peer has broadcast a conflicting closing transaction.
   */
  #announced(transactions: readonly Transaction[], unrelayed: UnrelayedWatch): void {
    const fundingOutputs = [...this.#options.channels.all()].flatMap(({ isConfirmed, data: { funding, isOpener } }) =>
      (isConfirmed || isOpener) && funding !== undefined
        ? [outpointOf({ hash: funding.txid, index: funding.outputIndex })]
        : [],
    );
    const opening = this.#options.channels
      .where(hasPendingDualFunding)
      .flatMap(({ data }) => signedOpenings(data).map(({ funding }) => displayTxid(funding.txid)));
    for (const transaction of transactions) {
      const txid = transaction.getId();
      const isOurs = this.#pendingBroadcasts.get(txid)?.isSplice === false && opening.includes(txid);
      if (isOurs || transaction.ins.some((input) => fundingOutputs.includes(outpointOf(input)))) this.#keep([txid]);
      else this.#markUnpayable(txid);
      const pending = this.#pendingBroadcasts.get(txid);
      if (pending?.isPayable === false) continue;
      void unrelayed
        .check(txid, pending === undefined)
        .then((isRelayed) => isRelayed && this.#forgetReplaced(transaction));
    }
  }

  #keep(txids: readonly string[]): void {
    for (const txid of txids) {
      const pending = this.#pendingBroadcasts.get(txid);
      if (pending !== undefined) Object.assign(pending, { offersLeft: MAX_OFFERS, isPayable: true });
    }
  }

  #markUnpayable(txid: DisplayTxid): void {
    const pending = this.#pendingBroadcasts.get(txid);
    if (pending !== undefined) pending.isPayable = false;
  }
}

const outpointOf = ({ hash, index }: Pick<Transaction['ins'][number], 'hash' | 'index'>): string =>
  `${hexOf(hash)}:${index}`;
