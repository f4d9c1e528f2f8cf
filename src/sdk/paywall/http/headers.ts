/** The headers that the paywall adds to the answers of an app, and those that it takes away. */

/** Returns what an answer already has under a name in lower case. */
type Own = (name: string) => number | string | readonly string[] | null | undefined;

/** The headers that middleware has set so far, in a response of node:http or a reply of Fastify. */
interface Preset {
  getHeaders(): object;
  removeHeader(name: string): unknown;
}

const EXPOSED = 'WWW-Authenticate, Payment-Receipt';

/**
 * A cache that keeps an answer all the same gives it to nobody with another credential (RFC 9111, section 4.1). Runnel's
 * payer has a new key for each request, so a browser's cache never shows it an old receipt.
 */
const VARY = 'Authorization, Idempotency-Key, Cookie';

/**
 * Tells whether a header, named in lower case, speaks to CDNs only. They obey it in place of `Cache-Control` (RFC 9213,
 * section 2.2), and Cloudflare does so whatever `Surrogate-Control` says. So it is removed, and not changed.
 */
export const isCdnRule = (name: string): boolean =>
  name.endsWith('-cache-control') || name === 'surrogate-control' || name === 'edge-control';

export function removeCdnRules(preset: Preset): void {
  for (const name in preset.getHeaders()) if (isCdnRule(name)) preset.removeHeader(name);
}

/** Returns the headers to set in an answer that was paid for. The caller removes those that are `isCdnRule`. */
export function paidHeaders(receipt: string, own: Own, isMetered = false): Record<string, string> {
  const cacheControl = privately(own('cache-control'));
  if (!isMetered) return commonHeaders(own, { 'payment-receipt': receipt, 'cache-control': cacheControl });
  // The payer pays on as the body comes. So nothing may hold the body back, as buffers and compression do, or replay it.
  return commonHeaders(own, {
    'payment-receipt': receipt,
    'cache-control': joined(cacheControl, 'no-store, no-transform'),
    'x-accel-buffering': 'no',
  });
}

/** Adds to `headers` what paid answers and those of the paywall itself have in common, and returns them. */
export function commonHeaders(own: Own, headers: Record<string, string> = {}): Record<string, string> {
  headers['vary'] = joined(own('vary'), VARY);
  // nginx obeys this in place of `Cache-Control`, also where it is told to ignore that.
  headers['x-accel-expires'] = '0';
  return corsHeaders(own, headers);
}

/**
 * Lets pages of other sites read an answer, as far as the app has not decided that by itself. They need no permission of
 * their own: who has paid gets the answer, and no cookie pays for their requests. Adds to `headers`, and returns them.
 */
export function corsHeaders(own: Own, headers: Record<string, string> = {}): Record<string, string> {
  // CORS middleware that refuses a page says only that its answer depends on the origin.
  const vary = own('vary');
  const isDecided = own('access-control-allow-origin') || (vary && /(^|,)\s*origin\s*(,|$)/i.test(String(vary)));
  if (!isDecided) headers['access-control-allow-origin'] = '*';
  headers['access-control-expose-headers'] = joined(own('access-control-expose-headers'), EXPOSED);
  return headers;
}

/** Appends to a list of the app, unless it has all of that already. */
function joined(own: ReturnType<Own>, added: string): string {
  if (!own) return added;
  const list = String(own);
  return list.includes(added) ? list : `${list}, ${added}`;
}

/** Answers with a receipt must not be kept by shared caches (draft-httpauth-payment-00, "Caching"). */
function privately(cacheControl: ReturnType<Own>): string {
  // Most answers have none.
  if (!cacheControl) return 'private';
  // A value in quotes may have commas. `private="…"` lets shared caches keep all but the headers that it names.
  const directives = String(cacheControl).match(/(?:[^,"]|"[^"]*")+/g) ?? [];
  const rest = directives
    .map((text) => text.trim())
    .filter((text) => !/^(public|private|s-maxage|)\s*(=|$)/i.test(text));
  return ['private', ...rest].join(', ');
}
