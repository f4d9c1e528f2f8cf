import { equals } from 'uint8arrays/equals';
import { COINBASE_MATURITY } from '../../../machines/channel/opening/maturity.ts';
import { derivePublicKey } from '../../../machines/commitment/keys.ts';
import { scriptHashOutput, streamScript } from '../../../machines/stream/script.ts';
import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import type { BlockRef, Chain, UnspentOutput } from '../../bitcoin/chain/chain.ts';
import type { StreamSigner } from '../../bitcoin/keys/signer-api.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import { StreamRefusal } from './errors.ts';
import { lacksTotal, opened, recovered, stepPayee } from './payee-steps.ts';
import { isNodeId } from './peers/peer-link.ts';
import type { PayeeStream } from './stream.ts';
import type { Streams } from './streams.ts';
import { isSigned } from './vouchers.ts';

/** A payer's offer of a stream channel. The payee's key is derived from the salt. */
export interface StreamOffer {
  readonly terms: Omit<StreamTerms, 'payeeKey'>;
  readonly payeeSalt: Uint8Array;
  readonly voucher: Voucher;
  /**
   * The name of the paywall that receives the payments. If a Lightning peer pays us directly, this is the peer's node
   * id.
   */
  readonly shop: string;
  /**
   * Whether the channel has already carried payments, according to the paywall or peer that sent the offer. If a
   * channel really has carried payments but is not in our database, we have suffered data loss.
   */
  readonly isServed?: boolean;
}

export interface StreamAccepterOptions {
  readonly streams: Streams;
  readonly channels: Pick<ChannelManager, 'takeIndex'>;
  readonly signer: Pick<StreamSigner, 'payeePoint' | 'isRemote'>;
  readonly chain: Pick<Chain, 'unspentOutput' | 'light'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly clock: Clock;
  /** The last block that the node has processed. */
  readonly tip: () => BlockRef | undefined;
  /**
   * Returns the current block height, for checking a new stream channel's expiry. Throws `chain_old` if our chain tip
   * is stale.
   */
  readonly currentHeight: () => number;
}

/**
 * The maximum number of incoming stream channels with an unconfirmed funding transaction. At the limit, we drop the
 * oldest such channel. The limit is low because an attacker can create unconfirmed channels cheaply, and later
 * double-spend their funding transactions. By contrast, every confirmed channel costs the attacker an on-chain fee.
 */
const MAX_UNCONFIRMED = 100;
const MAX_CHANNELS = 10_000;

/**
 * How many times we try to look up the funding output. A result is usable only if the chain backend's tip is the last
 * block that we have processed. The first attempt usually succeeds.
 */
const TRIES = 5;
const RETRY_MS = 500;

/** Validates and accepts the stream channels that peers and paywall customers open to us. */
export class StreamAccepter {
  readonly #options: StreamAccepterOptions;

  constructor(options: StreamAccepterOptions) {
    this.#options = options;
  }

