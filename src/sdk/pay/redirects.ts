/**
 * Follows redirects. Each address may cost something and has a receipt of its own, so the payer follows them by itself
 * where it can. A page cannot: there `redirect: 'manual'` hides the answer, and only the last one is seen.
 */
import { PayError } from './errors.ts';
import type { PaidResponse } from './payment.ts';
import { IS_PAGE, type RepeatableRequest } from './request.ts';

/** The limit of the Fetch standard, "HTTP-redirect fetch". */
export const MOST_REDIRECTS = 20;

const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** `fetch` itself sends these headers to no other origin. */
const SECRETS = ['authorization', 'cookie', 'proxy-authorization', 'host'];
const OF_THE_BODY = ['content-encoding', 'content-language', 'content-length', 'content-location', 'content-type'];

/** Returns the request such that its redirects are seen, if they can be. `integrity` would be checked for each of them. */
export function showingRedirects(request: RepeatableRequest): RepeatableRequest {
  const { init } = request;
  return IS_PAGE || init.integrity ? request : { ...request, init: { ...init, redirect: 'manual' } };
}

/** Tells whether `fetch` has had a redirect whose receipt, if it had one, the payer does not see. */
export const hidesRedirect = ({ through }: RepeatableRequest, { redirected, type }: Response): boolean =>
  (redirected && through === undefined) || type === 'opaqueredirect';

/** Tells whether an answer comes from the origin of an address. */
export const isOfOrigin = ({ url }: Response, { origin }: URL): boolean => url.startsWith(`${origin}/`);

/**
 * Returns the request that a redirect asks for, or undefined for any other answer. These are the steps of the Fetch
 * standard, "HTTP-redirect fetch". Throws `TypeError`, as `fetch` does, if it cannot or must not be followed.
 */
export function redirectOf(
  request: RepeatableRequest,
  { status, headers, payment }: PaidResponse,
  mode: RequestInit['redirect'],
): RepeatableRequest | undefined {
  const location = mode !== 'manual' && REDIRECTS.has(status) ? headers.get('location') : null;
  if (location === null) return undefined;
  if (mode === 'error') throw new TypeError(`${request.url.host} redirects the request, and \`redirect\` is 'error'`);
  // Servers send the characters of an address in UTF-8, and a header has one character for each byte.
  const address = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const url = URL.canParse(address, request.url.href) ? new URL(address, request.url) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) {
    throw new TypeError(`${request.url.host} redirects to an address without http:// or https://`);
  }
  const next = sentOn(request, url, payment !== undefined);
  const { method } = request;
  if (status === 303 ? method === 'GET' || method === 'HEAD' : status > 303 || method !== 'POST') return next;
  for (const name of OF_THE_BODY) next.headers.delete(name);
  return { ...next, method: 'GET', init: { ...next.init, body: null } };
}

/**
 * Returns the request for the address that answered, after redirects that `fetch` has followed. `paid` is what the first
 * address has cost. Throws `PayError` if the last one cannot be paid.
 */
export function followed(
  request: RepeatableRequest,
  response: Response,
  paid: PaidResponse['payment'],
): RepeatableRequest {
  const { method } = request;
  const url = new URL(response.url);
  const wasPaid = paid !== undefined && paid.msat > 0n;
  if (method === 'GET' || method === 'HEAD') return sentOn(request, url, wasPaid);
  // Nobody knows with which method it arrived. But the first address repeats its redirect for the same key, for free.
  if (wasPaid && url.origin === request.url.origin) return { ...request, url, through: request.url };
  const message = `the ${method} request was redirected to ${url.href}, which wants to be paid`;
  const payment = wasPaid ? { paymentHash: paid.paymentHash || undefined, amountMsat: paid.msat } : undefined;
  throw new PayError('redirected', message, { hint: 'send the request to that address', payment });
}

/** A key belongs to one address. The next one follows from it, so that a caller who repeats the request pays once. */
function sentOn(request: RepeatableRequest, url: URL, wasPaid: boolean): RepeatableRequest {
  const headers = new Headers(request.headers);
  if (url.origin !== request.url.origin) for (const name of SECRETS) headers.delete(name);
  return { ...request, url, headers, through: undefined, key: wasPaid ? `${request.key}+` : request.key };
}
