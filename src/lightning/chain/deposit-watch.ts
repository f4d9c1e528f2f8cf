/** Keeps the wallet's unconfirmed deposits in step with the mempool. */
import type { Transaction } from 'bitcoinjs-lib';
import { splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { ChainForbiddenError } from '../../bitcoin/chain/errors.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { Deposit } from '../../bitcoin/wallet/deposits.ts';
import { outpointsSpentBy, outpointText } from '../../bitcoin/wallet/records.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import type { Logger } from '../../common/logging.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { claimsOf } from '../streams/claims.ts';
import type { Streams } from '../streams/streams.ts';
import type { ChainFeed } from './chain-feed.ts';

export interface DepositWatchOptions {
  readonly chain: Pick<Chain, 'mempool' | 'tip'>;
  readonly wallet: Wallet;
  readonly feed: Pick<ChainFeed, 'tip'>;
  readonly channels: Pick<ChannelManager, 'all'>;
  readonly streams: Pick<Streams, 'all'>;
  readonly logger: Logger;
}

export class DepositWatch {
  readonly #options: DepositWatchOptions;
  /** The mempool transactions that pay the wallet but are no deposits, each with the indexes of the wallet's outputs. */
  readonly #own = new Map<DisplayTxid, readonly number[]>();
  #isRefused = false;

  constructor(options: DepositWatchOptions) {
    this.#options = options;
  }

  /** False if the node learns of deposits only from blocks. */
  get seesMempool(): boolean {
    return this.#options.chain.mempool !== undefined && !this.#isRefused;
  }

  start(signal: AbortSignal): void {
    const { chain, wallet } = this.#options;
    void chain.mempool?.watch(
      {
        wants: (script) => wallet.owns(script),
        onNews: (found, isListed) => this.#take(found, isListed),
        onError: (error) => this.#failed(error),
      },
      signal,
    );
  }

  #failed(error: unknown): void {
    const { wallet, logger } = this.#options;
    if (!(error instanceof ChainForbiddenError)) return logger.debug({ err: error }, 'could not read the mempool');
    if (!this.#isRefused)
      logger.warn(
        'deposits appear only once confirmed: allow getrawmempool, getrawtransaction and getmempoolentry in rpcwhitelist',
      );
    this.#isRefused = true;
    for (const { txid } of wallet.deposits.all()) wallet.deposits.remove(txid, 'dropped');
  }

  /** Drops before it adds, so that a deposit and its replacement are never shown together. */
  async #take(found: readonly Transaction[], isListed: (txid: DisplayTxid) => boolean): Promise<boolean> {
    const { chain, wallet, feed } = this.#options;
    this.#isRefused = false;
    const missing: Deposit[] = [];
    // Our CPFP transaction may be newer than the list.
    for (const deposit of wallet.deposits.all())
      if (!isListed(deposit.txid) && (!deposit.isCpfp || (await chain.mempool?.entry(deposit.txid)) === undefined))
        missing.push(deposit);
    for (const txid of this.#own.keys()) if (!isListed(txid)) this.#own.delete(txid);
    if (missing.length + found.length === 0) return true;
    // A block that the node has not read yet may have confirmed a deposit, or closed a channel that is now being swept.
    if ((await chain.tip()).hash !== feed.tip?.hash) return false;
    for (const { txid, transaction, isCpfp } of missing) {
      if (isCpfp) wallet.depositBumps.forget(transaction);
      wallet.deposits.remove(txid, 'dropped');
    }
    if (found.length > 0) this.#add(found);
    return true;
  }

  /** Closes, sweeps and the wallet's own transactions pay the wallet too, but the balance shows their funds already. */
  #add(found: readonly Transaction[]): void {
    const { wallet } = this.#options;
    const [ofChannels, ofPeers] = [this.#channelOutputs(), this.#splicesOfPeers()];
    const isOwn = (transaction: Transaction): boolean =>
      outpointsSpentBy(transaction).some(
        (input) =>
          (ofChannels.has(outpointText(input)) && !ofPeers.has(transaction.getId())) ||
          wallet.utxoSat(input) > 0n ||
          // After a reorg, the wallet itself shows the deposit that this transaction is or replaces.
          wallet.history.spenderOf(input) !== undefined,
      );
    for (const transaction of found.filter(isOwn)) this.#noteOwn(transaction);
    // After a restore, the wallet does not know its own unconfirmed change, nor the transactions that spend it.
    const candidates = new Set([...found, ...wallet.deposits.all().map(({ transaction }) => transaction)]);
    for (let size = -1; size !== candidates.size;) {
      size = candidates.size;
      for (const transaction of this.#own.size === 0 ? [] : candidates) {
        if (!this.#own.has(transaction.getId()) && !this.#spendsOwn(transaction)) continue;
        this.#noteOwn(transaction);
        candidates.delete(transaction);
        wallet.deposits.remove(transaction.getId(), 'dropped');
      }
    }
    wallet.deposits.add(found.filter((transaction) => candidates.has(transaction)));
  }

  #noteOwn(transaction: Transaction): void {
    const paid = transaction.outs.flatMap(({ script }, index) => (this.#options.wallet.owns(script) ? index : []));
    this.#own.set(transaction.getId(), paid);
  }

  #spendsOwn(transaction: Transaction): boolean {
    return outpointsSpentBy(transaction).some(({ txid, outputIndex }) => this.#own.get(txid)?.includes(outputIndex));
  }

  /** A peer can deposit by a splice-out. */
  #splicesOfPeers(): Set<DisplayTxid> {
    const splices = [...this.#options.channels.all()].flatMap(({ data }) => splicesOf(data));
    const ofPeers = splices.filter(({ contribution: { inputs, outputs } }) => inputs.length + outputs.length === 0);
    return new Set(ofPeers.map(({ funding }) => displayTxid(funding.txid)));
  }

  #channelOutputs(): Set<string> {
    const { channels, streams } = this.#options;
    const outpoints = [
      ...[...channels.all()].flatMap(({ data }) => [
        ...[data, ...splicesOf(data), ...(data.openingAttempts ?? [])].flatMap(({ funding }) => funding ?? []),
        ...data.outputs.flatMap(({ outpoint }) => outpoint ?? []),
      ]),
      ...streams.all().flatMap((stream) => [stream.terms, ...claimsOf(stream)].map(({ outpoint }) => outpoint)),
    ];
    return new Set(outpoints.map(outpointKey));
  }
}