  /**
   * The error to report if this node cannot accept stream channels at all, and undefined otherwise. We must report the
   * error before a payer locks funds in a channel.
   */
  get refusal(): StreamRefusal | undefined {
    if (this.#options.signer.isRemote)
      return new StreamRefusal(
        'stream_terms',
        peerText`a node with a validating signer accepts no stream channels: pay by invoice`,
      );
    if (this.#options.chain.light === undefined) return undefined;
    const why = 'a light node accepts no stream channels, since it cannot check that their funding output is unspent';
    return new StreamRefusal(
      'stream_terms',
      peerText`${why}: pay by invoice, or run the payee with --chain-backend bitcoind`,
    );
  }

  /**
   * Accepts an offered stream channel and returns it. If we already know the channel, returns the existing record.
   * Rejects with `StreamRefusal`, or with an error from the chain backend.
   */
  async accept(offer: StreamOffer): Promise<PayeeStream> {
    const stream = await this.#findOrAdd(offer);
    if (stream.shop === offer.shop) return stream;
    // Reject the offer, because the channel is already assigned to another paywall or peer. Each paywall tracks
    // spending separately. If two paywalls shared a channel, the payer could spend the same signed total at both.
    //
    // After data loss, a channel may be assigned to a peer even though a paywall had already accepted payments over the
    // channel. In that case, we store the paywall's total before rejecting the offer, so that we can still claim those
    // earnings.
    if (offer.isServed === true && isNodeId(stream.shop) && !isNodeId(offer.shop))
      await this.recover(stream, offer.voucher);
    throw new StreamRefusal(
      'stream_terms',
      peerText`the stream channel already pays for something else here: open a new one`,
    );
  }

  /**
   * Stores `voucher` if it has a valid signature and our record of the stream channel is missing its total. Returns the
   * updated channel.
   */
  async recover(known: PayeeStream, voucher: Voucher): Promise<PayeeStream> {
    const { streams, dispatcher, tip } = this.#options;
    if (!lacksTotal(known, voucher) || !isSigned(known.terms, voucher)) return known;
    return dispatcher.inTurn(() => {
      const stream = streams.get(known.channelIndex);
      if (stream?.role !== 'payee') return known;
      const after = recovered(stream, voucher, tip()?.height ?? 0, streams.steps);
      streams.put(after);
      return after;
    });
  }

  async #findOrAdd({ terms: offered, payeeSalt, voucher, shop, isServed = false }: StreamOffer): Promise<PayeeStream> {
    const { streams, signer, chain, dispatcher, clock, tip } = this.#options;
    const terms = { ...offered, payeeKey: derivePublicKey(signer.payeePoint, payeeSalt) };
    const known = streams.payeeOf(outpointKey(terms.outpoint));
    // Return the known channel only if the offered terms match it. Otherwise a payer could offer the same outpoint with
    // different keys, and the paywall would then accept signatures that are invalid on chain.
    if (known !== undefined && isSame(known.terms, terms)) return known;
    const { refusal } = this;
    if (refusal !== undefined) throw refusal;
    this.#check(terms, voucher, isServed);
    const { txid, outputIndex } = terms.outpoint;
    for (let attempt = 1; attempt <= TRIES; attempt++) {
      const output = await chain.unspentOutput(displayTxid(txid), outputIndex);
      checkOutput(terms, output);
      // An immature coinbase output cannot be spent, and a reorg of its block would destroy it permanently.
      if (output.isCoinbase === true && output.confirmations < COINBASE_MATURITY) {
        const problem = peerText`a coinbase transaction funds the stream channel: offer the channel again after ${COINBASE_MATURITY} confirmations`;
        throw new StreamRefusal('stream_unfunded', problem);
      }
      const accepted = await dispatcher.inTurn(() =>
        tip()?.hash === output.tipHash
          ? this.#add({ terms, payeeSalt, voucher, shop }, output.confirmations, isServed)
          : undefined,
      );
      if (accepted !== undefined) return accepted;
      await sleep(clock, RETRY_MS);
    }
    throw new StreamRefusal(
      'chain_moving',
      peerText`the node is processing new blocks: offer the channel again in a moment`,
    );
  }

  #check(terms: StreamTerms, voucher: Voucher, isServed: boolean): void {
    const { streams, currentHeight } = this.#options;
    const { minCapacitySat, leastBlocks, mostBlocks } = streams.steps.margins;
    const { capacitySat, expiryHeight, payerKey, refundKey } = terms;
    if (capacitySat < minCapacitySat) refuse(peerText`of at least ${minCapacitySat} sat`, peerText`${capacitySat} sat`);
    if (!isServed) {
      const blocks = expiryHeight - currentHeight();
      if (blocks < leastBlocks || blocks > mostBlocks)
        refuse(peerText`that lasts ${leastBlocks} to ${mostBlocks} blocks more`, blocks);
    }
    if (![payerKey, refundKey].every((key) => secp256k1.isPublicKey(key)))
      refuse(peerText`with public keys`, peerText`something else`);
    if (!isSigned(terms, voucher))
      throw new StreamRefusal(
        'stream_signature',
        peerText`the payer has not signed for this total of this stream channel`,
      );
  }

