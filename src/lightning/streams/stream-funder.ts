import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { scriptHashOutput, streamScript } from '../../../machines/stream/script.ts';
import type { StreamPayerEvent } from '../../../machines/stream/stream-payer.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { toMsat, type Msat, type Sat } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { BroadcastRejectedError } from '../../bitcoin/chain/errors.ts';
import type { StreamSigner } from '../../bitcoin/keys/signer-api.ts';
import { checkRelayed } from '../../bitcoin/wallet/relayed-feerate.ts';
import type { FundedTransaction, Wallet } from '../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { StreamError } from './errors.ts';
import { stepPayer } from './payer-steps.ts';
import { isNodeId } from './peers/peer-link.ts';
import type { PayerStream } from './stream.ts';
import type { Streams } from './streams.ts';

export interface StreamRequest {
  readonly payee: string;
  readonly payeeKey: Uint8Array;
  readonly payeeSalt: Uint8Array;
  /** The number of blocks until the stream channel expires. */
  readonly blocks: number;
  readonly capacitySat: Sat;
  readonly feeratePerKw: number | undefined;
  readonly tokenId: number | undefined;
  /** Called with the funding transaction's fee and feerate before any funds are locked. It may throw to cancel. */
  readonly onFee?: ((feeSat: Sat, feeratePerKw: number) => void) | undefined;
}

export interface StreamFunderOptions {
  readonly streams: Streams;
  readonly channels: Pick<ChannelManager, 'nextIndex' | 'takeIndex'>;
  readonly signer: Pick<StreamSigner, 'payerKeys'>;
  readonly wallet: Wallet;
  readonly chain: Pick<Chain, 'feeratePerKw' | 'floorFeeratePerKw' | 'light'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly clock: Pick<Clock, 'now'>;
  readonly logger: Logger;
  readonly blockHeight: () => number;
  /**
   * Returns the current block height, for computing a new stream channel's expiry. Throws `chain_old` if our chain tip
   * is stale.
   */
  readonly currentHeight: () => number;
  /** Broadcasts a wallet transaction. If that fails, rejects with the chain backend's error. */
  readonly broadcast: (transaction: Transaction) => Promise<void>;
  /** Throws if locking `neededMsat` in a channel would exceed the API token's budget. */
  readonly checkLock: (tokenId: number, neededMsat: Msat) => void;
}

/** The confirmation target for the funding transaction: about an hour. */
const TARGET_BLOCKS = 6;

/**
 * Funds outgoing stream channels. Before we broadcast the funding transaction, we store everything that the refund
 * needs. That data is written atomically with the wallet's record of the transaction.
 */
export class StreamFunder {
  readonly #options: StreamFunderOptions;

  constructor(options: StreamFunderOptions) {
    this.#options = options;
  }

  /**
   * Opens a stream channel. If we already have a channel with the requested payee key, returns that channel instead.
   * May reject with `StreamError`, `WalletError` or `BroadcastRejectedError`, in which case no funds are locked.
   */
  async fund(request: StreamRequest): Promise<PayerStream> {
    const { chain, dispatcher, wallet } = this.#options;
    if (this.#known(request) === undefined) await checkRelayed(chain, request.feeratePerKw);
    const feeratePerKw = request.feeratePerKw ?? (await chain.feeratePerKw(TARGET_BLOCKS));
    let reference: string | undefined;
    const { stream, isNew } = await dispatcher
      .inTurn(() => {
        const known = this.#known(request);
        if (known !== undefined) return { stream: known, isNew: false };
        const funded = this.#build(request, feeratePerKw);
        reference = funded.reference;
        return { stream: this.#add(request, funded), isNew: true };
      })
      .catch((error: unknown) => {
        if (reference !== undefined) wallet.release(reference);
        throw error;
      });
    return isNew ? this.#publish(stream) : stream;
  }

  /**
   * Follows up on unconfirmed funding transactions. Call this once the node has processed all known blocks.
   *
   * - If a funding transaction can never confirm, we abandon its channel.
   * - If a funding transaction was never broadcast successfully, we try again. After the first successful broadcast,
   *   the wallet takes care of rebroadcasting.
   */
  async resume(): Promise<void> {
    const { streams, logger } = this.#options;
    for (const stream of streams.all()) {
      if (stream.role !== 'payer' || (stream.state !== 'preparing' && stream.state !== 'funding')) continue;
      if (this.#isImpossible(stream)) await this.#step(stream, { type: 'refused' });
      else if (stream.state === 'preparing')
        await this.#offer(stream).catch((error: unknown) =>
          logger.warn(
            { err: error },
            'could not broadcast the funding transaction of a stream channel: retrying at each block',
          ),
        );
    }
  }

  #known({ payeeKey, tokenId }: StreamRequest): PayerStream | undefined {
    const isIt = (stream: { readonly role: string }): stream is PayerStream =>
      stream.role === 'payer' && equals((stream as PayerStream).terms.payeeKey, payeeKey);
    const known = this.#options.streams.all().find(isIt);
    if (known !== undefined && known.tokenId !== tokenId)
      throw new StreamError('stream_terms', 'another token has opened a stream channel for this key of the payee');
    return known;
  }

  /** Must be called within a turn. */
  #build({ payee, payeeKey, blocks, capacitySat, tokenId, onFee }: StreamRequest, feeratePerKw: number): Funded {
    const { streams, channels, signer, wallet, currentHeight, checkLock } = this.#options;
    const { minCapacitySat, mostBlocks } = streams.steps.margins;
    if (capacitySat < minCapacitySat)
      throw new StreamError(
        'stream_terms',
        `expected at least ${formatSat(minCapacitySat)} to lock, got ${formatSat(capacitySat)}`,
      );
    // The payee chooses the stream channel's lifetime, and we must limit that choice. If the payee is malicious or
    // disappears, our funds stay locked until the channel expires.
    if (blocks > mostBlocks)
      throw new StreamError('stream_terms', `expected at most ${mostBlocks} blocks until the expiry, got ${blocks}`);
    // The payee must be an HTTP server or a Lightning node, because there are only two ways to pay over a stream
    // channel. Either a client program uses the channel's spending key to pay a server, or this node pays a peer
    // directly.
    if (!/^https?:\/\/[^/]/.test(payee) && !isNodeId(payee))
      throw new StreamError(
        'stream_terms',
        `expected the address of a server, such as https://radio.example, got ${payee}`,
      );
    const expiryHeight = currentHeight() + blocks;
    const keys = { payeeKey, expiryHeight, ...signer.payerKeys(channels.nextIndex) };
    const funded = wallet.fundTransaction({
      outputs: [{ script: scriptHashOutput(streamScript(keys)), amountSat: capacitySat }],
      feeratePerKw,
      reference: `stream-${channels.nextIndex}`,
    });
    try {
      if (tokenId !== undefined) checkLock(tokenId, toMsat(capacitySat + funded.feeSat));
      onFee?.(funded.feeSat, feeratePerKw);
    } catch (error) {
      wallet.release(funded.reference);
      throw error;
    }
    const outpoint = { txid: funded.transaction.getHash(), outputIndex: funded.outputIndexes[0] ?? 0 };
    return { ...funded, terms: { ...keys, outpoint, capacitySat } };
  }

