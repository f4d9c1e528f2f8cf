import { hexOf } from '../../../protocols/hex.ts';
import { checkRefund, type InvoiceRequest } from '../../../protocols/offer/invoice-request.ts';
import { fromText } from '../../../protocols/offer/text.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import type { OfferKey } from '../../bitcoin/keys/signer-api.ts';
import { DEFAULT_EXPIRY_SECONDS } from '../payments/invoice-maker.ts';
import type { InvoiceRecord } from '../payments/records.ts';
import { METADATA_BYTES } from './address.ts';
import { OffersError } from './errors.ts';
import { contextOf, type Surroundings } from './options.ts';
import { Request, type Patience } from './request.ts';
import type { RequestedInvoices } from './requested-invoices.ts';

export interface Collected {
  readonly paymentHash: Uint8Array;
  /** This node was paid for the request before, and has sent nothing now. */
  readonly wasPaidBefore: boolean;
}

/** Sends invoices for the payouts of other nodes, and waits for their payments. */
export class SentInvoices {
  readonly #node: Surroundings;
  readonly #invoices: RequestedInvoices;
  /** The requests that wait, by the payment hash of their invoice. */
  readonly #waiting = new Map<string, Request<void>>();

  constructor(node: Surroundings, invoices: RequestedInvoices) {
    this.#node = node;
    this.#invoices = invoices;
  }

  /**
   * Resolves once the payout is paid to this node. Rejects with `OfferError` or `OffersError`. An invoice that was sent
   * stays open then, since its payment may be on its way.
   */
  async send(request: InvoiceRequest, patience: Patience, tokenId: number | undefined): Promise<Collected> {
    const { desk } = this.#node;
    const { paymentHash, status, invoice = '' } = await desk.command(() => this.#invoiceFor(request, tokenId));
    if (status === 'paid') return { paymentHash, wasPaidBefore: true };
    const sent = new Request<void>(this.#node, {
      // BOLT 12, "Requirements for Invoice Requests": the invoice takes the request's paths, if it has any.
      to: request.invreqPaths ?? [hexOf(request.invreqPayerId)],
      content: { type: CONTENT_TYPES.invoice, value: fromText('lni', invoice) },
      receiver: 'the payer',
      ...patience,
    });
    this.#waiting.set(hexOf(paymentHash), sent);
    try {
      await sent.answer;
      return { paymentHash, wasPaidBefore: false };
    } catch (error) {
      if (!(error instanceof OffersError)) throw error;
      // The payer refuses this invoice if it has meanwhile paid that of an earlier call.
      const paid = await desk.command(() => this.#paidFor(request));
      if (paid !== undefined) return { paymentHash: paid.paymentHash, wasPaidBefore: paid.invoice !== invoice };
      const message = `${error.message}. The invoice ${hexOf(paymentHash).slice(0, 16)} is not paid so far`;
      throw new OffersError(error.code, message, { paymentHash: hexOf(paymentHash) });
    } finally {
      this.#waiting.delete(hexOf(paymentHash));
    }
  }

  /** Hears that an invoice is paid, once that is on disk. */
  paid(paymentHash: Uint8Array): void {
    this.#waiting.get(hexOf(paymentHash))?.answered();
  }

  #paidFor(request: InvoiceRequest): InvoiceRecord | undefined {
    return this.#invoices.forRequest(request).find(({ status }) => status === 'paid');
  }

  /** BOLT 12 forbids to send an earlier invoice for such a request, so only a paid one takes the place of a new one. */
  #invoiceFor(request: InvoiceRequest, tokenId: number | undefined): InvoiceRecord {
    const paid = this.#paidFor(request);
    if (paid !== undefined) return paid;
    const { isAnnounced, randomBytes } = this.#node;
    const amountMsat = checkRefund(request, contextOf(this.#node));
    const key: OfferKey = isAnnounced() ? 'node' : { role: 'issuer', metadata: randomBytes(METADATA_BYTES) };
    const terms = { amountMsat, expirySeconds: DEFAULT_EXPIRY_SECONDS, tokenId, key, offerId: undefined };
    return this.#invoices.create(request, terms);
  }
}
