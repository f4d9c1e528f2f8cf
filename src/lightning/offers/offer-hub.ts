import { hexOf } from '../../../protocols/hex.ts';
import { OfferError } from '../../../protocols/offer/errors.ts';
import type { Bip353Name } from '../../../protocols/offer/fields.ts';
import {
  checkRefund,
  encodeInvoiceRequest,
  makeInvoiceRequest,
  readInvoiceRequest,
  requestId,
  type InvoiceRequest,
} from '../../../protocols/offer/invoice-request.ts';
import {
  checkAnswer,
  checkInvoice,
  decodeBolt12Invoice,
  type Bolt12Invoice,
} from '../../../protocols/offer/invoice.ts';
import { offerId, type Offer } from '../../../protocols/offer/offer.ts';
import { fromText } from '../../../protocols/offer/text.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { OfferKey } from '../../bitcoin/keys/signer-api.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import type { Destination, Received } from '../onion-messages/types.ts';
import { PaymentError } from '../payments/errors.ts';
import { isBolt12 } from '../payments/in-turn-payments.ts';
import { checkAmount, DEFAULT_EXPIRY_SECONDS } from '../payments/receiving/invoice-maker.ts';
import type { InvoiceRecord } from '../payments/records.ts';
import { METADATA_BYTES } from './address.ts';
import { OffersError } from './errors.ts';
import { Offers, type OwnOffer } from './offers.ts';
import { contextOf, type Surroundings } from './options.ts';
import { Payouts, type Payout } from './payouts.ts';
import { Request, type Patience } from './request.ts';
import { RequestedInvoices } from './requested-invoices.ts';
import { offersMigrations } from './schema.ts';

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
    const { database, inTurnApi, messenger, clock } = options;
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
    inTurnApi.listen({
      received: (paymentHash, beforeMsat, nowMsat) => {
        this.offers.received(paymentHash, beforeMsat, nowMsat);
        if (beforeMsat > 0n) return;
        // A request that was paid for was no flood.
        limiter.giveBack(String(CONTENT_TYPES.invoiceRequest), 1);
        inTurnApi.afterCommit(() => this.#sent.paid(paymentHash));
      },
      ended: (paymentHash, problem, invoice) => {
        if (isBolt12(invoice)) this.payouts.ended(paymentHash, problem);
      },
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

export interface Collected {
  readonly paymentHash: Uint8Array;
  /** This node was paid for the request before, and has sent nothing now. */
  readonly wasPaidBefore: boolean;
}

/** Sends invoices for the payouts of other nodes, and waits for their payments. */
class SentInvoices {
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
    const { inTurnApi } = this.#node;
    const { paymentHash, status, invoice = '' } = await inTurnApi.command(() => this.#invoiceFor(request, tokenId));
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
      const paid = await inTurnApi.command(() => this.#paidFor(request));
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

/** A payer adds this to an offer. */
export interface FetchTerms extends Patience {
  /** The amount for all items together. An offer without a price needs it. */
  readonly amountMsat?: Msat | undefined;
  readonly quantity?: number | undefined;
  readonly payerNote?: string | undefined;
  /** The address by which the offer was found. */
  readonly bip353Name?: Bip353Name | undefined;
}

/**
 * Asks the issuer of an offer for an invoice, and checks it. The invoice is for the amount that was named or else for
 * the offer's price, unless that is in another currency. Rejects with `OfferError`, `OffersError` or `PaymentError`.
 */
async function fetchInvoice(node: Surroundings, offer: Offer, terms: FetchTerms): Promise<Bolt12Invoice> {
  const { signer, randomBytes, inTurnApi } = node;
  const { amountMsat, quantity, payerNote, bip353Name, timeoutSeconds, hangup } = terms;
  if (amountMsat !== undefined) checkAmount(amountMsat);
  else if (offer.offerAmount === undefined)
    throw new PaymentError('amount_missing', 'the offer has no amount, so the payer must specify one');
  const key = { role: 'payer', metadata: randomBytes(METADATA_BYTES) } as const;
  const payer = { metadata: key.metadata, payerId: signer.publicKey(key), payerNote, bip353Name };
  const request = makeInvoiceRequest(
    offer,
    { ...payer, amountMsat, quantity: quantity === undefined ? undefined : BigInt(quantity) },
    contextOf(node),
    (hash) => signer.sign(hash, key),
  );
  const readInvoice = (bytes: Uint8Array, to: Destination): Bolt12Invoice => {
    const invoice = decodeBolt12Invoice(bytes);
    const pathEnd = typeof to === 'string' ? undefined : to.hops.slice(-1).map((hop) => hop.blindedNodeId);
    checkAnswer(invoice, request, pathEnd);
    checkInvoice(invoice, contextOf(node));
    // The earlier payment would pass for the payment of this offer.
    if (inTurnApi.payments.stateOf(invoice.invoicePaymentHash) !== undefined)
      throw new OfferError('bolt12_mismatch', 'The invoice has the payment hash of an earlier payment.');
    return invoice;
  };
  return new Request(node, {
    // BOLT 12, "Requirements For Offers": the request takes the offer's paths, if it has any.
    to: offer.offerPaths ?? (offer.offerIssuerId === undefined ? [] : [hexOf(offer.offerIssuerId)]),
    content: { type: CONTENT_TYPES.invoiceRequest, value: encodeInvoiceRequest(request) },
    receiver: 'the issuer of the offer',
    readInvoice,
    timeoutSeconds,
    hangup,
  }).answer;
}
