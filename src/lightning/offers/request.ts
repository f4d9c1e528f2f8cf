import type { RequestState } from '../../../machines/offer/request.machine.ts';
import { stepRequest, type RequestData, type RequestEvent } from '../../../machines/offer/request.ts';
import { harmless, shortened } from '../../../protocols/harmless-text.ts';
import { OfferError } from '../../../protocols/offer/errors.ts';
import { decodeInvoiceError } from '../../../protocols/offer/invoice-error.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import type { Hangup } from '../../common/hangup.ts';
import { OnionMessageError } from '../onion-messages/errors.ts';
import type { Content, Destination, Received } from '../onion-messages/types.ts';
import { DEFAULT_TIMEOUT_SECONDS } from '../payments/sending/payment-request.ts';
import { OffersError } from './errors.ts';
import type { Surroundings } from './options.ts';

/** The message is sent again after this time, on another way if there is one. */
const REPEAT_MS = 5_000;
/** Each try takes the next path of a code, so a short time limit must not leave only the first one. */
const MIN_TRIES = 3;
/** A stranger's `invoice_error` is cut to so many characters. */
const MAX_ERROR_LENGTH = 300;

/** The caller of a request says how long it waits. */
export interface Patience {
  /** The default is 60 seconds. */
  readonly timeoutSeconds?: number | undefined;
  readonly hangup?: Hangup | undefined;
}

export interface RequestOptions<Answer> extends Patience {
  readonly to: readonly Destination[];
  readonly content: Content;
  /** Errors call the receiver by this name. */
  readonly receiver: string;
  /** Reads an invoice that came over the reply path. Throws `OfferError` if the invoice must not be paid. */
  readonly readInvoice?: (bytes: Uint8Array, to: Destination) => Answer;
}

/** Sends a message of BOLT 12 until its chart ends. */
export class Request<Answer> {
  /** Resolves with the first answer. Rejects with `OffersError`. */
  readonly answer: Promise<Answer>;
  readonly #node: Pick<Surroundings, 'messenger' | 'clock'>;
  readonly #options: RequestOptions<Answer>;
  readonly #outcome = Promise.withResolvers<Answer>();
  readonly #sending = new AbortController();
  readonly #abandon = (): void => this.#step({ type: 'abandon' });
  #cancelTimer = (): void => {};
  #state: RequestState = 'new';
  #data: RequestData = { problem: undefined };

  constructor(node: Pick<Surroundings, 'messenger' | 'clock'>, options: RequestOptions<Answer>) {
    this.#node = node;
    this.#options = options;
    this.answer = this.#outcome.promise;
    this.#step({ type: 'start' });
    if (options.hangup?.hasHappened === true) this.#abandon();
    else options.hangup?.listeners.add(this.#abandon);
  }

  /** Takes what was asked for. It has no effect after the request's end. */
  answered(answer: Answer): void {
    this.#step({ type: 'answered' });
    if (this.#state === 'answered') this.#outcome.resolve(answer);
  }

  #step(event: RequestEvent): void {
    const { state, data, effects } = stepRequest(this.#state, this.#data, event);
    this.#state = state;
    this.#data = data;
    for (const { type } of effects) {
      if (type === 'send') this.#send();
      if (type === 'end') this.#end();
    }
  }

  #send(): void {
    const { to, content, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS } = this.#options;
    const timeoutMs = timeoutSeconds * 1_000;
    const { messenger, clock } = this.#node;
    const tries = Math.max(MIN_TRIES, Math.ceil(timeoutMs / REPEAT_MS));
    // The tries may take longer than their times, since a connection may have to be made for each.
    this.#cancelTimer = clock.setTimer(timeoutMs, () => this.#step({ type: 'timeout' }));
    const accept = (reply: Received, from: Destination): undefined => void this.#take(reply.content, from);
    messenger.ask(to, content, { accept, tries, tryMs: timeoutMs / tries, signal: this.#sending.signal }).then(
      () => this.#step({ type: 'timeout' }),
      (error: unknown) => {
        if (error instanceof OnionMessageError) this.#step({ type: 'unsendable', problem: error.message });
        else this.#fail(error);
      },
    );
  }

  #take({ type, value }: Content, from: Destination): void {
    const { readInvoice } = this.#options;
    try {
      if (type === CONTENT_TYPES.invoiceError) {
        const problem = harmless(shortened(decodeInvoiceError(value).error, MAX_ERROR_LENGTH));
        this.#step({ type: 'invoiceError', problem });
      } else if (type === CONTENT_TYPES.invoice && readInvoice !== undefined) this.answered(readInvoice(value, from));
    } catch (error) {
      if (!(error instanceof OfferError)) throw error;
      this.#step({ type: 'invalidAnswer', problem: error.message });
    }
  }

  /** Ends the request because the node stops. After the request's end, the error is only that of its own abort. */
  #fail(error: unknown): void {
    if (this.#state !== 'asking') return;
    this.#outcome.reject(error);
    this.#abandon();
  }

  #end(): void {
    this.#sending.abort();
    this.#cancelTimer();
    this.#options.hangup?.listeners.delete(this.#abandon);
    if (this.#state !== 'answered') this.#outcome.reject(this.#failure());
  }

  #failure(): OffersError {
    const { receiver, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS } = this.#options;
    const { problem } = this.#data;
    switch (this.#state) {
      case 'refused':
        return new OffersError('request_refused', `${receiver} has refused, and says: ${JSON.stringify(problem)}`);
      case 'invalid':
        return new OffersError('request_invalid_answer', `${receiver} sent an invalid response: ${problem}`);
      case 'unreachable':
        return new OffersError('request_unreachable', `${receiver} cannot be reached: ${problem}`);
      case 'abandoned':
        return new OffersError('request_abandoned', 'the caller has disconnected');
      default:
        return new OffersError('request_unanswered', `${receiver} has not answered within ${timeoutSeconds} s`);
    }
  }
}
