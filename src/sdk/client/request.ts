/**
 * Makes the HTTP requests of the API, for `runnel/client`, `runnel/pay` and the dashboard. This file needs neither
 * Node.js nor the API's schemas, so that a page stays small.
 */

export interface ClientRequest {
  readonly method: string;
  readonly path: string;
  readonly body: string | undefined;
}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

/** Divides an input into path, query and body, as a route such as `GET /v1/payments/{paymentHash}` requires. */
export function requestOf(route: string, input: object): ClientRequest {
  const [method = '', template = ''] = route.split(' ');
  const rest = new Map<string, unknown>(Object.entries(input).filter(([, value]) => value !== undefined));
  const path = template.replace(/\{(\w+)\}/g, (_, field: string) => {
    const value = encodeURIComponent(String(rest.get(field)));
    rest.delete(field);
    return value;
  });
  if (method === 'POST') return { method, path, body: JSON.stringify(Object.fromEntries(rest), writeAmount) };
  const query = String(new URLSearchParams([...rest].map(([name, value]): [string, string] => [name, String(value)])));
  return { method, path: query === '' ? path : `${path}?${query}`, body: undefined };
}

/** Amounts are decimal strings in JSON. */
const writeAmount = (_name: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);

export const headersOf = (token: string | undefined, body?: string): Record<string, string> => ({
  // A token that was read from its file ends with a line break, which no header may have.
  ...(token !== undefined && { authorization: `Bearer ${token}`.trimEnd() }),
  ...(body !== undefined && { 'content-type': 'application/json' }),
});

/**
 * Sends a request with `fetch`, and rejects as that does. In Node.js, `send` in transport.ts can also check a node's key.
 * No redirect is followed, since it would carry the token elsewhere.
 */
export async function sendByFetch(
  { url, token }: { readonly url: string; readonly token: string | undefined },
  { method, path, body }: ClientRequest,
  options: { readonly signal: AbortSignal | undefined; readonly cache?: 'no-store' },
): Promise<Answer> {
  const init = { ...options, method, headers: headersOf(token, body), body, redirect: 'error' } as const;
  const response = await fetch(new URL(path, url), init);
  return { status: response.status, text: await response.text() };
}
