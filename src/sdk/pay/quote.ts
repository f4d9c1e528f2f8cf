/** Finds out what is to be paid for a request, and whether it may be. */
import { maxOf, minOf, toMsat, toSatCeil, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { PayError } from './errors.ts';
import { isAllowed, isPrivate } from './hosts.ts';
import { keepsCredit, offerOf, type Offer, type Price } from './offer.ts';
import { plain, UNCACHED, type RepeatableRequest } from './request.ts';
import type { Limits, Terms } from './terms.ts';

/** Writes the `Prefer` header that says how much credit is to be bought at once. */
export const preferCredit = (creditMsat: Msat): string => `credit-msat=${creditMsat}`;

/** Throws `PayError` if the request must not be paid for, whatever credit there is. */
export function checkOffer(
  { url, headers }: RepeatableRequest,
  { price }: Pick<Offer, 'price'>,
  { hosts, perRequestMsat, perSecondMsat }: Limits,
): void {
  const { host } = url;
  if (!isAllowed(hosts, url)) {
    const hint = `add '${host}' to \`budget.hosts\` to pay it`;
    throw new PayError('host_not_allowed', `${host} wants to be paid, but is not among the budget's hosts`, { hint });
  }
  if (!isPrivate(url)) {
    const message = `${host} wants to be paid over plain HTTP, where others could read the credential`;
    throw new PayError('not_https', message, { hint: 'use https:// in the address' });
  }
  if (headers.has('authorization')) {
    const message = `${host} wants to be paid, and the request has an Authorization header, which a payment needs`;
    throw new PayError('authorization_taken', message, { hint: 'leave the header out' });
  }
  if (price !== undefined && price.entryMsat > perRequestMsat) {
    throw tooDear(host, price.entryMsat, perRequestMsat, price);
  }
  if (price?.per === 'second' && perSecondMsat !== undefined && price.rateMsat > perSecondMsat) {
    throw tooDear(host, price.rateMsat, perSecondMsat, price, 'second');
  }
}

/** Tells whether the limits allow a request at this price. */
export const isAffordable = ({ entryMsat, per, rateMsat }: Price, { perRequestMsat, perSecondMsat }: Limits): boolean =>
  entryMsat <= perRequestMsat && (per !== 'second' || perSecondMsat === undefined || rateMsat <= perSecondMsat);

/**
 * Throws `PayError` if this page cannot show a credential to the server that has answered with `response`. A browser asks
 * another site first whether it allows the header (Fetch standard, "CORS-preflight fetch"), and a 402 does not show that.
 */
export async function checkPreflight(
  request: RepeatableRequest,
  response: Response,
  more: Readonly<Record<string, string>>,
  { fetch }: Limits,
): Promise<void> {
  if (response.type !== 'cors') return;
  try {
    // This is no credential, so the answer is another 402.
    void (await fetch(...plain(request, { authorization: 'None', ...more }))).body?.cancel();
  } catch (cause) {
    if (request.signal?.aborted === true) throw cause;
    const message = `${request.url.host} wants to be paid, and does not allow this page to send a credential`;
    const hint = `the server must answer OPTIONS for this path, and allow ${['authorization', ...Object.keys(more)].join(', ')}`;
    throw new PayError('challenge_unusable', message, { hint, cause });
  }
}

/**
 * Sends a request without a credential, to learn its price. Resolves with undefined if it costs nothing. The preference
 * `price-only` keeps it from the handler then.
 */
export async function askPrice(
  request: RepeatableRequest,
  terms: Terms,
  creditMsat?: Msat,
): Promise<Offer | undefined> {
  const more = creditMsat === undefined ? undefined : { prefer: `${preferCredit(creditMsat)}, price-only` };
  const [address, init] = plain(request, more);
  const response = await terms.fetch(address, { ...init, ...UNCACHED });
  void response.body?.cancel();
  const offer = response.status === 402 ? offerOf(response) : undefined;
  if (offer !== undefined) checkOffer(request, offer, terms);
  return offer;
}

/**
 * Returns an offer that may be paid. Asks again for an invoice of another size, if the first one is not for as much
 * credit as is wanted.
 */
export async function chooseOffer(request: RepeatableRequest, offer: Offer, terms: Terms): Promise<Offer> {
  const largestMsat = largestInvoice(terms, offer);
  const wantedMsat = terms.creditMsat ?? minOf(offer.amountMsat, largestMsat);
  if (!keepsCredit(offer.keys) || offer.amountMsat === toMsat(toSatCeil(wantedMsat))) {
    return affordable(request, offer, largestMsat);
  }
  return affordable(request, (await askPrice(request, terms, wantedMsat)) ?? offer, largestMsat);
}

/** Returns the offer, or throws `PayError` `too_dear` if its invoice is larger than that. */
export function affordable({ url }: RepeatableRequest, offer: Offer, largestMsat: Msat): Offer {
  if (offer.amountMsat <= largestMsat) return offer;
  throw tooDear(url.host, offer.amountMsat, largestMsat);
}

/** Credit above the price of a request is paid only to servers that say they keep it. */
export function largestInvoice({ perRequestMsat, creditMsat }: Terms, { keys }: Offer): Msat {
  const priceMsat = toMsat(toSatCeil(perRequestMsat));
  return keepsCredit(keys) && creditMsat !== undefined ? maxOf(priceMsat, creditMsat) : priceMsat;
}

function tooDear(host: string, amountMsat: Msat, largestMsat: Msat, price?: Price, what = 'request'): PayError {
  const [asked, most] = [formatMsat(amountMsat), formatMsat(largestMsat)];
  return new PayError('too_dear', `${host} asks for ${asked}, but the limit per ${what} is ${most}`, {
    hint: `raise ${what === 'second' ? '`maxMsatPerSecond`' : '`budget.perRequestSat`'} if it is worth that`,
    // Errors may be printed as JSON, which has no bigint.
    details: { askedMsat: String(price?.rateMsat ?? amountMsat), per: price?.per ?? 'request' },
  });
}
