import { hexOf } from '../../../protocols/hex.ts';
import { OfferError } from '../../../protocols/offer/errors.ts';
import type { Bip353Name } from '../../../protocols/offer/fields.ts';
import { encodeInvoiceRequest, makeInvoiceRequest } from '../../../protocols/offer/invoice-request.ts';
import {
  checkAnswer,
  checkInvoice,
  decodeBolt12Invoice,
  type Bolt12Invoice,
} from '../../../protocols/offer/invoice.ts';
import type { Offer } from '../../../protocols/offer/offer.ts';
import { CONTENT_TYPES } from '../../../protocols/onion/message-payload.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Destination } from '../onion-messages/types.ts';
import { PaymentError } from '../payments/errors.ts';
import { checkAmount } from '../payments/invoice-maker.ts';
import { METADATA_BYTES } from './address.ts';
import { contextOf, type Surroundings } from './options.ts';
import { Request, type Patience } from './request.ts';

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
export async function fetchInvoice(node: Surroundings, offer: Offer, terms: FetchTerms): Promise<Bolt12Invoice> {
  const { signer, randomBytes, desk } = node;
  const { amountMsat, quantity, payerNote, bip353Name, timeoutSeconds, hangup } = terms;
  if (amountMsat !== undefined) checkAmount(amountMsat);
  else if (offer.offerAmount === undefined)
    throw new PaymentError('amount_missing', 'the offer names no amount, so the payer must');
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
    if (desk.payments.stateOf(invoice.invoicePaymentHash) !== undefined)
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
