import { sha256 } from '../crypto/hash.ts';
import { OfferError } from './errors.ts';
import { OFFER_FIELDS as FIELDS, type ValuesOf } from './fields.ts';
import { Form } from './form.ts';
import {
  MAINNET,
  namedChain,
  requireChain,
  requireEntries,
  requireKnownFeatures,
  requireUnexpired,
  toMs,
  type Context,
} from './rules.ts';
import { fromText, toText } from './text.ts';

/** An offer is a code that can be paid many times: each payer asks its issuer for an invoice. */
export type Offer = ValuesOf<typeof FIELDS>;

const form = new Form('offer', FIELDS, [
  [1n, 79n],
  [1_000_000_000n, 1_999_999_999n],
]);

export const encodeOffer = (offer: Offer): Uint8Array => form.encode(wellFormed(offer));
export const decodeOffer = (bytes: Uint8Array): Offer => wellFormed(form.decode(bytes));
export const writeOffer = (offer: Offer): string => toText('lno', encodeOffer(offer));
/** Reads `lno1…`. `checkOffer` then tells whether a node can use it. */
export const readOffer = (text: string): Offer => decodeOffer(fromText('lno', text));

/** Returns the offer that a request or an invoice repeats. */
export const offerOf = (answer: Offer): Offer => form.decode(form.encode(answer));

/** Returns the hash of an offer's bytes, also from a request or an invoice. Core Lightning calls it `offer_id`. */
export const offerId = (offer: Offer): Uint8Array => sha256(form.encode(offer));

/** Returns `offerChains` for an offer on one chain. */
export const chainsFor = (chainHash: Uint8Array): Uint8Array[] | undefined => namedChain(chainHash) && [chainHash];

/** Throws unless a node on this chain may answer the offer now (BOLT 12, "Requirements For Offers"). */
export function checkOffer(offer: Offer, { chainHash, nowMs }: Context): void {
  wellFormed(offer);
  requireChain('offer', offer.offerChains ?? [MAINNET], chainHash, FIELDS.offerChains);
  if (offer.offerAbsoluteExpiry === undefined) return;
  requireUnexpired('offer', toMs(offer.offerAbsoluteExpiry), nowMs, FIELDS.offerAbsoluteExpiry);
}

/** Applies the rules that hold on any chain and at any time (BOLT 12, "Requirements For Offers"). */
function wellFormed(offer: Offer): Offer {
  requireKnownFeatures('offer', offer.offerFeatures, FIELDS.offerFeatures);
  requireEntries('offer', offer.offerChains, 'chains', FIELDS.offerChains);
  requireEntries('offer', offer.offerPaths, 'paths', FIELDS.offerPaths);
  if (offer.offerCurrency !== undefined) form.having(offer, 'offerAmount');
  if (offer.offerAmount !== undefined) form.having(offer, 'offerDescription');
  if (offer.offerAmount === 0n) {
    throw new OfferError('bolt12_bad_amount', 'The offer has an amount of zero.', FIELDS.offerAmount);
  }
  if (offer.offerIssuerId === undefined && offer.offerPaths === undefined) {
    const message = 'The offer names neither a node nor a path to ask for an invoice. It may be cut off.';
    throw new OfferError('bolt12_missing_field', message, FIELDS.offerIssuerId);
  }
  return offer;
}
