import { channelLifetimeBlocks, spendableMsat } from '../../../../machines/stream/terms.ts';
import { toSatCeil, type Msat, type NodeId, type Sat } from '../../../../protocols/units.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import { STREAM_STATUS } from '../../../../protocols/wire/streams.ts';
import { printableText } from '../../../../protocols/wire/text.ts';
import type { StreamSigner } from '../../../bitcoin/keys/signer-api.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import { peersWords } from '../../channels/entry-words.ts';
import { PeerError } from '../../peers/errors.ts';
import type { PeerLog } from '../../peers/peer-log.ts';
import { StreamError } from '../errors.ts';
import { paidMsat } from '../money.ts';
import { isLocked, payerAnnounced } from '../payer-steps.ts';
import type { StreamFunder } from '../stream-funder.ts';
import type { PayerStream } from '../stream.ts';
import type { Streams } from '../streams.ts';
import { PaidChannel } from './paid-channel.ts';
import { isNodeId, NO_CHANNEL, type PeerLink } from './peer-link.ts';
import { PendingRequests } from './pending-requests.ts';

export interface PeerPayerOptions {
  readonly streams: Streams;
  readonly funder: Pick<StreamFunder, 'fund'>;
  readonly signer: Pick<StreamSigner, 'payerSecret'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly link: PeerLink;
  readonly clock: Clock;
  readonly peerLog: PeerLog;
}

export interface PeerStreamRequest {
  readonly nodeId: NodeId;
  readonly capacitySat: Sat;
  readonly feeratePerKw: number | undefined;
  readonly tokenId: number | undefined;
}

const TERMS_TIMEOUT_MS = 15_000;

/**
 * Pays peers through stream channels. Each signed total is stored before it is sent. A payment that is interrupted by a
 * crash or disconnect is therefore delivered later, and never made twice.
 */
export class PeerPayer {
  readonly #options: PeerPayerOptions;
  readonly #channels = new Map<string, PaidChannel>();
  readonly #questions = new Map<NodeId, PendingRequests<MessageOf<'stream_terms'>>>();

  constructor(options: PeerPayerOptions) {
    this.#options = options;
  }

  /** Opens a stream channel on the peer's terms. Rejects with `PeerError` or any error of `StreamFunder.fund`. */
  async open({ nodeId, ...request }: PeerStreamRequest): Promise<PayerStream> {
    this.#requireUp(nodeId);
    const { payeeKey, payeeSalt, minCapacitySatoshis, leastBlocks, mostBlocks } = await this.#askTerms(nodeId);
    if (request.capacitySat < minCapacitySatoshis) {
      const expected = `expected at least ${formatSat(minCapacitySatoshis)} for a stream channel to ${nodeId}`;
      throw new StreamError('stream_terms', `${expected}, got ${formatSat(request.capacitySat)}`);
    }
    const blocks = channelLifetimeBlocks(leastBlocks, mostBlocks);
    return this.#options.funder.fund({ ...request, payee: nodeId, payeeKey, payeeSalt, blocks });
  }

  /**
   * Pays `amountMsat` to the peer. Resolves with the updated channel once the peer has stored the new total. Rejects
   * with `StreamError` or `PeerError`.
   */
  async pay({ channelIndex }: PayerStream, amountMsat: Msat, text: Uint8Array | undefined): Promise<PayerStream> {
    const { streams, dispatcher } = this.#options;
    const { stream, channel } = await dispatcher.inTurn(() => {
      const before = this.#lockedStream(channelIndex);
      if (before.state !== 'open') throw paysNoMore(before);
      this.#requireUp(before.payee);
      const itsChannel = this.#channel(before);
      itsChannel.requireOpen();
      const signedMsat = paidMsat(before) + amountMsat;
      if (signedMsat > spendableMsat(before.terms)) {
        const left = formatMsat(spendableMsat(before.terms) - paidMsat(before));
        throw new StreamError('stream_exhausted', `the stream channel has ${left} left`);
      }
      const paid = { ...before, signedMsat };
      streams.put(paid);
      return { stream: paid, channel: itsChannel };
    });
    await channel.pay(paidMsat(stream), text);
    return stream;
  }

  /**
   * Asks the peer to close a stream channel. Resolves with the updated channel once the peer reports that the close has
   * begun. May reject with `StreamError` or `PeerError`.
   */
  async close({ channelIndex }: PayerStream): Promise<PayerStream> {
    const stream = this.#lockedStream(channelIndex);
    this.#requireUp(stream.payee);
    await this.#channel(stream).close(paidMsat(stream));
    return this.#lockedStream(channelIndex);
  }

