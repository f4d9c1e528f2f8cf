/** Sends the client's requests to a node: on this machine, or on another one over TLS. */
import type { ClientRequest as HttpRequest } from 'node:http';
import { parseJson } from '../../../protocols/parse-json.ts';
import { ConnectionError, errorOfAnswer } from '../../api/errors.ts';
import type { MethodSpec } from '../../api/method.ts';
import { ConnectionPool } from './connection-pool.ts';
import { WrongKeyError } from './pinned-connection.ts';
import { headersOf, requestOf, type Answer, type ClientRequest } from './request.ts';

const CLOSED = new Set(['ECONNRESET', 'EPIPE']);
/** No redirect is followed, since it would carry the token elsewhere. */
export const REDIRECTS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

/** A client needs the address of a node, and a token. */
export interface ClientOptions {
  /** The API's address, such as `http://127.0.0.1:9737`, or `https://node.example:9738` on another machine. */
  readonly url: string;
  /** The content of the file `api-token` in the node's data folder, or a token of `runnel token create`. */
  readonly token: string;
  /**
   * The fingerprint of the node's key, which `runnel getinfo` shows on the node. Without it, an authority that this
   * machine trusts must vouch for the certificate.
   */
  readonly fingerprint?: string;
}

/** Calls a method at one address, with input and output as JSON. Rejects as `send` does, or with the node's error. */
export async function callOver(
  options: ClientOptions,
  { method, path }: MethodSpec['http'],
  input: object,
  signal: AbortSignal | undefined,
  sendRequest: typeof send = send,
): Promise<unknown> {
  const { status, text } = await sendRequest(options, requestOf(`${method} ${path}`, input), signal);
  const json = parseJson(text);
  if (status !== 200) throw errorOfAnswer(options.url, status, json);
  return json;
}

/** Rejects with `ConnectionError` if no node answers, and with the signal's reason if that is aborted. */
export async function send(
  { url, token, fingerprint }: ClientOptions,
  { method, path, body }: ClientRequest,
  signal: AbortSignal | undefined,
): Promise<Answer> {
  const headers = headersOf(token, body);
  const address = new URL(path, url);
  try {
    const pool = ConnectionPool.of(address, fingerprint);
    await pool.dropStale();
    for (;;) {
      signal?.throwIfAborted();
      const request = pool.request(address, { method, headers, signal });
      try {
        return await answerOf(request, body);
      } catch (error) {
        // The node may just have closed a connection that was idle. Only a read is safe to repeat: keysend would pay twice.
        const isStale = request.reusedSocket && CLOSED.has((error as NodeJS.ErrnoException).code ?? '');
        if (!isStale || method !== 'GET') throw error;
      }
    }
  } catch (cause) {
    signal?.throwIfAborted();
    throw connectionError(url, cause);
  }
}

function answerOf(request: HttpRequest, body: string | undefined): Promise<Answer> {
  return new Promise((resolve, reject) => {
    request.on('response', (response) => {
      const status = response.statusCode ?? 0;
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () => {
        if (REDIRECTS.has(status)) reject(new Error('expected an answer, got a redirect'));
        else resolve({ status, text: Buffer.concat(chunks).toString('utf8') });
      });
    });
    request.on('error', reject);
    request.end(body);
  });
}

/** TLS refuses a certificate with one of these, if no authority vouches for it or it is for another name. */
const UNTRUSTED = /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_.*|CERT_.*|ERR_TLS_CERT_.*)$/;

/** Tells whether a connection failed because the server speaks plain HTTP. */
export function isWithoutTls(error: unknown): boolean {
  const { code, message = '' } = (error ?? {}) as Partial<NodeJS.ErrnoException>;
  // A request that was written before the handshake failed has OpenSSL's reason only in its message.
  return code === 'ERR_SSL_WRONG_VERSION_NUMBER' || (code === 'EPROTO' && message.includes('wrong version number'));
}

/** Tells whether a connection failed before any request could reach a node. */
export function wasNeverSent(error: ConnectionError): boolean {
  const { code, syscall } = (error.cause ?? {}) as Partial<NodeJS.ErrnoException>;
  const hasNotConnected = code === 'ECONNREFUSED' || syscall === 'connect' || syscall === 'getaddrinfo';
  return hasNotConnected || error.code === 'untrusted' || isWithoutTls(error.cause);
}

/** Says why no node answered. */
export function connectionError(url: string, cause: unknown): ConnectionError {
  const { code = '', message } = cause as NodeJS.ErrnoException;
  const hint = '`runnel getinfo` on the node shows its fingerprint';
  if (cause instanceof WrongKeyError) return new ConnectionError('untrusted', url, message, { hint, cause });
  if (UNTRUSTED.test(code)) {
    const what = `this machine does not trust the certificate of ${url}: ${message}`;
    return new ConnectionError('untrusted', url, what, {
      hint: `pin the node's key with --fingerprint; ${hint}`,
      cause,
    });
  }
  if (isWithoutTls(cause)) {
    const hint = `write ${url.replace(/^https:/i, 'http:')}`;
    return new ConnectionError('unreachable', url, `${url} does not speak https`, { hint, cause });
  }
  const isRefused = code === 'ECONNREFUSED';
  const what = isRefused ? `no node answers at ${url}` : `the connection to ${url} ended before the node answered`;
  const remedy = 'check the address, and the setting remote.listen of the node';
  return new ConnectionError('unreachable', url, what, { cause, ...(url.startsWith('https:') && { hint: remedy }) });
}
