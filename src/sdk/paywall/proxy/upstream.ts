/** Passes requests to the server behind the proxy, and its answers back. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { proxyFetch } from 'httpxy';
import { PAYMENT_CREDENTIAL } from '../browser/browser-request.ts';
import { withoutPaywallCookies } from '../browser/cookies.ts';
import { MAX_KEPT_BYTES } from '../credit/kept-answers.ts';
import { headerName } from './readings.ts';

/** With this header the upstream says what a request costs under a maximum price. */
export const CHARGE_HEADER = 'runnel-charge-msat';

/** These concern one connection only (RFC 9110, "Connection"). */
const HOP_BY_HOP = /^(connection|keep-alive|proxy-.*|te|trailer|upgrade|http2-settings|expect)$/;
/** By these a client could make the upstream take another path than the one that it pays for, or another sender. */
const STEERING = /^(x-(original|rewrite)-ur[il]|x-forwarded-.*|forwarded|x-real-ip|x-script-name|proxy)$/;

/** An answer of unknown length that ends within this time is sent as a whole. */
const GATHER_MS = 50;

/** An answer of the upstream. httpxy makes it in place of a `Response`, so that the body stays a stream of Node.js. */
export class UpstreamAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Readable;

  constructor(body: IncomingMessage | null, { status, headers }: { status: number; headers: [string, string][] }) {
    this.status = status;
    this.headers = new Headers(headers);
    this.body = body ?? Readable.from([]);
  }
}

/** Who sent a request, as far as the proxy knows. */
export interface Sender {
  readonly address: string | undefined;
  readonly protocol: 'http' | 'https';
}

/** Sends a request on, without its credential for a payment. Resolves when the answer's headers have come. */
export async function askUpstream(
  to: URL,
  request: IncomingMessage,
  sender: Sender,
  signal: AbortSignal,
): Promise<UpstreamAnswer> {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(request.headers)) {
    const isCredential = name === 'authorization' && PAYMENT_CREDENTIAL.test(String(value));
    if (!isCredential && !HOP_BY_HOP.test(name) && !STEERING.test(headerName(name))) headers[name] = String(value);
  }
  headers.cookie = withoutPaywallCookies(headers.cookie ?? '');
  if (headers.cookie === '') delete headers.cookie;
  headers.host = to.host;
  headers['x-forwarded-proto'] = sender.protocol;
  if (request.headers.host !== undefined) headers['x-forwarded-host'] = request.headers.host;
  if (sender.address !== undefined) headers['x-forwarded-for'] = sender.address;
  const hasBody = 'transfer-encoding' in headers || Number(headers['content-length']) > 0;
  // Without this strategy, Node.js may hold thousands of chunks of an upload in memory.
  const body = hasBody ? Readable.toWeb(request, { strategy: { highWaterMark: 1 } }) : null;
  // From a URL, httpxy would take an IPv6 address with its brackets.
  const address =
    to.protocol === 'http:' ? { host: to.hostname.replaceAll(/[[\]]/g, ''), port: Number(to.port || 80) } : to.origin;
  const answer: unknown = await proxyFetch(
    address,
    to.origin + request.url,
    { method: request.method ?? 'GET', headers, body, signal },
    // Each request has a connection of its own, so a body that the upstream leaves unread cannot become a request.
    { agent: false, Response: UpstreamAnswer as unknown as typeof Response },
  );
  return answer as UpstreamAnswer;
}

/**
 * Reads the beginning of a body, or all of a small one. Only an answer that is sent as a whole is kept for a client that
 * repeats its request, and one that breaks off here costs nothing.
 */
export function gather({ headers, body }: UpstreamAnswer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    let bytes = 0;
    const timer = headers.has('content-length') ? undefined : setTimeout(stop, GATHER_MS);
    function take(part: Buffer): void {
      parts.push(part);
      bytes += part.length;
      if (bytes > MAX_KEPT_BYTES) stop();
    }
    function stop(): void {
      clearTimeout(timer);
      body.off('data', take).pause();
      resolve(Buffer.concat(parts));
    }
    body.on('data', take).once('end', stop).once('error', reject);
  });
}

/** Sends an answer to the client. `gathered` is what was read of its body already. */
export async function passOn(
  to: URL,
  { status, headers, body }: UpstreamAnswer,
  gathered: Buffer,
  response: ServerResponse,
): Promise<void> {
  for (const [name, value] of headers) {
    if (!HOP_BY_HOP.test(name) && name !== CHARGE_HEADER) response.appendHeader(name, value);
  }
  // Clients cannot reach the upstream's own address.
  const location = headers.get('location') ?? '';
  const path = location.slice(to.origin.length);
  if (location.startsWith(to.origin) && /^\/(?![/\\])/.test(path)) response.setHeader('location', path);
  response.statusCode = status;
  if (body.readableEnded) return void response.end(gathered);
  if (gathered.length > 0) response.write(gathered);
  else response.flushHeaders();
  await pipeline(body, response);
}
