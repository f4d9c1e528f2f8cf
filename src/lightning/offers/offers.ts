import { offerMachine, type OfferState } from '../../../machines/offer/offer.machine.ts';
import { stepOffer, type OfferData, type OfferEffect, type OfferEvent } from '../../../machines/offer/offer.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { OfferError } from '../../../protocols/offer/errors.ts';
import { checkRequest, decodeInvoiceRequest, type InvoiceRequest } from '../../../protocols/offer/invoice-request.ts';
import { chainsFor, encodeOffer, offerId, readOffer, writeOffer, type Offer } from '../../../protocols/offer/offer.ts';
import { fromText } from '../../../protocols/offer/text.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import type { Msat } from '../../../protocols/units.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { invoicedMsat, minorUnitsOf, type FiatPrice } from '../../common/currencies.ts';
import { RateLimiter, type Rate } from '../../common/runtime/rate-limiter.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { Content, Received } from '../onion-messages/types.ts';
import { checkAmount, DEFAULT_EXPIRY_SECONDS } from '../payments/receiving/invoice-maker.ts';
import { PRICED_EXPIRY_SECONDS, RateError, type Conversion } from '../rates/rate.ts';
import { cameAsNamed, expiryOf, keyOf, METADATA_BYTES, newAddress, type CodeTerms } from './address.ts';
import { CodeActors } from './code-actors.ts';
import { CodeStore, type Code, type CodeTable } from './code-store.ts';
import { OffersError } from './errors.ts';
import { fiatPriceOf } from './offer-price.ts';
import { contextOf, type Surroundings } from './options.ts';
import { readOrRefuse, refusal, reply } from './replies.ts';
import type { RequestedInvoices } from './requested-invoices.ts';

export type OwnOffer = Code<OfferState> & OfferData;

export interface OfferTerms extends CodeTerms {
  /** The price of one item. If left out, the payer chooses the amount. */
  readonly amountMsat?: Msat | undefined;
  /** The price of one item in another currency, in place of the amount. */
  readonly price?: FiatPrice | undefined;
  /** A payer may buy up to so many items with one invoice, or with 0 any number. If left out, there is one item. */
  readonly maxQuantity?: number | undefined;
  readonly isSingleUse?: boolean | undefined;
}

/** An invoice repeats all fields of its request. So a request may add no more bytes than this to its offer. */
export const MAX_ADDED_BYTES = 2_048;

/** A stranger can ask for invoices that cannot be made, and must not fill the log that way. */
const WARNINGS_RATE: Rate = { burst: 1, perSecond: 1 / 60 };

interface OfferRow {
  readonly is_single_use: number;
  readonly uses: number;
  readonly received_msat: Msat;
}

export const OFFER_TABLE: CodeTable<OwnOffer, OfferRow> = {
  name: 'offers',
  chart: offerMachine,
  read: readOffer,
  expiring: 'active',
  toColumns: (offer) => ({ is_single_use: offer.isSingleUse, uses: offer.uses, received_msat: offer.receivedMsat }),
  fromColumns: (row) => ({ isSingleUse: row.is_single_use === 1, uses: row.uses, receivedMsat: row.received_msat }),
};

const purposeOf = ({ offerMetadata = new Uint8Array() }: Offer) => ({ kind: 'offer', data: offerMetadata }) as const;

/** The offers of this node. It answers the invoice requests for them, and counts their payments. */
export class Offers {
  readonly store: CodeStore<OwnOffer, OfferRow>;
  readonly actors: CodeActors<OwnOffer, OfferEvent, OfferEffect>;
  readonly #node: Surroundings;
  readonly #invoices: RequestedInvoices;
  readonly #warnings: RateLimiter;

  constructor(node: Surroundings, invoices: RequestedInvoices, publish: (offer: OwnOffer) => void) {
    this.#node = node;
    this.#invoices = invoices;
    this.#warnings = new RateLimiter(node.clock, WARNINGS_RATE, 1);
    this.store = new CodeStore(node.database, OFFER_TABLE);
    this.actors = new CodeActors<OwnOffer, OfferEvent, OfferEffect>({
      ...node,
      store: this.store,
      step: (offer, event) => stepOffer(offer.state, offer, event),
      publish,
    });
  }

