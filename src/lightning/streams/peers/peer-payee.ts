import { derivePublicKey } from '../../../../machines/commitment/keys.ts';
import type { Voucher } from '../../../../machines/stream/terms.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import { peerText } from '../../../../protocols/wire/peer-text.ts';
import { STREAM_STATUS } from '../../../../protocols/wire/streams.ts';
import type { StreamSigner } from '../../../bitcoin/keys/signer-api.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import type { Clock, RandomBytes } from '../../../common/runtime/clock.ts';
import type { Dispatcher } from '../../../common/runtime/dispatcher.ts';
import { RateLimiter } from '../../../common/runtime/rate-limiter.ts';
import type { PeerLog } from '../../peers/peer-log.ts';
import { StreamRefusal } from '../errors.ts';
import { askedToClose, raised } from '../payee-steps.ts';
import type { StreamAccepter } from '../stream-accepter.ts';
import type { PayeeStream } from '../stream.ts';
import type { Streams } from '../streams.ts';
import { isSigned } from '../vouchers.ts';
import { NO_CHANNEL, type PeerLink } from './peer-link.ts';

/** A payment that a peer made through a stream channel. */
export interface PeerPayment {
  readonly channel: string;
  readonly nodeId: NodeId;
  readonly amountMsat: Msat;
  /** The total that the peer has paid through the channel, this payment included. */
  readonly totalMsat: Msat;
  readonly text: Uint8Array | undefined;
}

export interface PeerPayeeOptions {
  readonly streams: Streams;
  readonly accepter: Pick<StreamAccepter, 'accept' | 'recover' | 'refusal'>;
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly signer: Pick<StreamSigner, 'payeePoint'>;
  readonly link: PeerLink;
  readonly clock: Clock;
  readonly peerLog: PeerLog;
  readonly randomBytes: RandomBytes;
  readonly blockHeight: () => number;
  /**
   * Whether our chain tip is stale. If it is, we accept no payments, because a stream channel could have expired
   * without our knowledge.
   */
  readonly isChainOld: () => boolean;
  /**
   * Called after a payment is committed to the database. If the node crashes right after the commit, this callback is
   * never called for that payment. Only the channel's stored total is authoritative.
   */
  readonly onPayment: (payment: PeerPayment) => void;
}

/** The maximum number of live stream channels from one peer. */
export const MAX_CHANNELS_OF_PEER = 20;
const SALT_BYTES = 16;
/** Rate-limits `ask_stream_terms` and `offer_stream`, since each costs us a key derivation or a chain query. */
const REQUEST_RATE = { burst: 2 * MAX_CHANNELS_OF_PEER, perSecond: 0.1 };
const MAX_ASKING_PEERS = 1_000;

/**
 * Receives stream channel payments from peers. We acknowledge a payment by reporting the total that we have stored, so
 * we respond only after the database commit.
 */
export class PeerPayee {
  readonly #options: PeerPayeeOptions;
  readonly #questions: RateLimiter;
  readonly #inboxes = new Map<string, PaymentInbox>();
  /** The stream channel offers that we are currently verifying. Maps each funding outpoint to the payer's node id. */
  readonly #offered = new Map<string, NodeId>();

  constructor(options: PeerPayeeOptions) {
    this.#options = options;
    this.#questions = new RateLimiter(options.clock, REQUEST_RATE, MAX_ASKING_PEERS);
  }

