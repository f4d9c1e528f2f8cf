import type { StreamTerms, Voucher } from '../../../../machines/stream/terms.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import { STREAM_STATUS } from '../../../../protocols/wire/streams.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { StreamError } from '../errors.ts';
import { VoucherSigner } from '../voucher-signer.ts';
import type { PeerLink } from './peer-link.ts';
import { PendingRequests } from './pending-requests.ts';

interface Unanswered {
  readonly message: MessageOf<'stream_payment'>;
  readonly taken: () => void;
  readonly failed: (error: Error) => void;
}

export interface PaidChannelOptions {
  readonly channelIndex: number;
  readonly nodeId: NodeId;
  readonly terms: StreamTerms;
  readonly payeeSalt: Uint8Array;
  readonly payerSecret: Uint8Array;
  readonly link: PeerLink;
  readonly clock: Clock;
}

const MAX_UNANSWERED = 1_000;
const TIMEOUT_MS = 30_000;

/** The payer's protocol session for one stream channel to a peer. This state is not persisted. */
export class PaidChannel {
  readonly channelIndex: number;
  readonly nodeId: NodeId;
  readonly #options: PaidChannelOptions;
  readonly #signer: VoucherSigner;
  readonly #closings: PendingRequests<void>;
  /** Unacknowledged payments, oldest first. They are retransmitted after a reconnect. */
  #unanswered: Unanswered[] = [];
  #status: 'silent' | 'waiting' | 'open' | 'closing' = 'silent';
  #refusal: StreamError | undefined;

  constructor(options: PaidChannelOptions) {
    this.channelIndex = options.channelIndex;
    this.nodeId = options.nodeId;
    this.#options = options;
    this.#signer = new VoucherSigner(options.terms, options.payerSecret);
    this.#closings = new PendingRequests(options.clock);
  }

  hasSigned(voucher: Voucher): boolean {
    return this.#signer.hasSigned(voucher);
  }