  /** Must be called within a turn. */
  #add({ payee, payeeSalt, tokenId }: StreamRequest, { terms, transaction, feeSat }: Funded): PayerStream {
    const { streams, channels, wallet, clock, blockHeight } = this.#options;
    const stream: PayerStream = {
      role: 'payer',
      channelIndex: channels.takeIndex(),
      terms,
      payee,
      payeeSalt,
      state: 'preparing',
      data: { spentHeight: undefined, returned: undefined },
      createdAtMs: clock.now(),
      openedAtHeight: blockHeight(),
      confirmedHeight: undefined,
      spend: undefined,
      funding: { transaction: transaction.toBuffer(), feeSat },
      tokenId,
      sweptHeight: undefined,
    };
    streams.put(stream, () => wallet.recordTransaction(transaction));
    return stream;
  }

  /**
   * Broadcasts a funding transaction for the first time. If the backend rejects it, we abandon the channel and release
   * the UTXOs. That is safe because no other node has seen the transaction.
   */
  async #publish(stream: PayerStream): Promise<PayerStream> {
    try {
      return await this.#offer(stream);
    } catch (error) {
      if (error instanceof BroadcastRejectedError) {
        await this.#step(stream, { type: 'refused' });
        throw error;
      }
      this.#options.logger.warn(
        { err: error },
        'the chain backend did not respond: the funding transaction of a stream channel will be broadcast later',
      );
      return stream;
    }
  }

  async #offer(stream: PayerStream): Promise<PayerStream> {
    const { broadcast } = this.#options;
    if (stream.funding !== undefined) await broadcast(Transaction.fromBuffer(stream.funding.transaction));
    return this.#step(stream, { type: 'published' });
  }

  /**
   * Reloads the channel and applies `event` to it. Does nothing if the funding transaction has confirmed since the
   * caller read `given`.
   */
  #step(given: PayerStream, event: StreamPayerEvent): Promise<PayerStream> {
    const { streams, wallet, dispatcher } = this.#options;
    const { channelIndex } = given;
    return dispatcher.inTurn(() => {
      const stream = streams.get(channelIndex);
      if (stream?.role !== 'payer') return given;
      if (stream.state !== 'preparing' && stream.state !== 'funding') return stream;
      const next = stepPayer(stream, event, streams.steps);
      const txid = displayTxid(stream.terms.outpoint.txid);
      streams.put(next, event.type === 'refused' ? () => wallet.abandonTransaction(txid) : undefined);
      return next;
    });
  }

  /** Whether a double spend of the funding inputs is irrevocably confirmed. */
  #isImpossible({ terms }: PayerStream): boolean {
    const { streams, wallet, blockHeight } = this.#options;
    const height = wallet.conflictHeight(displayTxid(terms.outpoint.txid));
    return height !== undefined && blockHeight() - height + 1 >= streams.steps.irrevocableDepth;
  }
}

type Funded = FundedTransaction & { readonly terms: PayerStream['terms'] };
