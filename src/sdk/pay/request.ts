import { PayError } from './errors.ts';

/** A page may send a header to other sites only if they allow it, and sees no redirects. */
export const IS_PAGE = 'location' in globalThis;

/** A request that can be sent several times, to the same or to another address. */
export interface RepeatableRequest {
  readonly method: string;
  readonly url: URL;
  /** The address to which the request is sent, if that is known to redirect it to `url`. */
  readonly through?: URL | undefined;
  readonly headers: Headers;
  readonly signal: AbortSignal | undefined;
  /** A server that knows the key answers the request again, and does not charge it again. */
  readonly key: string;
  /** All else that `fetch` takes, such as the body, `credentials` in a browser or `dispatcher` in Node.js. */
  readonly init: RequestInit;
}

/** These fields of a `Request` matter in a browser, beside those that are read one by one. */
const FIELDS = ['cache', 'credentials', 'integrity', 'keepalive', 'mode', 'redirect', 'referrer', 'referrerPolicy'];

/**
 * Takes what `fetch` takes. A body that can be read only once is read into memory. Rejects with `PayError`
 * `body_too_long` if it has more than `maxBodyBytes`, and with the platform's errors for a wrong request.
 */
export async function repeatable(
  input: string | URL | Request,
  init: RequestInit | undefined,
  maxBodyBytes: number,
): Promise<RepeatableRequest> {
  const { body = null, ...rest } = init ?? {};
  const { method, url } = checked(input, rest);
  // `localhost:8080/quote` is an address too, of the scheme `localhost`.
  if (!/^https?:/.test(url.href)) throw new TypeError(`expected an address with http:// or https://; got ${url.href}`);
  const headers = new Headers(rest.headers ?? (input instanceof Request ? input.headers : undefined));
  const key = headers.get('idempotency-key') ?? crypto.randomUUID();
  if (!(input instanceof Request)) {
    const kept = body === null ? {} : { body: await keep(body, maxBodyBytes) };
    return { method, url, headers, key, signal: rest.signal ?? undefined, init: { ...rest, ...kept } };
  }
  const fields = Object.fromEntries(FIELDS.map((name) => [name, Reflect.get(input, name) as unknown]));
  // Firefox has no `body` in a request.
  const source = body ?? (input.body === undefined ? await input.arrayBuffer() : input.body);
  const kept = source === null ? null : await keep(source, maxBodyBytes);
  return {
    method,
    url,
    headers,
    key,
    signal: rest.signal ?? input.signal,
    init: { ...fields, ...rest, ...(kept !== null && hasBody(method) && { body: kept }) },
  };
}

/** Has the platform check a request. It also knows where a relative address in a page leads. */
function checked(input: string | URL | Request, init: RequestInit): Pick<RepeatableRequest, 'method' | 'url'> {
  const address = input instanceof Request ? input.url : String(input);
  const asked = init.method ?? (input instanceof Request ? input.method : 'GET');
  // A `Request` is slow to make in Node.js, and finds no fault in a bare GET of a whole address.
  if (asked === 'GET' && Object.keys(init).length === 0 && /^https?:\/\/[^@]*$/.test(address) && URL.canParse(address))
    return { method: asked, url: new URL(address) };
  const { method, url } = new Request(address, { ...init, method: asked });
  return { method, url: new URL(url) };
}

/** Returns what `fetch` takes to send the request, with more headers. */
export function plain(
  { url, through = url, method, headers: own, signal, init }: RepeatableRequest,
  more: Readonly<Record<string, string>> = {},
): [string, RequestInit] {
  const headers = new Headers(own);
  for (const [name, value] of Object.entries(more)) {
    // The caller may have preferences of its own.
    if (name === 'prefer') headers.append(name, value);
    else headers.set(name, value);
  }
  return [through.href, { ...init, method, headers, ...(signal && { signal }) }];
}

/** Keeps a browser's cache out of a request. It may have the paid answer of the same address, or wait for its end. */
export const UNCACHED: object = { cache: 'no-store' };

/** Names what has one price: a method and an address, without what follows the path. */
export const routeOf = ({ method, url }: RepeatableRequest): string => `${method} ${url.pathname}`;

const hasBody = (method: string): boolean => method !== 'GET' && method !== 'HEAD';

type Body = NonNullable<RequestInit['body']>;

type Bytes = Uint8Array<ArrayBuffer>;

/** Returns a body that can be sent again. */
async function keep(body: Body, maxBodyBytes: number): Promise<Body> {
  const parts = partsOf(body);
  if (parts === undefined) return body;
  const kept: Bytes[] = [];
  let length = 0;
  for await (const part of parts) {
    length += part.byteLength;
    if (length > maxBodyBytes) {
      const message = `the body can be read only once, and has more than ${maxBodyBytes} bytes, so it cannot be sent again`;
      const hint = 'give the body as a Blob (in Node.js: `await openAsBlob(path)`), or raise `maxBodyBytes`';
      throw new PayError('body_too_long', message, { hint });
    }
    kept.push(part);
  }
  return new Blob(kept);
}

/** Returns the parts of a body that can be read only once, or undefined for any other body. */
function partsOf(body: Body): AsyncIterable<Bytes> | undefined {
  if (body instanceof ReadableStream) return partsOfStream(body as ReadableStream<Bytes>);
  // Node.js also takes these.
  return typeof body === 'object' && Symbol.asyncIterator in body ? (body as AsyncIterable<Bytes>) : undefined;
}

/** Not every browser can iterate over a stream. */
async function* partsOfStream(stream: ReadableStream<Bytes>): AsyncGenerator<Bytes> {
  const reader = stream.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    void reader.cancel();
  }
}