  /**
   * Sends `offer_stream`, unless the peer has already accepted the channel. `signedMsat` is the total that we have
   * signed so far. The peer responds with the total that it has stored.
   */
  offer(signedMsat: Msat): void {
    if (this.#status === 'open' || this.#status === 'closing') return;
    const { link, terms, payeeSalt } = this.#options;
    const { outpoint, capacitySat: capacitySatoshis, expiryHeight, payerKey, refundKey } = terms;
    const rest = { payerKey, refundKey, payeeSalt, ...this.#signer.sign(signedMsat) };
    link.send(this.nodeId, { type: 'offer_stream', outpoint, capacitySatoshis, expiryHeight, ...rest });
  }

  /** Throws `StreamError` if the peer does not accept payments now. */
  requireOpen(): void {
    if (this.#status === 'closing') throw closing(this.nodeId);
    if (this.#refusal !== undefined) throw this.#refusal;
    if (this.#status === 'waiting')
      throw new StreamError(
        'stream_waiting',
        `${this.nodeId} wants more confirmations of the stream channel, or lacks the latest blocks`,
      );
    if (this.#status !== 'open')
      throw new StreamError('stream_waiting', `${this.nodeId} has not accepted the stream channel yet`);
    if (this.#unanswered.length >= MAX_UNANSWERED)
      throw new StreamError('stream_busy', `${MAX_UNANSWERED} payments await acknowledgment by ${this.nodeId}`);
  }

  /**
   * Pays the peer by signing and sending a new total. The caller must have stored `totalMsat` first. Resolves when the
   * peer confirms that it has stored the total too.
   */
  pay(totalMsat: Msat, text: Uint8Array | undefined): Promise<void> {
    const { clock, link, terms } = this.#options;
    if (this.#status === 'closing') return Promise.reject(closing(this.nodeId));
    const voucher = this.#signer.sign(totalMsat);
    const message = { type: 'stream_payment', outpoint: terms.outpoint, ...voucher, ...(text && { text }) } as const;
    return new Promise((resolve, reject) => {
      const cancel = clock.setTimer(TIMEOUT_MS, () => reject(unanswered(this.nodeId, totalMsat)));
      this.#unanswered.push({
        message,
        taken: () => (cancel(), resolve()),
        failed: (error) => (cancel(), reject(error)),
      });
      if (this.#status === 'open') link.send(this.nodeId, message);
    });
  }

  /** Asks the peer to close. Resolves once the peer is closing the channel. */
  close(totalMsat: Msat): Promise<void> {
    const { link, terms } = this.#options;
    const { nodeId } = this;
    if (this.#status === 'closing') return Promise.resolve();
    link.send(nodeId, { type: 'close_stream', outpoint: terms.outpoint, ...this.#signer.sign(totalMsat) });
    return this.#closings.next(
      TIMEOUT_MS,
      () => new StreamError('stream_no_answer', `${nodeId} did not respond to the request to close the stream channel`),
    );
  }

  /**
   * Handles a report from the payee, which gives the stream channel's `status` and the total that the payee has stored
   * (`totalMsat`). `signedMsat` is the total that we have signed.
   */
  answered(status: number, totalMsat: Msat, signedMsat: Msat): void {
    const isTaken = ({ message }: Unanswered): boolean => message.totalMsat <= totalMsat;
    for (const payment of this.#unanswered) if (isTaken(payment)) payment.taken();
    this.#unanswered = this.#unanswered.filter((payment) => !isTaken(payment));
    if (this.#status === 'closing') return;
    this.#refusal = undefined;
    if (status === STREAM_STATUS.waiting) {
      this.#status = 'waiting';
    } else if (status === STREAM_STATUS.open) {
      const isNew = this.#status !== 'open';
      this.#status = 'open';
      if (isNew && totalMsat < signedMsat) this.#sendAgain(signedMsat);
    } else {
      this.#status = 'closing';
      this.#failAll(closing(this.nodeId));
      this.#closings.answerAll();
    }
  }

  /**
   * Handles `stream_refused` by blocking new payments until the peer accepts the channel again. Unacknowledged payments
   * stay pending, because we have signed them and the peer may still claim them. If we reported them as failed, the
   * caller might retry and pay twice.
   */
  refused(reason: string): void {
    this.#refusal = new StreamError('stream_refused', `${this.nodeId} refuses the stream channel: ${reason}`);
    if (this.#status === 'open') this.#status = 'silent';
    this.#closings.refuseAll(this.#refusal);
  }

  disconnected(): void {
    if (this.#status !== 'closing') this.#status = 'silent';
  }

  /** Rejects all pending payments and close requests. */
  stop(error: Error): void {
    this.#failAll(error);
    this.#closings.refuseAll(error);
  }

  /**
   * Retransmits the payments that the peer missed. After our node restarts, we know only the signed total and not the
   * individual payments. In that case, we send a single `stream_payment` with that total.
   */
  #sendAgain(signedMsat: Msat): void {
    const { link, terms } = this.#options;
    for (const { message } of this.#unanswered) link.send(this.nodeId, message);
    if ((this.#unanswered.at(-1)?.message.totalMsat ?? 0n) >= signedMsat) return;
    link.send(this.nodeId, { type: 'stream_payment', outpoint: terms.outpoint, ...this.#signer.sign(signedMsat) });
  }

  #failAll(error: Error): void {
    const failed = this.#unanswered;
    this.#unanswered = [];
    for (const payment of failed) payment.failed(error);
  }
}

const closing = (nodeId: NodeId): StreamError =>
  new StreamError('stream_closing', `${nodeId} is closing the stream channel, and accepts no more payments over it`);

const unanswered = (nodeId: NodeId, totalMsat: Msat): StreamError =>
  new StreamError(
    'stream_unanswered',
    `${nodeId} has not responded in time; the payment is signed, and will be delivered when the peer reconnects: ` +
      `the new total is ${formatMsat(totalMsat)}`,
    { totalMsat: String(totalMsat) },
  );
