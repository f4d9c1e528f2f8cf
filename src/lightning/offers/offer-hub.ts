import { hexOf } from '../../../protocols/hex.ts';
import { readInvoiceRequest, requestId } from '../../../protocols/offer/invoice-request.ts';
import type { Bolt12Invoice } from '../../../protocols/offer/invoice.ts';
import { offerId, type Offer } from '../../../protocols/offer/offer.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import type { Received } from '../onion-messages/types.ts';
import { OffersError } from './errors.ts';
import { fetchInvoice, type FetchTerms } from './fetch-invoice.ts';
import { Offers, type OwnOffer } from './offers.ts';
import type { Surroundings } from './options.ts';
import { Payouts, type Payout } from './payouts.ts';
import type { Patience } from './request.ts';
import { RequestedInvoices } from './requested-invoices.ts';
import { offersMigrations } from './schema.ts';
import { SentInvoices, type Collected } from './sent-invoices.ts';

/** The node reads invoice requests at this rate, and as many invoices that it has not asked for. It drops the others. */
export const STRANGERS_RATE: Rate = { burst: 200, perSecond: 50 };
/** No request for an offer of this node is longer, and no invoice with some paths. Longer ones are dropped unread. */
const MAX_MESSAGE_BYTES = 16_384;

export interface OfferHubOptions extends Surroundings {
  /** These two hear of a code that is new or has changed, once that is on disk. They must not throw. */
  readonly publishOffer: (offer: OwnOffer) => void;
  readonly publishPayout: (payout: Payout) => void;
}

/** The node's side of BOLT 12: its own offers and payouts, and its requests for those of others. */
export class OfferHub {
  readonly offers: Offers;
  readonly payouts: Payouts;
  readonly #options: OfferHubOptions;
  readonly #invoices: RequestedInvoices;
  readonly #sent: SentInvoices;

  constructor(options: OfferHubOptions) {
    const { database, desk, messenger, clock } = options;
    database.migrate('offers', offersMigrations);
    this.#options = options;
    this.#invoices = new RequestedInvoices(options);
    this.#sent = new SentInvoices(options, this.#invoices);
    this.offers = new Offers(options, this.#invoices, options.publishOffer);
    this.payouts = new Payouts(options, options.publishPayout);
    const limiter = new RateLimiter(clock, STRANGERS_RATE, 2);
    const handle = (type: bigint, take: (message: Received) => Promise<void>): void =>
      messenger.handle(type, (message) =>
        message.content.value.length <= MAX_MESSAGE_BYTES && limiter.take(String(type)) ? take(message) : undefined,
      );
    handle(CONTENT_TYPES.invoiceRequest, (message) => this.offers.requested(message));
    handle(CONTENT_TYPES.invoice, (message) => this.payouts.invoiced(message));
    desk.listen({
      received: (paymentHash, beforeMsat, nowMsat) => {
        this.offers.received(paymentHash, beforeMsat, nowMsat);
        if (beforeMsat > 0n) return;
        // A request that was paid for was no flood.
        limiter.giveBack(String(CONTENT_TYPES.invoiceRequest), 1);
        desk.afterCommit(() => this.#sent.paid(paymentHash));
      },
      ended: (paymentHash, problem) => this.payouts.ended(paymentHash, problem),
    });
  }

  /** Asks for the invoice of somebody's offer. See `fetchInvoice`. */
  async fetchInvoice(offer: Offer, terms: FetchTerms): Promise<Bolt12Invoice> {
    if (this.offers.store.get(hexOf(offerId(offer))) !== undefined)
      throw new OffersError('code_own', 'this node has made the offer itself, and cannot pay itself');
    return fetchInvoice(this.#options, offer, terms);
  }

  /** Collects somebody's payout. See `SentInvoices.send`. */
  async sendInvoice(text: string, patience: Patience, tokenId?: number): Promise<Collected> {
    const request = readInvoiceRequest(text);
    if (this.payouts.store.get(hexOf(requestId(request))) !== undefined)
      throw new OffersError('code_own', 'this node has made the payout itself, and cannot pay itself');
    return this.#sent.send(request, patience, tokenId);
  }

  persist(): void {
    for (const part of this.#stored) part.persist();
  }

  reset(): void {
    for (const part of this.#stored) part.reset();
  }

  /** Stops all timers. */
  stop(): void {
    this.offers.actors.stop();
    this.payouts.actors.stop();
  }

  get #stored(): readonly { persist(): void; reset(): void }[] {
    return [this.#invoices, this.offers.actors, this.payouts.actors];
  }
}
