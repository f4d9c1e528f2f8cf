import type { Refund } from '../../../../machines/credit/credit.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { systemClock } from '../../../common/runtime/clock.ts';
import type { Client, Input, Output } from '../../client/client.ts';
import { PaywallError } from '../errors.ts';

/** An unpaid invoice lasts this long. People with a wallet on their phone need some minutes. */
export const INVOICE_SECONDS = 900;
/** A client that waits for a price waits no longer than this for the node. */
const NODE_TIMEOUT_MS = 10_000;
/** The node answers after this time, even if the refund is still in flight. */
const REFUND_SECONDS = 30;

/** The developer hears of payments that the node cannot receive at most once in this time. */
const WARNING_MS = 60_000;
/** The buyer waits while the minimum for that warning is looked up, so the timeout is short. */
const MINIMUM_TIMEOUT_MS = 2_000;

/** The exchange rate by which an amount was found. The node records it with the invoice. */
export type ConvertedAt = Input<'invoice'>['convertedAt'];

export interface SellerInvoice {
  readonly invoice: string;
  /** In hex. */
  readonly paymentHash: string;
  /** Unix time in seconds. */
  readonly expiresAt: number;
  /** The node cannot receive its payment now. */
  readonly unpayable?: true;
}

export interface SellerOptions {
  readonly client: Client;
  /** The node's address or data folder, for messages. */
  readonly place: string;
  /** Hears why the node did not do what the paywall asked, once for each new reason. */
  readonly onProblem: (error: PaywallError) => void;
}

/** How a refund ended. `unknown` means that it may be in flight, and `forbidden` that this request sent nothing. */
export type PaidBack =
  | { readonly status: 'succeeded'; readonly paidMsat: Msat; readonly costMsat: Msat }
  | { readonly status: 'failed' | 'forbidden' | 'unknown' };

/** The seller's node, which creates invoices and pays refunds. While it is offline, the paywall only serves credit. */
export class Seller {
  readonly #options: SellerOptions;
  #lastProblem: string | undefined;
  #warnedAtMs = -Infinity;

  constructor(options: SellerOptions) {
    this.#options = options;
  }

  /** Tells the developer at the start, rather than at the first customer, if the node or the token is of no use. */
  async check(): Promise<void> {
    await this.ask('could not create an invoice', async (client, signal) => {
      const { all, token } = await client.showtoken({}, signal);
      if (all || token?.can.includes('invoice') === true) return;
      throw new Error(
        'the token lacks the invoice permission: create a token with `runnel token create --can invoice,refund`',
      );
    });
  }

  /** Returns undefined if the node makes no invoice now. */
  async invoice(amountMsat: Msat, description: string, convertedAt?: ConvertedAt): Promise<SellerInvoice | undefined> {
    const made = await this.ask('could not create an invoice', (client, signal) =>
      client.invoice({ amountMsat, description, expirySeconds: INVOICE_SECONDS, temporary: true, convertedAt }, signal),
    );
    if (made?.invoice === undefined) return undefined;
    const {
      invoice,
      paymentHash,
      createdAt,
      expiresAt = createdAt + INVOICE_SECONDS,
      unpayable,
    } = await this.noteUnpayable(made);
    return { invoice, paymentHash, expiresAt, ...(unpayable && { unpayable }) };
  }

  /** Returns an open invoice with the route hints of now, or undefined if the node gives no such answer. */
  renew(paymentHash: string): Promise<Output<'renewinvoice'> | undefined> {
    return this.call((client, signal) => client.renewinvoice({ paymentHash }, signal)).then(
      (invoice) => this.noteUnpayable(invoice),
      () => undefined,
    );
  }

  /** Warns the developer if the node cannot receive the payment of an invoice, and returns that invoice. */
  async noteUnpayable<Invoice extends Pick<Output<'invoice'>, 'amountMsat' | 'unpayable' | 'inboundWarning'>>(
    invoice: Invoice,
  ): Promise<Invoice> {
    const { place, onProblem } = this.#options;
    if (invoice.unpayable !== true || systemClock.now() < this.#warnedAtMs + WARNING_MS) return invoice;
    this.#warnedAtMs = systemClock.now();
    const reason = `${invoice.inboundWarning}${await this.#minimumNote(invoice.amountMsat)}`;
    onProblem(new PaywallError('paywall_node', `the node at ${place} cannot serve a buyer: ${reason}`));
    return invoice;
  }

  /** Names the minimum that an amount misses. The node's warning has no amounts unless the token may read. */
  async #minimumNote(amountMsat: Msat | undefined): Promise<string> {
    const range = await this.#options.client
      .receivable({}, AbortSignal.timeout(MINIMUM_TIMEOUT_MS))
      .catch(() => undefined);
    if (amountMsat === undefined || range?.minMsat === undefined || amountMsat >= range.minMsat) return '';
    return `. The amount is ${formatMsat(amountMsat)}, and the minimum that the node can receive now is ${formatMsat(range.minMsat)}`;
  }

  /** Repeating a refund with the same return invoice pays once. */
  async payBack({ paymentHash, returnInvoice, amountMsat }: Refund, signal: AbortSignal): Promise<PaidBack> {
    try {
      const { client } = this.#options;
      const payment = await client.refund(
        { paymentHash, invoice: returnInvoice, amountMsat, timeoutSeconds: REFUND_SECONDS },
        signal,
      );
      if (payment.status !== 'succeeded') return { status: payment.status === 'failed' ? 'failed' : 'unknown' };
      return {
        status: 'succeeded',
        paidMsat: payment.amountMsat,
        costMsat: payment.amountMsat + payment.feeMsat,
      };
    } catch (error) {
      if (!signal.aborted) this.report('could not pay a refund', error);
      const kind = error instanceof ApiError ? error.kind : 'unavailable';
      if (kind === 'unauthorized' || kind === 'forbidden') return { status: 'forbidden' };
      return { status: kind === 'unavailable' || kind === 'internal' ? 'unknown' : 'failed' };
    }
  }

  /**
   * Asks the node for something. If it refuses or does not answer, the developer hears of it, though not at each
   * request, and the result is undefined.
   */
  async ask<T>(problem: string, request: (client: Client, signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
    try {
      const answer = await this.call(request);
      this.#lastProblem = undefined;
      return answer;
    } catch (error) {
      this.report(problem, error);
      return undefined;
    }
  }

  /** Asks the node for something. Throws `ApiError`. */
  call<T>(request: (client: Client, signal: AbortSignal) => Promise<T>): Promise<T> {
    return request(this.#options.client, AbortSignal.timeout(NODE_TIMEOUT_MS));
  }

  /** Tells the developer what the node does not do. The same reason is told once. */
  report(problem: string, error: unknown): void {
    const reason = error instanceof Error ? error.message : String(error);
    const hint = error instanceof ApiError && error.hint !== undefined ? ` (${error.hint})` : '';
    const message = `the node at ${this.#options.place} ${problem}: ${reason}${hint}`;
    if (message === this.#lastProblem) return;
    this.#lastProblem = message;
    this.#options.onProblem(new PaywallError('paywall_node', message, { cause: error }));
  }
}
