/** The headers that the paywall adds to the answers of an app. */

/** Returns what an answer already has under a name in lower case. */
type Own = (name: string) => number | string | readonly string[] | null | undefined;

const EXPOSED = 'WWW-Authenticate, Payment-Receipt';

/**
 * Lets pages of other sites read an answer, as far as the app has not decided that by itself. They need no permission of
 * their own: who has paid gets the answer, and browsers send no cookies along. Adds to `headers`, and returns them.
 */
export function corsHeaders(own: Own, headers: Record<string, string> = {}): Record<string, string> {
  const exposed = own('access-control-expose-headers');
  // CORS middleware that refuses a page says only that its answer depends on the origin.
  const isDecided = own('access-control-allow-origin') || /(^|,)\s*origin\s*(,|$)/i.test(String(own('vary') ?? ''));
  if (!isDecided) headers['access-control-allow-origin'] = '*';
  headers['access-control-expose-headers'] = exposed ? `${String(exposed)}, ${EXPOSED}` : EXPOSED;
  return headers;
}

/** Returns the headers of an answer that was paid for. */
export function paidHeaders(receipt: string, own: Own): Record<string, string> {
  return corsHeaders(own, { 'payment-receipt': receipt, 'cache-control': privately(own('cache-control')) });
}

/** Answers with a receipt must not be kept by shared caches (draft-httpauth-payment-00, "Caching"). */
function privately(cacheControl: ReturnType<Own>): string {
  // Most answers have none.
  if (!cacheControl) return 'private';
  const directives = String(cacheControl).split(',');
  const rest = directives.map((text) => text.trim()).filter((text) => !/^(public|private|s-maxage=.*|)$/i.test(text));
  return ['private', ...rest].join(', ');
}
