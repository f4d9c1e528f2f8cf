import { Transaction } from 'bitcoinjs-lib';
import type { FundRequest } from '../../../machines/batch/batch.ts';
import { signedOpenings } from '../../../machines/channel/dual-funding/fundings.ts';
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
import type { Logger } from '../../common/logging.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { holdsCoins, spliceReference } from '../channels/splicing/own-coins.ts';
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
 * The number of blocks after which a refused transaction is no longer offered to the chain; the next start tries it
 * again. Feerates may take longer to fall, so a transaction that the mempool holds, or refuses for its fee alone, is
 * offered for as long as it waits.
 */
const MAX_OFFERS = 144;

/** A mutual close, a commitment or a splice that waits for a block. */
interface Ending {
  readonly transaction: Transaction;
  offersLeft: number;
  /**
   * Whether a higher fee can help: the chain has the transaction, or refused it for its fee alone. Strangers can name
   * fundings that will never exist, and nothing helps a transaction that spends one.
   */
  isPayable: boolean;
  /** `SpliceAlarms` watches a splice, since its advice depends on the channel. */
  readonly isSplice: boolean;
}

/** The coins of a funding transaction are reserved under the indexes of its channels: `channel-3`, `channel-4-5`. */
const referenceOf = (channels: Iterable<number>): string => ['channel', ...channels].join('-');

/** Returns no channels for a reservation that is not for a funding transaction. */
const channelsOf = (reference: string): number[] =>
  /^channel(-\d+)+$/.test(reference) ? reference.split('-').slice(1).map(Number) : [];

/** Returns the txids of our zero-conf fundings that wait for a block. HTLCs may come to depend on them. */
export const zeroConfFundings = (channels: FundingOptions['channels']): DisplayTxid[] =>
  [...channels.all()].flatMap(({ data: { isOpener, isZeroConf, funding }, isConfirmed }) =>
    isOpener && isZeroConf === true && !isConfirmed && funding !== undefined ? displayTxid(funding.txid) : [],
  );

