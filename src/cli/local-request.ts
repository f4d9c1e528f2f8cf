/**
 * Sends a request to a node on this machine, over a socket of its own. To load and warm up `node:http` would take a
 * command longer than all its own work. In HTTP/1.0 a response has no chunks, and ends with its connection (RFC 1945,
 * "Length").
 */
import { connect } from 'node:net';
import { ANSWER_TIMEOUT_MS } from '../sdk/client/connection-pool.ts';
import { headersOf, type Answer, type ClientRequest } from '../sdk/client/request.ts';
import { connectionError, REDIRECTS, type ClientOptions } from '../sdk/client/transport.ts';

/** Rejects as `send` in `transport.ts` does. */
export async function sendLocally(
  { url, token }: ClientOptions,
  { method, path, body }: ClientRequest,
  signal: AbortSignal | undefined,
): Promise<Answer> {
  signal?.throwIfAborted();
  const address = new URL(path, url);
  const length = body !== undefined && { 'content-length': Buffer.byteLength(body) };
  const headers = Object.entries({ host: address.host, ...headersOf(token, body), ...length });
  const head = [`${method} ${address.pathname}${address.search} HTTP/1.0`, ...headers.map((pair) => pair.join(': '))];
  try {
    return answerOf(await exchange(address, `${head.join('\r\n')}\r\n\r\n${body ?? ''}`, signal));
  } catch (cause) {
    signal?.throwIfAborted();
    throw connectionError(url, cause);
  }
}

function exchange({ hostname, port }: URL, request: string, signal: AbortSignal | undefined): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = connect({ host: hostname, port: Number(port || 80), timeout: ANSWER_TIMEOUT_MS, signal });
    socket.on('timeout', () => socket.destroy(new Error('no answer in time')));
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    // A node that refuses a large request answers, and resets the connection without reading the rest.
    socket.on('error', (error) => chunks.length > 0 || reject(error));
    socket.on('close', () => resolve(Buffer.concat(chunks)));
    socket.write(request);
  });
}

/** Throws unless the bytes are a whole response. */
function answerOf(response: Buffer): Answer {
  const end = response.indexOf('\r\n\r\n');
  const head = response.toString('latin1', 0, Math.max(end, 0));
  const body = response.subarray(end + 4);
  const [, status] = /^HTTP\/1\.[01] (\d{3})/.exec(head) ?? [];
  const [, length = body.length] = /^content-length: *(\d+)/im.exec(head) ?? [];
  if (status === undefined || Number(length) !== body.length) throw new Error('expected a whole HTTP response');
  if (REDIRECTS.has(Number(status))) throw new Error('expected an answer, got a redirect');
  return { status: Number(status), text: body.toString('utf8') };
}
