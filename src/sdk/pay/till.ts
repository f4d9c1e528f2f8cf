import { everyWayFailed } from '../../common/every-way.ts';
import { PayError } from './errors.ts';
import { settle, type Order } from './settle.ts';
import type { Terms } from './terms.ts';
import { until } from './until.ts';

type State =
  | { readonly state: 'open' }
  | { readonly state: 'paying'; readonly ended: Promise<void> }
  /** A payment may still succeed. No other one is made before its end is known. */
  | { readonly state: 'doubtful'; readonly order: Order; readonly because?: PayError }
  /** The server took money and did not keep its word. It gets no more. */
  | { readonly state: 'closed'; readonly because: PayError };

export interface TillOptions {
  readonly host: string;
  readonly terms: Terms;
  /** Gets what a payment bought whose end was unknown for a while. */
  readonly onLatePayment: (order: Order, preimage: string) => void;
}

/** Makes the payments to one server, one after another. */
export class Till {
  readonly #options: TillOptions;
  #state: State = { state: 'open' };

  constructor(options: TillOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#state.state === 'closed';
  }

  /** Pays the server no more, and returns the reason. */
  close(because: PayError): PayError {
    this.#state = { state: 'closed', because };
    return because;
  }

  expectOpen(): void {
    if (this.#state.state !== 'closed') return;
    const { because } = this.#state;
    const message = `the payer no longer pays ${this.#options.host}, since ${because.reason}`;
    throw new PayError(because.code, message, { hint: 'make a new payer to try again', cause: because });
  }

  /** Resolves when no payment is being made. */
  async idle(): Promise<void> {
    while (this.#state.state === 'paying') await this.#state.ended;
  }

  /** Notes a payment that another program began. */
  awaitEndOf(order: Order): void {
    if (this.#state.state === 'open') this.#state = { state: 'doubtful', order };
  }

  /**
   * Returns undefined if a payment may begin now. Otherwise returns a promise for the end of the one before it, which
   * rejects with `PayError` `payment_unknown` if that does not end in time.
   */
  waitForOthers(signal: AbortSignal | undefined): Promise<void> | undefined {
    const now = this.#state;
    if (now.state === 'doubtful') return this.pay(() => this.#resolveDoubt(now.order), signal);
    if (now.state !== 'paying') return undefined;
    return until(now.ended, signal).then(() => {
      // Whoever waited for a payment does not wait for it a second time.
      if (this.#state.state === 'doubtful' && this.#state.because !== undefined) throw this.#state.because;
    });
  }

  /**
   * Runs what leads to a payment. If the signal is aborted, the payment goes on. `heldBy` returns what the next payment
   * must wait for beside the end of this one.
   */
  pay<Result>(
    run: () => Promise<Result>,
    signal: AbortSignal | undefined,
    heldBy: (result: Result) => Promise<void> | undefined = () => undefined,
  ): Promise<Result> {
    const running = run();
    const ended = running
      .then(heldBy)
      .catch(() => undefined)
      .then(() => {
        if (this.#state.state === 'paying') this.#state = { state: 'open' };
      });
    this.#state = { state: 'paying', ended };
    return until(running, signal);
  }

  /** Has the node pay an order, and resolves with the preimage. To be called while `pay` runs. */
  async settle(order: Order, isDoubtful = false): Promise<string> {
    try {
      const { host, terms } = this.#options;
      const { preimage, feeMsat } = await settle(order, isDoubtful, terms);
      terms.day.notePayment(order.paymentHash, host, order.amountMsat + feeMsat);
      return preimage;
    } catch (error) {
      if (error instanceof PayError && error.code === 'payment_unknown' && this.#state.state === 'paying') {
        this.#state = { state: 'doubtful', order, because: error };
      }
      throw error;
    }
  }

  /** Like `settle`, but goes on to the next order once a payment has failed for good. */
  async settleOne<Way extends Order>(
    orders: readonly Way[],
  ): Promise<{ readonly order: Way; readonly preimage: string }> {
    const causes: [string, string][] = [];
    for (const order of orders) {
      try {
        return { order, preimage: await this.settle(order) };
      } catch (error) {
        const isFinal = error instanceof PayError && ['payment_failed', 'challenge_unusable'].includes(error.code);
        if (!isFinal || orders.length === 1) throw error;
        causes.push(['a challenge', error.reason]);
      }
    }
    throw new PayError('payment_failed', everyWayFailed(causes), {
      hint: '`runnel payments --status failed` shows what was tried',
    });
  }

  async #resolveDoubt(order: Order): Promise<void> {
    try {
      this.#options.onLatePayment(order, await this.settle(order, true));
    } catch (error) {
      // A payment that has failed for good takes no money, so another one may be made.
      if (error instanceof PayError && error.code === 'payment_unknown') throw error;
    }
  }
}