  /** Makes an offer. Rejects with `OffersError`, `PaymentError` or `RateError`. */
  async create(terms: OfferTerms): Promise<OwnOffer> {
    const { inTurnApi, signer, clock, randomBytes, chainHash } = this.#node;
    const { amountMsat, price, description, maxQuantity, isSingleUse = false, label, tokenId } = terms;
    if (amountMsat !== undefined) checkAmount(amountMsat);
    if ((amountMsat ?? price) !== undefined && description === undefined)
      throw new OffersError('offer_invalid', 'an offer with an amount needs a description of what it is for');
    // The owner must learn now, and not from a payer, that the price cannot be converted.
    if (price !== undefined) checkAmount(invoicedMsat(price, (await this.#node.rates.get(price.currency)).rate));
    const offerMetadata = randomBytes(METADATA_BYTES);
    const { key, paths } = newAddress(this.#node, purposeOf({ offerMetadata }), terms.isBlinded);
    const createdAtMs = clock.now();
    const { absoluteExpiry, expiresAtMs } = expiryOf(createdAtMs, terms.expirySeconds);
    const fields: Offer = {
      offerChains: chainsFor(chainHash),
      offerMetadata,
      offerCurrency: price?.currency,
      offerAmount: price === undefined ? amountMsat : minorUnitsOf(price),
      offerDescription: description,
      offerAbsoluteExpiry: absoluteExpiry,
      offerPaths: paths,
      offerIssuer: terms.issuer,
      offerQuantityMax: maxQuantity === undefined ? undefined : BigInt(maxQuantity),
      offerIssuerId: signer.publicKey(key),
    };
    const code = { id: hexOf(offerId(fields)), text: writeOffer(fields), label, tokenId, createdAtMs, expiresAtMs };
    const offer: OwnOffer = { ...code, state: 'active', isSingleUse, uses: 0, receivedMsat: 0n };
    await inTurnApi.command(() => this.actors.set(offer));
    return offer;
  }

  /** Withdraws an offer and its unpaid invoices. An offer that is over already stays as it is. */
  disable(offer: OwnOffer): Promise<OwnOffer> {
    return this.#node.inTurnApi.command(() => {
      this.#send(offer.id, { type: 'disable' });
      return this.actors.get(offer.id) ?? offer;
    });
  }

  /** Counts a change of what an invoice has received. It runs in the turn of that change. */
  received(paymentHash: Uint8Array, beforeMsat: Msat, nowMsat: Msat): void {
    const id = this.#invoices.offerOf(paymentHash);
    if (id === undefined) return;
    if (nowMsat > beforeMsat) this.#send(id, { type: 'paid', amountMsat: nowMsat - beforeMsat });
    else this.#send(id, { type: 'takenBack', amountMsat: beforeMsat - nowMsat, isAll: nowMsat === 0n });
  }

  /** Answers an `invoice_request`, once the invoice is on disk (BOLT 12, "Requirements for Invoice Requests"). */
  async requested(message: Received): Promise<void> {
    if (message.replyPath === undefined) return;
    const request = readOrRefuse(this.#node, message, () => decodeInvoiceRequest(message.content.value));
    if (request === undefined || !cameAsNamed(message, purposeOf(request), request.offerPaths)) return;
    const id = hexOf(offerId(request));
    const offer = this.store.get(id);
    if (offer === undefined) return reply(this.#node, message, refusal(peerText`this node has no such offer`));
    // A turn cannot wait for a rate. The id covers the currency, so no stranger chooses what the sources are asked.
    const asked = offer.state === 'active' ? fiatPriceOf(request, request.invreqQuantity) : undefined;
    const price = asked && (await this.#converted(asked));
    const answer = await this.#node.inTurnApi.begin(() =>
      this.#answer(id, request, message.content.value.length, price),
    );
    if (answer !== undefined) reply(this.#node, message, answer);
  }

  /** Returns undefined if there is no rate now. `Rates` tells the owner why. */
  async #converted({ amount, currency }: FiatPrice): Promise<Conversion | undefined> {
    try {
      return { amount, ...(await this.#node.rates.get(currency)) };
    } catch (error) {
      if (error instanceof RateError) return undefined;
      throw error;
    }
  }

  #answer(id: string, request: InvoiceRequest, requestBytes: number, price?: Conversion): Content | undefined {
    const [effect] = this.#send(id, { type: 'requested' });
    if (effect?.type === 'refuse') return refusal(effect.reason);
    const offer = this.actors.get(id);
    if (effect?.type !== 'invoice' || offer === undefined) return undefined;
    if (requestBytes > encodeOffer(request).length + MAX_ADDED_BYTES)
      return refusal(peerText`the request adds more than ${MAX_ADDED_BYTES} bytes to the offer: shorten its note`);
    try {
      return { type: CONTENT_TYPES.invoice, value: fromText('lni', this.#invoiceFor(offer, request, price)) };
    } catch (error) {
      if (error instanceof OfferError) return refusal(error);
      if (!(error instanceof RunnelError) || error instanceof StorageError) throw error;
      const level = this.#warnings.take('') ? 'warn' : 'debug';
      this.#node.logger[level]({ offer: id }, `a request for an offer got no invoice: ${error.message}`);
      return refusal(peerText`the issuer cannot take a payment now: try again later`);
    }
  }

  /** Returns the text of the invoice. A request that is repeated gets the same one, unless nobody can pay that. */
  #invoiceFor(
    { id, text, tokenId, expiresAtMs = Infinity }: OwnOffer,
    request: InvoiceRequest,
    price?: Conversion,
  ): string {
    const context = contextOf(this.#node);
    const amountMsat = checkRequest(request, readOffer(text), context, price && invoicedMsat(price, price.rate));
    const usualSeconds = price === undefined ? DEFAULT_EXPIRY_SECONDS : PRICED_EXPIRY_SECONDS;
    const earlier = this.#invoices
      .forRequest(request)
      .find(({ status }) => status !== 'expired' && status !== 'canceled');
    const { invoice = '' } =
      earlier ??
      this.#invoices.create(request, {
        amountMsat,
        expirySeconds: Math.min(usualSeconds, Math.ceil((expiresAtMs - context.nowMs) / 1_000)),
        tokenId,
        key: keyOf(purposeOf(request), request.offerPaths),
        offerId: id,
        ...(price && { price }),
      });
    return invoice;
  }

  /** Gives an event to an offer's chart. The caller performs the effects that answer a request. */
  #send(id: string, event: OfferEvent): readonly OfferEffect[] {
    const effects = this.actors.send(id, event);
    for (const effect of effects) {
      if (effect.type === 'withdrawInvoices') this.#invoices.withdraw(id);
      if (effect.type === 'unexpected')
        this.#node.onUnexpected({
          actor: 'offer',
          key: id,
          state: this.actors.get(id)?.state ?? '',
          event: effect.event,
        });
    }
    return effects;
  }
}
