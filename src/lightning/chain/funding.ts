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
import { WalletError, type Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { ungrouped } from '../../common/amounts.ts';
import type { Logger } from '../../common/logging.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { reservesUtxos, spliceReference } from '../channels/splicing/own-utxos.ts';
import { UnconfirmedWatch } from './unconfirmed.ts';
import { UnrelayedWatch } from './unrelayed.ts';

export interface FundingOptions {
  readonly wallet: Wallet;
  readonly chain: Chain;
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly logger: Logger;
  readonly submit: (channelIndex: number, event: ExternalChannelEvent) => void;
}

/**
 * A rejected transaction is rebroadcast for this many blocks, and then not until the next start. The limit does not
 * apply if the transaction is in the mempool or was rejected only for its fee, since feerates may take longer to fall.
 */
const MAX_OFFERS = 144;

/** An unconfirmed mutual close, commitment or splice. */
interface PendingBroadcast {
  readonly transaction: Transaction;
  offersLeft: number;
  /**
   * True if a fee bump can help, because the transaction was accepted or was rejected only for its fee. No fee helps if
   * the transaction spends a funding output that an attacker has made up.
   */
  isPayable: boolean;
  /** Splices get their alarms from `SpliceAlarms`, since the advice depends on the channel. */
  readonly isSplice: boolean;
}

/** The inputs of a funding transaction are reserved under the indexes of its channels: `channel-3`, `channel-4-5`. */
const referenceOf = (channels: Iterable<number>): string => ['channel', ...channels].join('-');

/** Returns no channels for a reservation that is not for a funding transaction. */
const channelsOf = (reference: string): number[] =>
  /^channel(-\d+)+$/.test(reference) ? reference.split('-').slice(1).map(Number) : [];

/** Returns the txids of our unconfirmed zero-conf funding transactions, on which HTLCs may depend. */
export const zeroConfFundingTxids = (channels: FundingOptions['channels']): DisplayTxid[] =>
  [...channels.all()].flatMap(({ data: { isOpener, isZeroConf, funding }, isConfirmed }) =>
    isOpener && isZeroConf === true && !isConfirmed && funding !== undefined ? displayTxid(funding.txid) : [],
  );

/** Builds funding transactions, and rebroadcasts channel and wallet transactions until they confirm. */
export class Funding {
  readonly #options: FundingOptions;
  readonly #pendingBroadcasts = new Map<string, PendingBroadcast>();
  readonly #unconfirmed: UnconfirmedWatch;
  /** Set only in light mode. */
  readonly #unrelayed: UnrelayedWatch | undefined;
  /** `watch` was called with this height, and no block has come since. */
  #watchedHeight: number | undefined;

  constructor(options: FundingOptions) {
    this.#options = options;
    this.#unconfirmed = new UnconfirmedWatch(options.alarms);
    const { light } = options.chain;
    this.#unrelayed = light && new UnrelayedWatch({ ...options, light });
  }

  /**
   * Makes one transaction that funds these channels, keyed by channel index, and reserves its inputs. Each channel gets
   * the result in a later turn.
   */
  fund(requests: ReadonlyMap<number, FundRequest>): void {
    const { wallet, channels, submit } = this.#options;
    const outputs = [...requests.values()];
    try {
      const { transaction, outputIndexes } = wallet.fundTransaction({
        outputs,
        feeratePerKw: Math.max(...outputs.map(({ feeratePerKw }) => feeratePerKw)),
        needsChange: [...channels.all()].some(({ index, data }) => requests.has(index) && data.isZeroConf === true),
        reference: referenceOf(requests.keys()),
      });
      const made = { type: 'fundingReady', transaction: transaction.toBuffer(), txid: transaction.getHash() } as const;
      for (const [place, channelIndex] of [...requests.keys()].entries())
        submit(channelIndex, { ...made, outputIndex: outputIndexes[place] ?? 0 });
    } catch (error) {
      if (!(error instanceof WalletError)) throw error;
      // The reason is also sent to the peer in an `error`, which must be ASCII.
      for (const channelIndex of requests.keys())
        submit(channelIndex, { type: 'fundingUnavailable', reason: ungrouped(error.message) });
    }
  }

  /** Returns true if the wallet would have to spend unconfirmed change to fund the output. */
  needsChange(output: Omit<FundRequest, 'type'>): boolean {
    const { wallet } = this.#options;
    const waiting = new Set(wallet.ownChange().map(({ txid }) => txid));
    const request = { outputs: [output], feeratePerKw: output.feeratePerKw, reference: 'rehearsal' };
    try {
      const { transaction } = wallet.dryRun(() => wallet.fundTransaction(request));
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
   * Releases stale UTXO reservations at startup. Unfinished v1 opens and withdrawals do not survive a restart. Splices
   * that are being signed and dual-funded opens do survive, so they keep their reservations.
   */
  releaseAllBut(isLive: (channelIndex: number) => boolean): void {
    const signing = [...this.#options.channels.all()].filter(reservesUtxos).map(({ index }) => spliceReference(index));
    for (const reference of this.#options.wallet.reservations()) {
      if (!channelsOf(reference).some(isLive) && !signing.includes(reference)) this.#options.wallet.release(reference);
    }
  }

  /**
   * Records our funding transaction in the wallet and broadcasts it, now and with each block. An unsigned transaction
   * is skipped, since an external wallet must sign it: see `PsbtOpens`.
   */
  broadcastFunding(raw: Uint8Array): void {
    const transaction = Transaction.fromBuffer(raw);
    if (!transaction.hasWitnesses()) return;
    const { wallet, chain, logger } = this.#options;
    wallet.recordTransaction(transaction);
    const announced = (): void => void this.#unrelayed?.check(transaction.getId(), true);
    chain.broadcast(transaction).then(announced, (error: unknown) => {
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
   * Broadcasts a mutual close or a commitment, now and with each block until it confirms. The wallet does not record it
   * before then, since a peer can claim any outpoint as the funding output, even one of our UTXOs.
   *
   * A zero-fee commitment is left to the sweeper, since mempools accept it only with the sweeper's CPFP transaction.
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
   * Broadcasts a splice until it confirms. The wallet records it only if we initiated it and it spends no wallet UTXOs
   * beyond our contribution. The peer could list one of our UTXOs as its own input, which the wallet would then mark as
   * spent.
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
   * Broadcasts a dual-funded funding transaction without recording it in the wallet. It raises no alarm unless we
   * contributed inputs.
   */
  broadcastDualFunding(transaction: Transaction, { contribution }: Pick<Splice, 'contribution'>): void {
    this.broadcastChannelTx(transaction, contribution.inputs.length === 0);
  }

  /** Stops the rebroadcasts and alarms of earlier transactions that conflict with this accepted transaction. */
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

  /** Rebroadcasts all unconfirmed transactions, in case they were evicted or the chain backend was unreachable. */
  blockConnected({ transactions }: Block): void {
    // Repeat the last `watch` call, so that transactions created since then count as waiting from that height. Their
    // age is then right even if many blocks arrive at once.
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
   * Raises alarms for transactions that have waited too long. Must be called when all blocks up to `height` are
   * processed.
   */
  watch(height: number): void {
    // A light node may never learn which of a channel's conflicting closes is in the mempools, so we track only the
    // newest.
    const newest = new Map<string, Transaction>();
    const isOnSplice = ({ ins }: Transaction): boolean =>
      ins.some(({ hash }) => this.#pendingBroadcasts.get(displayTxid(hash))?.isSplice);
    const payable = [...this.#pendingBroadcasts.values()].flatMap(({ transaction, isPayable, isSplice }) =>
      isPayable && !isSplice && !isOnSplice(transaction) ? transaction : [],
    );
    // Track every pending force close, even if its commitment was rejected because it conflicts with a splice.
    const closes = [...this.#options.channels.all()].flatMap(({ index, bump }) => (bump ? { index, ...bump } : []));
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
    return only === undefined || more.length > 0 ? chain.submitPackage(transactions) : chain.broadcast(only);
  }

  /** Only the first rejection is logged as a warning, since it usually repeats with each block. */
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
        // A rejection is not a bug, so log no stack. For example, if both peers broadcast their commitments, one is
        // rejected.
        const why = isRefusal || error instanceof ChainUnavailableError ? { reason: error.message } : { err: error };
        logger[level](
          { txid: txids.at(-1), ...why },
          `${isRefusal ? 'the chain backend rejected a transaction' : 'a transaction could not be broadcast'}: it is rebroadcast with each block`,
        );
      },
    );
  }

  /**
   * Handles a broadcast in light mode, where Bitcoin peers report no rejections. We infer from the channels whether a
   * close spends a real funding output. An unrelayed close raises no alarm here, since it may just conflict with the
   * peer's close.
   */
  #announced(transactions: readonly Transaction[], unrelayed: UnrelayedWatch): void {
    const fundingOutputs = [...this.#options.channels.all()].flatMap(({ isConfirmed, data: { funding, isOpener } }) =>
      (isConfirmed || isOpener) && funding !== undefined
        ? [outpointOf({ hash: funding.txid, index: funding.outputIndex })]
        : [],
    );
    const opening = [...this.#options.channels.all()].flatMap(({ data }) =>
      signedOpenings(data).map(({ funding }) => displayTxid(funding.txid)),
    );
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