/** Makes funding transactions for channels, and offers transactions to the chain until a block holds them. */
export class Funding {
  readonly #options: FundingOptions;
  readonly #endings = new Map<string, Ending>();
  readonly #unconfirmed: UnconfirmedWatch;
  /** Only a light chain has this. */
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
   * Makes one transaction that funds these channels, by their index, and reserves its coins. Each channel gets the
   * result in a later turn.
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
      for (const channelIndex of requests.keys())
        submit(channelIndex, { type: 'fundingUnavailable', reason: error.message });
    }
  }

  /** Tells whether the wallet would fund the output with change that waits for a block. */
  needsChange(output: Omit<FundRequest, 'type'>): boolean {
    const { wallet } = this.#options;
    const waiting = new Set(wallet.ownChange().map(({ txid }) => txid));
    const request = { outputs: [output], feeratePerKw: output.feeratePerKw, reference: 'rehearsal' };
    try {
      const { transaction } = wallet.rehearse(() => wallet.fundTransaction(request));
      return transaction.ins.some(({ hash }) => waiting.has(displayTxid(hash)));
    } catch (error) {
      if (error instanceof WalletError) return false;
      throw error;
    }
  }

  /**
   * Frees the coins of the transaction that was to fund a channel. If the store fails, they stay reserved until the next
   * start.
   */
  release(channelIndex: number): void {
    const { wallet } = this.#options;
    try {
      for (const reference of wallet.reservations())
        if (channelsOf(reference).includes(channelIndex) || reference === spliceReference(channelIndex))
          wallet.release(reference);
    } catch (error) {
      this.#options.logger.warn({ err: error }, 'the coins of a failed opening stay reserved until the next start');
    }
  }

  /**
   * Frees coins after a restart. Attempts to open a channel and unfinished withdrawals do not survive a restart, so
   * their coins are free again. A splice that is being signed goes on, and so does a dual funding.
   */
  releaseAllBut(isLive: (channelIndex: number) => boolean): void {
    const signing = [...this.#options.channels.all()].filter(holdsCoins).map(({ index }) => spliceReference(index));
    for (const reference of this.#options.wallet.reservations()) {
      if (!channelsOf(reference).some(isLive) && !signing.includes(reference)) this.#options.wallet.release(reference);
    }
  }

  /**
   * Records our funding transaction in the wallet, whose coins it spends, and broadcasts it. Each block offers it to
   * the chain again. One without witnesses is for an outside wallet to sign: see `OutsideFundings`.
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
        logger.warn(fields, 'the chain is away: the funding transaction is offered again with the next block');
      else logger.error(fields, 'the chain refused the funding transaction');
    });
  }

  /**
   * Broadcasts a mutual close or a commitment, and again with each block until one holds it. The wallet learns of it
   * only from that block: a peer may have named any output as the funding, even one of this wallet.
   *
   * A zero-fee commitment is left to the sweeper, since no mempool takes it without the child that the sweeper makes.
   */
  broadcastEnding(transaction: Transaction, isSplice = false): void {
    if (transaction.version === TRUC_VERSION) return;
    this.#endings.set(transaction.getId(), { transaction, offersLeft: MAX_OFFERS, isPayable: false, isSplice });
    this.#offer([transaction], 'warn', () => this.#forgetReplaced(transaction));
  }

  /**
   * Broadcasts a splice as an ending is broadcast. The wallet records only our own splice, and only if that spends no
   * further coins of it. The peer may name any coin as its input, and the wallet would take that coin for spent.
   */
  broadcastSplice(
    transaction: Transaction,
    { isInitiator, contribution }: Pick<Splice, 'isInitiator' | 'contribution'>,
  ): void {
    const { wallet } = this.#options;
    const coins = wallet.coinsSpentBy(transaction).filter((coin) => coin !== undefined);
    if (isInitiator && coins.length === contribution.inputs.length) wallet.recordTransaction(transaction);
    this.broadcastEnding(transaction, true);
  }

  /** Broadcasts a dual funding, which the wallet does not record. One without coins of ours raises no alarm. */
  broadcastDualFunding(transaction: Transaction, { contribution }: Pick<Splice, 'contribution'>): void {
    this.broadcastEnding(transaction, contribution.inputs.length === 0);
  }

  /** The chain has taken this ending. Earlier ones that spend the same funding are neither offered nor alarmed of. */
  #forgetReplaced(taken: Transaction): void {
    const spent = new Set(taken.ins.map(outpointOf));
    const takenTxid = taken.getId();
    if (!this.#endings.has(takenTxid)) return;
    for (const [txid, { transaction }] of this.#endings) {
      if (txid === takenTxid) return;
      if (transaction.ins.some((input) => spent.has(outpointOf(input)))) this.#endings.delete(txid);
    }
  }

  /**
   * Broadcasts a transaction of the wallet, together with the waiting transactions that it spends. Throws the chain's
   * error.
   */
  async broadcast(transaction: Transaction): Promise<void> {
    await this.#submit(packageOf(transaction, this.#waiting()));
    void this.#unrelayed?.check(transaction.getId(), true);
  }

  /**
   * Offers every waiting transaction to the chain again. The mempool may have dropped it, or the chain was not
   * reachable.
   */
  blockConnected({ transactions }: Block): void {
    // A transaction that was made since `watch` has waited from that height on, also if many blocks now come in a row.
    if (this.#watchedHeight !== undefined) this.watch(this.#watchedHeight);
    this.#watchedHeight = undefined;
    const spent = new Set(transactions.flatMap(({ ins }) => ins.map(outpointOf)));
    for (const [txid, ending] of this.#endings) {
      ending.offersLeft -= 1;
      if (ending.offersLeft === 0 || ending.transaction.ins.some((input) => spent.has(outpointOf(input))))
        this.#endings.delete(txid);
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
    // A light node may never learn which of a channel's endings the mempools hold. The newest one stands for them all.
    const newest = new Map<string, Transaction>();
    const isOnSplice = ({ ins }: Transaction): boolean =>
      ins.some(({ hash }) => this.#endings.get(displayTxid(hash))?.isSplice);
    const payable = [...this.#endings.values()].flatMap(({ transaction, isPayable, isSplice }) =>
      isPayable && !isSplice && !isOnSplice(transaction) ? transaction : [],
    );
    // A force close waits as long as its channel does, whatever the chain says to a commitment that a splice competes with.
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
   * All our transactions that no block holds yet. They belong together: a child of the wallet may pay for a mutual
   * close, and a commitment may spend a funding that waits as well.
   */
  #waiting(): Transaction[] {
    const endings = [...this.#endings.values()].map(({ transaction }) => transaction);
    return [...endings, ...this.#options.wallet.unconfirmedTransactions()];
  }

  #submit(transactions: readonly Transaction[]): Promise<void> {
    const { chain } = this.#options;
    const [only, ...more] = transactions;
    return only === undefined || more.length > 0 ? chain.submitPackage(transactions) : chain.broadcast(only);
  }

  /** Only the first refusal is a warning: a refused transaction is mostly refused again with each block. */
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
        else if (isRefusal) this.#doubt(error.txid);
        // A refusal is the chain's answer and not a fault of ours: if both peers broadcast their commitment, one of
        // them loses.
        const why = isRefusal || error instanceof ChainUnavailableError ? { reason: error.message } : { err: error };
        logger[level](
          { txid: txids.at(-1), ...why },
          `${isRefusal ? 'the chain refused a waiting transaction' : 'a waiting transaction was not broadcast'}: it is offered again with each block`,
        );
      },
    );
  }

  /**
   * A light chain refuses nothing, so only the channels tell whether an ending spends a funding that exists. An ending
   * that is not relayed raises no alarm here, since it may have lost against the peer's.
   */
  #announced(transactions: readonly Transaction[], unrelayed: UnrelayedWatch): void {
    const fundings = [...this.#options.channels.all()].flatMap(({ isConfirmed, data: { funding, isOpener } }) =>
      (isConfirmed || isOpener) && funding !== undefined
        ? [outpointOf({ hash: funding.txid, index: funding.outputIndex })]
        : [],
    );
    const opening = [...this.#options.channels.all()].flatMap(({ data }) =>
      signedOpenings(data).map(({ funding }) => displayTxid(funding.txid)),
    );
    for (const transaction of transactions) {
      const txid = transaction.getId();
      const isOurs = this.#endings.get(txid)?.isSplice === false && opening.includes(txid);
      if (isOurs || transaction.ins.some((input) => fundings.includes(outpointOf(input)))) this.#keep([txid]);
      else this.#doubt(txid);
      const ending = this.#endings.get(txid);
      if (ending?.isPayable === false) continue;
      void unrelayed
        .check(txid, ending === undefined)
        .then((isRelayed) => isRelayed && this.#forgetReplaced(transaction));
    }
  }

  #keep(txids: readonly string[]): void {
    for (const txid of txids) {
      const ending = this.#endings.get(txid);
      if (ending !== undefined) Object.assign(ending, { offersLeft: MAX_OFFERS, isPayable: true });
    }
  }

  #doubt(txid: DisplayTxid): void {
    const ending = this.#endings.get(txid);
    if (ending !== undefined) ending.isPayable = false;
  }
}

const outpointOf = ({ hash, index }: Pick<Transaction['ins'][number], 'hash' | 'index'>): string =>
  `${hexOf(hash)}:${index}`;
