/** Posts webhooks by HTTP, as Standard Webhooks 1.0 describes them. */
import { createHmac } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { isIP, type LookupFunction } from 'node:net';
// An app's test that fakes the global timers must not stop its mesh.
import { clearTimeout, setTimeout } from 'node:timers';
import { harmless } from '../../../protocols/harmless-text.ts';
import { isThisMachine } from '../../common/runtime/ip-address.ts';
import type { AttemptResult, WebhookMessage, WebhookSender } from '../../features/webhooks/webhook-sender.ts';
import { messageOf } from '../../lightning/network/errors.ts';
import { Dialer } from '../tcp/dialer.ts';
import { DiallingAgent, readBody, sendRequest } from '../tcp/http.ts';

/** "Request timeouts" recommends 15 to 30 seconds. */
const TIMEOUT_MS = 15_000;
/** Only the status counts. A short body is read so that the connection can serve again. */
const MAX_BODY_BYTES = 65_536;
const BODY_MS = 1_000;
const MAX_INTERIM_ANSWERS = 16;
/** This is shorter than servers keep an idle connection, so a request seldom meets one that is being closed. */
const IDLE_MS = 1_500;

export interface HttpSenderOptions {
  readonly dialer?: Dialer;
  readonly timeoutMs?: number;
}

/** RFC 6761, section 6.3: nobody is asked for the addresses of `localhost`. */
const lookUpLocalhost: LookupFunction = (_, __, done) =>
  process.nextTick(done, null, [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ]);

export function httpSender({ dialer = new Dialer(), timeoutMs = TIMEOUT_MS }: HttpSenderOptions = {}): WebhookSender {
  const [plain, secure] = [0, 1].map(() => new DiallingAgent({ keepAlive: true, timeout: IDLE_MS }));
  const local = new Dialer();
  return async ({ url, secret }, message, stopping) => {
    const target = new URL(url);
    const { protocol, hostname, host: authority } = target;
    const host = hostname.replaceAll(/^\[|\]$/g, '');
    // Tor reaches no loopback address, and a connection to one does not leave the machine.
    const way = host === 'localhost' || (isIP(host) !== 0 && isThisMachine(host)) ? local : dialer;
    const limitMs = way.timeFor(host, timeoutMs);
    const attempt = new AbortController();
    const { signal } = attempt;
    const abort = (): void => attempt.abort();
    const timer = setTimeout(abort, limitMs).unref();
    setMaxListeners(0, stopping);
    stopping.addEventListener('abort', abort);
    try {
      stopping.throwIfAborted();
      const response = await sendRequest(target, {
        dialer: way,
        host,
        signal,
        direct: { autoSelectFamily: true, ...(host === 'localhost' && { lookup: lookUpLocalhost }) },
        agent: protocol === 'https:' ? secure : plain,
        headers: { host: authority, ...headersOf(secret, message) },
        body: message.body,
        maxInterim: MAX_INTERIM_ANSWERS,
        serverName: 'the receiver',
      });
      await discardBody(response);
      return resultOf(response);
    } catch (error) {
      if (stopping.aborted) return { error: 'the webhook was deleted, or the node is stopping' };
      return { error: signal.aborted ? `no answer came within ${limitMs / 1_000} s` : reasonOf(error, authority) };
    } finally {
      clearTimeout(timer);
      stopping.removeEventListener('abort', abort);
    }
  };
}

/** "Signature scheme". The time is the system's also in a mesh on virtual time, since receivers compare it to theirs. */
function headersOf(secret: Uint8Array, { messageId, body }: WebhookMessage): Record<string, string> {
  const timestamp = String(Math.floor(Date.now() / 1_000));
  return {
    'content-type': 'application/json',
    'user-agent': 'Runnel',
    'webhook-id': messageId,
    'webhook-timestamp': timestamp,
    'webhook-signature': `v1,${createHmac('sha256', secret).update(`${messageId}.${timestamp}.${body}`).digest('base64')}`,
  };
}

async function discardBody(response: IncomingMessage): Promise<void> {
  const timer = setTimeout(() => response.destroy(), BODY_MS).unref();
  // The status stands, however the body ends.
  await readBody(response, MAX_BODY_BYTES).catch(() => {});
  clearTimeout(timer);
}

/** "Delivery success and failure": only 2xx acknowledges, and a redirect is not followed. */
function resultOf({ statusCode: status = 0, headers }: IncomingMessage): AttemptResult {
  if (status >= 200 && status < 300) return { status };
  const advice = status >= 300 && status < 400 ? ', and redirects are not followed: use the final URL' : '';
  const asked = headers['retry-after'] ?? '';
  const retryAfterMs = /^\d+$/.test(asked) ? Number(asked) * 1_000 : Date.parse(asked) - Date.now();
  return {
    status,
    error: `the receiver answered with status ${status}${advice}`,
    ...(retryAfterMs > 0 && { retryAfterMs }),
  };
}

function reasonOf(error: unknown, authority: string): string {
  const text = messageOf(error);
  if (text.includes('ECONNREFUSED')) return `nothing listens at ${authority}`;
  if (text.includes('wrong version number')) return `${authority} does not speak https`;
  return harmless(text.slice(0, 200));
}
