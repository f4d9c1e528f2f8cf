/** Keeps the wallet's unconfirmed deposits in step with the mempool. */
import type { Transaction } from 'bitcoinjs-lib';
import { splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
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
  #isRefused = false;

  constructor(options: DepositWatchOptions) {
    this.#options = options;
  }

  /** False if the node learns of deposits only from blocks. */
  get seesMempool(): boolean {
    return this.#options.chain.mempool !== undefined && !this.#isRefused;
  }

  start(signal: AbortSignal): void {
    const { chain, wallet, logger } = this.#options;
    void chain.mempool?.watch(
      {
        wants: (script) => wallet.owns(script),
        onFound: (transactions) => this.#add(transactions),
        onListed: (isListed) => this.#dropMissing(isListed),
        onError: (error, isFinal) => {
          this.#isRefused = isFinal;
          if (!isFinal) return logger.debug({ err: error }, 'could not read the mempool');
          logger.warn('deposits appear only once confirmed: allow getrawmempool and getmempoolentry in rpcwhitelist');
          for (const { txid } of wallet.deposits.all()) wallet.deposits.remove(txid, 'dropped');
        },
      },
      signal,
    );
  }

  /** Closes, sweeps and the wallet's own transactions pay the wallet too, but the balance shows their funds already. */
  #add(transactions: readonly Transaction[]): void {
    const { wallet } = this.#options;
    const ofChannels = this.#channelOutputs();
    const isDeposit = (transaction: Transaction): boolean =>
      !wallet.knows(transaction.getId()) &&
      outpointsSpentBy(transaction).every(
        (input) =>
          !ofChannels.has(outpointText(input)) &&
          wallet.utxoSat(input) === 0n &&
          // After a reorg, the wallet itself shows the deposit that this transaction replaces.
          wallet.history.spenderOf(input) === undefined,
      );
    wallet.deposits.add(transactions.filter(isDeposit));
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

  async #dropMissing(isListed: (txid: DisplayTxid) => boolean): Promise<boolean> {
    const { chain, wallet, feed } = this.#options;
    const missing: DisplayTxid[] = [];
    // Our CPFP transaction may be newer than the list.
    for (const { txid, isCpfp } of wallet.deposits.all())
      if (!isListed(txid) && (!isCpfp || (await chain.mempool?.entry(txid)) === undefined)) missing.push(txid);
    if (missing.length === 0) return true;
    // A block that the wallet has not read yet may have confirmed them.
    if ((await chain.tip()).hash !== feed.tip?.hash) return false;
    for (const txid of missing) wallet.deposits.remove(txid, 'dropped');
    return true;
  }
}