  /**
   * Validates the offer of a stream channel that is missing from our database, although the sender says that it has
   * carried payments. We accept such a channel even if it is about to expire, because we have already earned the funds
   * and want to claim them.
   *
   * If the sender is a paywall, we trust that the payments took place. If the sender is a peer, we check that we could
   * have accepted the channel earlier:
   * - The channel must have enough confirmations.
   * - The channel must have confirmed at least `leastBlocks` blocks before its expiry.
   */
  #checkForgotten({ terms, shop }: StreamOffer, height: number, confirmations: number): void {
    const { leastBlocks, mostBlocks, confirmations: depth } = this.#options.streams.steps.margins;
    const blocks = terms.expiryHeight - height;
    if (blocks > mostBlocks) refuse(peerText`that lasts at most ${mostBlocks} blocks more`, blocks);
    if (!isNodeId(shop)) return;
    if (confirmations < depth) refuse(peerText`with ${depth} confirmations before its first payment`, confirmations);
    const channelLifetimeBlocks = blocks + confirmations - 1;
    if (channelLifetimeBlocks < leastBlocks)
      refuse(peerText`that lasts at least ${leastBlocks} blocks from its confirmation`, channelLifetimeBlocks);
  }

  /** Must be called within a turn. */
  #add(offer: StreamOffer & { readonly terms: StreamTerms }, confirmations: number, isServed: boolean): PayeeStream {
    const { streams, channels, clock, tip } = this.#options;
    const known = streams.payeeOf(outpointKey(offer.terms.outpoint));
    if (known !== undefined) return known;
    const height = tip()?.height ?? 0;
    if (isServed) this.#checkForgotten(offer, height, confirmations);
    this.#makeRoom();
    const isLate = isNodeId(offer.shop) && height >= offer.terms.expiryHeight - streams.steps.margins.closingBlocks;
    const stream: PayeeStream = {
      role: 'payee',
      channelIndex: channels.takeIndex(),
      ...offer,
      state: 'funding',
      data: { reason: undefined, spentHeight: undefined },
      createdAtMs: clock.now(),
      openedAtHeight: height,
      confirmedHeight: confirmations === 0 ? undefined : height - confirmations + 1,
      spend: undefined,
      paidAtHeight: height,
      wasOpen: false,
      isAgreed: false,
      ...(isLate && { lateMsat: offer.voucher.totalMsat }),
    };
    const added = opened(stream, height, streams.steps);
    streams.put(added);
    return added;
  }

  #makeRoom(): void {
    const { streams } = this.#options;
    const payees = streams.all().filter((stream): stream is PayeeStream => stream.role === 'payee');
    if (payees.length >= MAX_CHANNELS)
      throw new StreamRefusal(
        'stream_limit',
        peerText`expected fewer than ${MAX_CHANNELS} stream channels that pay this node`,
      );
    const [oldest, ...others] = payees.filter(
      ({ state, wasOpen, confirmedHeight }) => state === 'funding' && !wasOpen && confirmedHeight === undefined,
    );
    if (oldest !== undefined && others.length + 1 >= MAX_UNCONFIRMED)
      streams.put(stepPayee(oldest, { type: 'timedOut' }, streams.steps));
  }
}

function refuse(expected: PeerText, got: number | PeerText): never {
  throw new StreamRefusal('stream_terms', peerText`expected a stream channel ${expected}, got ${got}`);
}

const isSame = (a: StreamTerms, b: StreamTerms): boolean =>
  a.capacitySat === b.capacitySat &&
  a.expiryHeight === b.expiryHeight &&
  (['payeeKey', 'payerKey', 'refundKey'] as const).every((key) => equals(a[key], b[key]));

function checkOutput(terms: StreamTerms, output: UnspentOutput | undefined): asserts output is UnspentOutput {
  const script = scriptHashOutput(streamScript(terms));
  if (output !== undefined && output.amountSat === terms.capacitySat && equals(output.script, script)) return;
  const { txid, outputIndex } = terms.outpoint;
  const problem = output === undefined ? 'has no such output, or it is spent' : 'has another output there';
  throw new StreamRefusal('stream_unfunded', peerText`the chain ${problem}: ${txid.toReversed()}:${outputIndex}`);
}