  sendTerms(nodeId: NodeId): void {
    const { streams, accepter, signer, link, randomBytes } = this.#options;
    if (!this.#questions.take(nodeId)) return link.refuse(nodeId, NO_CHANNEL, TOO_MANY_REQUESTS);
    const { refusal } = accepter;
    if (refusal !== undefined) return link.refuse(nodeId, NO_CHANNEL, refusal.peerText);
    const { minCapacitySat: minCapacitySatoshis, leastBlocks, mostBlocks } = streams.steps.margins;
    const payeeSalt = randomBytes(SALT_BYTES);
    const payeeKey = derivePublicKey(signer.payeePoint, payeeSalt);
    link.send(nodeId, { type: 'stream_terms', payeeKey, payeeSalt, minCapacitySatoshis, leastBlocks, mostBlocks });
  }

  /** Handles `offer_stream`: accepts a new channel, or reports the stored total of a known channel. */
  async takeOffer(nodeId: NodeId, { outpoint, payeeSalt, ...offer }: MessageOf<'offer_stream'>) {
    const { streams, accepter, link, peerLog } = this.#options;
    const channel = outpointKey(outpoint);
    const known = streams.payeeOf(channel);
    const { capacitySatoshis: capacitySat, expiryHeight, payerKey, refundKey, totalMsat, signature } = offer;
    const voucher = { totalMsat, signature };
    if (known?.shop === nodeId) {
      // The offer may carry a higher total than we have stored. We adopt that total only if the channel is closing. If
      // the channel is open, we instead wait for the payer to retransmit the missing payments, so that we also receive
      // the text attached to each payment.
      const isBehind = this.#statusOf(known) === 'closing' && totalMsat > known.voucher.totalMsat;
      // While a stream channel is closing, the payer may raise the total paid only once, because each increase can cost
      // us the fee of a new closing transaction. `lateMsat` is set after the first increase.
      if (!isBehind || known.lateMsat !== undefined) return this.sendTotal(known);
      if (!this.#questions.take(nodeId)) return link.refuse(nodeId, outpoint, TOO_MANY_REQUESTS);
      return this.sendTotal(await accepter.recover(known, voucher));
    }
    if (this.#offered.has(channel)) return;
    if (!this.#questions.take(nodeId)) return link.refuse(nodeId, outpoint, TOO_MANY_REQUESTS);
    if (this.#channelsOf(nodeId) >= MAX_CHANNELS_OF_PEER)
      return link.refuse(nodeId, outpoint, peerText`expected at most ${MAX_CHANNELS_OF_PEER} channels of one peer`);
    this.#offered.set(channel, nodeId);
    try {
      const terms = { outpoint, capacitySat, expiryHeight, payerKey, refundKey };
      // We do not know this stream channel, so the offer should say that nothing has been paid yet. If `totalMsat` is
      // above zero, the payer implies that we accepted the channel earlier and have since lost our record of it.
      const isServed = totalMsat > 0n;
      this.sendTotal(await accepter.accept({ terms, payeeSalt, voucher, shop: nodeId, isServed }));
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      peerLog(nodeId)?.info({ peer: nodeId, channel, code: error.code }, 'a stream channel was refused');
      const reason = error instanceof StreamRefusal ? error.peerText : peerText`it cannot be checked now`;
      link.refuse(nodeId, outpoint, reason);
    } finally {
      this.#offered.delete(channel);
    }
  }

  takePayment(nodeId: NodeId, message: MessageOf<'stream_payment' | 'close_stream'>): void {
    const { streams, link } = this.#options;
    const { outpoint, totalMsat, signature } = message;
    const channel = outpointKey(outpoint);
    if (streams.payeeOf(channel)?.shop !== nodeId)
      return link.refuse(nodeId, outpoint, peerText`no open stream channel of this payer has this outpoint`);
    const inbox = this.#inboxes.get(channel) ?? new PaymentInbox((batch) => this.#take(channel, nodeId, batch));
    this.#inboxes.set(channel, inbox);
    const text = message.type === 'stream_payment' ? message.text : undefined;
    void inbox.add({ totalMsat, signature, text, close: message.type === 'close_stream' });
  }

  /** Sends the payer our stored total, and whether we accept further payments. */
  sendTotal(stream: PayeeStream): void {
    const { terms, voucher, shop } = stream;
    const status = STREAM_STATUS[this.#statusOf(stream)];
    this.#options.link.send(shop, { type: 'stream_total', outpoint: terms.outpoint, status, ...voucher });
  }

  /**
   * Notifies the payer that the channel has opened or is closing. If we are currently writing payments to the database,
   * we send nothing, because the acknowledgment of those payments will carry the new status. A message sent now would
   * report the old total, and the payer would conclude that we had rejected the payments.
   */
  stateChanged(stream: PayeeStream): void {
    if (this.#inboxes.get(outpointKey(stream.terms.outpoint))?.isBusy !== true) this.sendTotal(stream);
  }

  ended({ terms }: PayeeStream): void {
    this.#inboxes.delete(outpointKey(terms.outpoint));
  }

  /**
   * Processes a batch of payments. Each payment carries the channel's cumulative total, so we only need to verify and
   * store the highest total.
   */
  async #take(channel: string, nodeId: NodeId, batch: readonly Arrived[]): Promise<void> {
    const { streams, dispatcher, link, peerLog, blockHeight } = this.#options;
    const before = streams.payeeOf(channel);
    if (before === undefined) return;
    const close = batch.some((payment) => payment.close);
    const { totalMsat, signature } = batch.reduce((a, b) => (b.totalMsat > a.totalMsat ? b : a));
    const voucher = { totalMsat, signature };
    // A `close_stream` message also carries a total, and we check it by the same rule as a payment. The new total must
    // be higher than our stored total, and the stream channel must still accept payments.
    const pays = (stream: PayeeStream): boolean =>
      this.#statusOf(stream) === 'open' && totalMsat > stream.voucher.totalMsat;
    const isPayment = pays(before);
    if (!isPayment && !close) return this.sendTotal(before);
    if (isPayment && !isSigned(before.terms, voucher))
      return link.refuse(
        nodeId,
        before.terms.outpoint,
        peerText`the signature is not that of a total of ${totalMsat} msat`,
      );
    try {
      const { after, raisedFromMsat } = await dispatcher.inTurn(() => {
        // Read the channel again. While we waited for this turn, a new block or the node's owner may have triggered a
        // close.
        const stream = streams.payeeOf(channel);
        if (stream?.shop !== nodeId) return {};
        const isPaid = isPayment && pays(stream);
        const paid = isPaid ? raised(stream, voucher, blockHeight(), streams.steps) : stream;
        const next = close ? askedToClose(paid, streams.steps) : paid;
        streams.put(next);
        return { after: next, raisedFromMsat: isPaid ? stream.voucher.totalMsat : undefined };
      });
      if (after === undefined) return;
      if (raisedFromMsat !== undefined) this.#announce(channel, nodeId, batch, raisedFromMsat);
      // Look up the channel again instead of relying on `after`, because another component may have closed the channel
      // later in the same turn.
      this.sendTotal(streams.payeeOf(channel) ?? after);
    } catch (error) {
      // Nothing was stored, but the payments are not lost. The payer retransmits them after a reconnect. Totals are
      // cumulative, so the payer's next payment also includes these amounts.
      peerLog(nodeId)?.warn(
        { peer: nodeId, channel, err: error },
        'payments over a stream channel could not be written',
      );
    }
  }

  #announce(channel: string, nodeId: NodeId, batch: readonly Arrived[], beforeMsat: Msat): void {
    let paidMsat = beforeMsat;
    for (const { totalMsat, text } of batch) {
      if (totalMsat <= paidMsat) continue;
      this.#options.onPayment({ channel, nodeId, amountMsat: totalMsat - paidMsat, totalMsat, text });
      paidMsat = totalMsat;
    }
  }

  #statusOf({ state, terms }: PayeeStream): keyof typeof STREAM_STATUS {
    const { streams, blockHeight, isChainOld } = this.#options;
    if (state === 'funding') return 'waiting';
    const isServed = blockHeight() < terms.expiryHeight - streams.steps.margins.serviceEndsBlocks;
    if (state !== 'open' || !isServed) return 'closing';
    return isChainOld() ? 'waiting' : 'open';
  }

  #channelsOf(nodeId: NodeId): number {
    const theirs = this.#options.streams.all().filter((stream) => stream.role === 'payee' && stream.shop === nodeId);
    return theirs.length + [...this.#offered.values()].filter((payer) => payer === nodeId).length;
  }
}

const TOO_MANY_REQUESTS = peerText`too many requests: try again in a minute`;

/** A payment or close request received from the payer. */
export interface Arrived extends Voucher {
  readonly text: Uint8Array | undefined;
  readonly close: boolean;
}

/**
 * The maximum number of queued payments per channel. A payer that follows the protocol never has more than this many
 * unacknowledged payments.
 */
const MAX_WAITING = 1_000;

/**
 * Batches the payments of one channel. Payments that arrive while a batch is being written form the next batch. No
 * matter how fast the payer sends, only one signature check and one database commit are in progress at a time.
 */
class PaymentInbox {
  readonly #take: (batch: readonly Arrived[]) => Promise<void>;
  #waiting: Arrived[] = [];
  #isBusy = false;

  /** `take` must not reject. */
  constructor(take: (batch: readonly Arrived[]) => Promise<void>) {
    this.#take = take;
  }

  /** Whether a batch of payments is being written to the database. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  async add(payment: Arrived): Promise<void> {
    // If the queue is full, replace its last payment with the new payment. No money is lost, because totals are
    // cumulative.
    if (this.#waiting.length >= MAX_WAITING) this.#waiting.pop();
    this.#waiting.push(payment);
    if (this.#isBusy) return;
    this.#isBusy = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      await this.#take(batch);
    }
    this.#isBusy = false;
  }
}