  /**
   * Called when a peer connects. Resets the status of our stream channels to that peer, and sends `offer_stream` for
   * each channel again.
   *
   * We already reset the status when the peer disconnected. We must reset it again, because a late response from the
   * old connection may have marked a channel as open in the meantime.
   */
  connected(nodeId: NodeId): void {
    for (const channel of this.#channels.values()) if (channel.nodeId === nodeId) channel.disconnected();
    this.offer(nodeId);
  }

  /**
   * Sends `offer_stream` for each of our confirmed stream channels to this peer, unless the peer has already accepted
   * the channel.
   */
  offer(nodeId: NodeId): void {
    const { streams, link } = this.#options;
    if (!link.isUp(nodeId)) return;
    for (const stream of streams.all())
      if (stream.role === 'payer' && isLocked(stream) && stream.payee === nodeId)
        this.#channel(stream).offer(paidMsat(stream));
  }

  /** Returns the nodes to which we have outgoing stream channels. */
  payees(): Set<NodeId> {
    const paying = this.#options.streams.all().filter(({ role }) => role === 'payer') as PayerStream[];
    return new Set(paying.map(({ payee }) => payee).filter(isNodeId));
  }

  disconnected(nodeId: NodeId): void {
    for (const channel of this.#channels.values()) if (channel.nodeId === nodeId) channel.disconnected();
    this.#questions.get(nodeId)?.refuseAll(notConnected(nodeId));
  }

  ended({ terms }: PayerStream): void {
    this.#channels.delete(outpointKey(terms.outpoint));
  }

  stop(error: Error): void {
    for (const channel of this.#channels.values()) channel.stop(error);
    for (const question of this.#questions.values()) question.refuseAll(error);
  }

  takeTerms(nodeId: NodeId, terms: MessageOf<'stream_terms'>): void {
    this.#questions.get(nodeId)?.answer(terms);
  }

  takeRefusal(nodeId: NodeId, { outpoint, data }: MessageOf<'stream_refused'>): void {
    const reason = peersWords(printableText(data));
    if (outpointKey(outpoint) === outpointKey(NO_CHANNEL))
      this.#questions.get(nodeId)?.refuse(new StreamError('stream_refused', `${nodeId} refuses: ${reason}`));
    else this.#channelWith(nodeId, outpoint)?.refused(reason);
  }

  /**
   * Handles the peer's `stream_total`. If our database is stale, the peer's total may exceed ours. We adopt the higher
   * total only if it comes with a valid signature of ours. A signature commits only to the total rounded up to whole
   * satoshis, so we ignore an increase that does not change the rounded amount.
   */
  async takeTotal(nodeId: NodeId, message: MessageOf<'stream_total'>): Promise<void> {
    const { outpoint, status, totalMsat } = message;
    const { streams, dispatcher, peerLog } = this.#options;
    const channel = this.#channelWith(nodeId, outpoint);
    const known = channel && streams.get(channel.channelIndex);
    if (channel === undefined || known?.role !== 'payer') return;
    const isHigher = toSatCeil(totalMsat) > toSatCeil(paidMsat(known));
    const isLast = status !== STREAM_STATUS.waiting && status !== STREAM_STATUS.open;
    if ((isHigher || isLast) && !channel.hasSigned(message)) {
      peerLog(nodeId)?.warn({ peer: nodeId, totalMsat }, 'a peer claims a payment that this node has not signed');
      channel.refused('it claims a payment that this node has not signed');
      return;
    }
    const signedMsat = await dispatcher.inTurn(() => {
      const stream = streams.get(channel.channelIndex);
      if (stream?.role !== 'payer') return 0n;
      const isMissed = isHigher && totalMsat > paidMsat(stream);
      // If the peer is closing at a lower total than we signed, it has not accepted our last payments. Treat those
      // payments as void, and adopt the peer's total.
      const isUntaken = isLast && totalMsat < paidMsat(stream);
      const agreed = isMissed || isUntaken ? { ...stream, signedMsat: totalMsat } : stream;
      streams.put(isLast ? payerAnnounced(agreed, paidMsat(agreed), streams.steps) : agreed);
      return agreed === stream ? paidMsat(stream) : totalMsat;
    });
    channel.answered(status, totalMsat, signedMsat);
  }

  #askTerms(nodeId: NodeId): Promise<MessageOf<'stream_terms'>> {
    const { clock, link } = this.#options;
    const question = this.#questions.get(nodeId) ?? new PendingRequests(clock);
    this.#questions.set(nodeId, question);
    link.send(nodeId, { type: 'ask_stream_terms' });
    return question.next(
      TERMS_TIMEOUT_MS,
      () => new StreamError('stream_no_answer', `${nodeId} did not send its terms for stream channels`),
    );
  }

  #requireUp(nodeId: NodeId): void {
    if (!this.#options.link.isUp(nodeId)) throw notConnected(nodeId);
  }

  #lockedStream(channelIndex: number): PayerStream {
    const stream = this.#options.streams.get(channelIndex);
    if (stream?.role !== 'payer') throw new StreamError('stream_unknown', 'the stream channel is closed');
    if (isLocked(stream)) return stream;
    const isEarly = stream.state === 'preparing' || stream.state === 'funding';
    throw isEarly
      ? new StreamError('stream_waiting', 'the funding transaction of the stream channel is not confirmed yet')
      : paysNoMore(stream);
  }

  #channelWith(nodeId: NodeId, outpoint: PayerStream['terms']['outpoint']): PaidChannel | undefined {
    const channel = this.#channels.get(outpointKey(outpoint));
    return channel?.nodeId === nodeId ? channel : undefined;
  }

  #channel({ channelIndex, payee, terms, payeeSalt }: PayerStream): PaidChannel {
    const { signer, link, clock } = this.#options;
    const key = outpointKey(terms.outpoint);
    const known = this.#channels.get(key);
    if (known !== undefined) return known;
    const payerSecret = signer.payerSecret(channelIndex);
    const channel = new PaidChannel({ channelIndex, nodeId: payee, terms, payeeSalt, payerSecret, link, clock });
    this.#channels.set(key, channel);
    return channel;
  }
}

const paysNoMore = ({ state }: PayerStream): StreamError =>
  new StreamError('stream_closing', `the stream channel is ${state}, and accepts no more payments`);

const notConnected = (nodeId: NodeId): PeerError =>
  new PeerError('peer_not_connected', `${nodeId} is not connected, so it cannot be paid now`);
