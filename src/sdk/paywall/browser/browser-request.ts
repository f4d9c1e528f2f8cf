/** Tells a person's browser from a program by the headers of Fetch Metadata, which no page can set or remove. */
import type { PaidRequest } from '../http/paid-request.ts';

/** The headers that only the cashier for browsers reads. */
export const BROWSER_HEADERS = ['cookie', 'sec-fetch-site', 'sec-fetch-dest', 'sec-fetch-mode', 'sec-purpose'];

/**
 * - `page`: the person opens an address from the site itself, from a bookmark or by typing
 * - `foreignLink`: another site opens the address, perhaps without the person's wish
 * - `part`: a page of the site loads a picture, a video or the like
 * - `script`: a script of the site makes the request
 */
export type BrowserRequest = 'page' | 'foreignLink' | 'part' | 'script';

/** An app's own login may use the header too. */
export const PAYMENT_CREDENTIAL = /(^|,)\s*(L402|LSAT|Payment)\s/i;

/** Returns undefined for a request that no cookie may pay for. */
export function browserRequestOf(request: PaidRequest): BrowserRequest | undefined {
  const site = request.header('sec-fetch-site');
  // A browser prefetches pages that nobody may ever look at.
  if (site === undefined || request.header('sec-purpose') !== undefined) return undefined;
  // A payer that runs in a page keeps its own credit and budget.
  const authorization = request.header('authorization') ?? '';
  if (PAYMENT_CREDENTIAL.test(authorization) || request.header('idempotency-key') !== undefined) return undefined;
  const destination = request.header('sec-fetch-dest');
  if (site !== 'same-origin' && site !== 'none') {
    // Other requests from there come without cookies, so a payment page would overwrite the cookie of a credit.
    return destination === 'document' && request.method === 'GET' ? 'foreignLink' : undefined;
  }
  if (destination === 'document' || destination === 'iframe') return 'page';
  if (destination !== 'empty') return 'part';
  // A download has no destination, and neither has a page that a service worker passes on.
  return request.header('sec-fetch-mode') === 'navigate' ? 'page' : 'script';
}
