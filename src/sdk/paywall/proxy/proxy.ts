/** A reverse proxy that puts prices on a server in any language. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { minOf, type Msat } from '../../../../protocols/units.ts';
import { problemAnswer, type Answer } from '../admission/answer.ts';
import { isCopyForPayment } from '../admission/cashier.ts';
import { showCuts } from '../http/cut.ts';
import { sendAnswer, type ExpressRequestLike, type ExpressResponseLike } from '../http/node.ts';
import { Proxies } from '../http/paid-request.ts';
import type { Meter, Paywall } from '../paywall.ts';
import { dearestOf, isForAll, type PriceTable, type Rule } from './price-table.ts';
import { mayOverrideMethod, pathReadings } from './readings.ts';
import { askUpstream, CHARGE_HEADER, gather, passOn, type Sender, type UpstreamAnswer } from './upstream.ts';

const MAX_PATH_LENGTH = 2_048;
/** The upstream may go on for this time after its client has gone. Its work is then paid for, and its answer kept. */
const ABANDONED_MS = 55_000;
/** Answers under way have this time to end when the proxy stops. */
const STOP_MS = 5_000;

export interface ProxyOptions {
  readonly pay: Paywall;
  /** The origin of the upstream server. */
  readonly to: URL;
  readonly table: PriceTable;
  /** The number of proxies in front of this one. */
  readonly proxies: number;
  /** Hears what the operator should know, once for each new reason. */
  readonly onProblem: (message: string) => void;
}

export class PaidProxy {
  readonly server: Server;
  readonly #options: ProxyOptions;
  readonly #proxies: Proxies;
  readonly #underWay = new Map<AbortController, Promise<unknown>>();
  #lastProblem: string | undefined;

  constructor(options: ProxyOptions) {
    this.#options = options;
    this.#proxies = new Proxies(options.proxies);
    this.server = createServer((request, response) => {
      const stopper = new AbortController();
      let timer: NodeJS.Timeout | undefined;
      const closed = once(response, 'close').finally(() => (timer = setTimeout(() => stopper.abort(), ABANDONED_MS)));
      const handled = this.#handle(request, response, stopper.signal).catch((error: unknown) =>
        this.#failed(response, error),
      );
      const ended = Promise.allSettled([closed, handled]).then(() => {
        clearTimeout(timer);
        this.#underWay.delete(stopper);
      });
      this.#underWay.set(stopper, ended);
    });
  }

  /** Takes no more requests, and resolves when those under way have ended or were cut off. */
  async stop(): Promise<void> {
    this.server.close();
    const timer = setTimeout(() => {
      for (const stopper of this.#underWay.keys()) stopper.abort();
      this.server.closeAllConnections();
    }, STOP_MS);
    while (this.#underWay.size > 0) await Promise.all(this.#underWay.values());
    clearTimeout(timer);
    this.server.closeAllConnections();
  }

  async #handle(request: IncomingMessage, response: ServerResponse, signal: AbortSignal): Promise<void> {
    // A server must accept a whole URL as the target (RFC 9112, "absolute-form").
    request.url = request.url?.replace(/^https?:\/\/[^/?#\\]*\/?/i, '/');
    const rule = this.#ruleFor(request);
    if ('status' in rule) return sendAnswer(response, rule);
    const { prefer, authorization } = request.headers;
    if (rule.tariff.rateMsat === 0n && !isCopyForPayment(prefer?.toString(), authorization)) {
      showCuts(response);
      return this.#forward(request, response, signal);
    }
    // Sales are counted by the route that a request names as in Express. Without a rule of its own, that is its path.
    const named = isForAll(rule)
      ? { baseUrl: request.url?.split('?', 1)[0] }
      : { baseUrl: '', route: { path: rule.path } };
    const paid = this.#options.pay.express(rule.price, (_request, _response, _next, meter) =>
      this.#forward(request, response, signal, (answer) => this.#charge(answer, rule, meter)),
    );
    await paid(Object.assign(request, named) as ExpressRequestLike, response as ExpressResponseLike, (error) =>
      this.#failed(response, error),
    );
  }

  #failed(response: ServerResponse, error: unknown): void {
    this.#report(`a request failed: ${String(error)}`);
    fail(response, outOfOrder);
  }

  /** Returns the rule by which a request is charged, or the answer that refuses it. */
  #ruleFor({ method = 'GET', url = '', headers }: IncomingMessage): Rule | Answer {
    if (/websocket/i.test(headers.upgrade ?? '')) return noWebSocket;
    // Some servers put the host before the path, and read both as one URL.
    if (!/^[\w.:[\]-]*$/.test(headers.host ?? '')) return badHost;
    const [path = ''] = url.split('?', 1);
    if (path.length > MAX_PATH_LENGTH) return longPath;
    const readings = path.startsWith('/') && !url.includes('#') ? pathReadings(path) : undefined;
    if (readings === undefined) return misleadingPath;
    // The paywall answers OPTIONS wherever some method has a price: the upstream might do its work for that too.
    const isAny = method === 'OPTIONS' || mayOverrideMethod(method, url.slice(path.length), headers);
    const rules = this.#options.table.candidates(isAny ? undefined : method.replace('HEAD', 'GET'), readings);
    // Neither gets a body, and payers need both to reach the paywall at a path that takes only POST.
    const isEmpty = method === 'OPTIONS' || method === 'HEAD';
    return dearestOf(rules) ?? (isEmpty ? rules.find(({ tariff }) => tariff.rateMsat > 0n) : undefined) ?? unclearPrice;
  }

  async #forward(
    request: IncomingMessage,
    response: ServerResponse,
    signal: AbortSignal,
    charge?: (answer: UpstreamAnswer) => void,
  ): Promise<void> {
    const { to } = this.#options;
    let answer: UpstreamAnswer | undefined;
    try {
      answer = await askUpstream(to, request, this.#senderOf(request), signal);
      const gathered = await gather(answer);
      if (answer.status < 400) charge?.(answer);
      await passOn(to, answer, gathered, response);
    } catch (error) {
      answer?.body.destroy();
      const { code, message } = error as NodeJS.ErrnoException;
      // A client that leaves is no fault of the upstream.
      if (!response.destroyed) this.#report(`no answer from ${to.origin}: ${message || code}`);
      fail(response, noAnswer);
    }
  }

  /** An upstream that names no charge gets the maximum. */
  #charge({ headers }: UpstreamAnswer, { tariff: { unit, rateMsat }, path }: Rule, meter: Meter): void {
    if (unit !== 'maximum') return;
    const text = headers.get(CHARGE_HEADER) ?? String(rateMsat);
    if (!/^\d{1,20}$/.test(text)) throw new Error('expected a whole number in its header Runnel-Charge-Msat');
    const askedMsat: Msat = BigInt(text);
    if (askedMsat > rateMsat)
      this.#report(`the server charges more than the maximum price of ${path}, so only the maximum is charged`);
    meter.charge(minOf(askedMsat, rateMsat));
  }

  #senderOf({ socket, headers }: IncomingMessage): Sender {
    const [forwardedFor, protocol] = [headers['x-forwarded-for']?.toString(), headers['x-forwarded-proto']?.toString()];
    const isSecure = this.#proxies.isSecure({ address: undefined, isEncrypted: false }, protocol);
    return {
      address: this.#proxies.addressOf(socket.remoteAddress, forwardedFor),
      protocol: isSecure ? 'https' : 'http',
    };
  }

  #report(message: string): void {
    if (message !== this.#lastProblem) this.#options.onProblem(message);
    this.#lastProblem = message;
  }
}

/** As a status above 400, the answer also frees what was reserved. */
function fail(response: ServerResponse, answer: Answer): void {
  if (response.headersSent) return void response.destroy();
  for (const name of response.getHeaderNames()) response.removeHeader(name);
  // The rest of an upload may still be on its way.
  sendAnswer(response.setHeader('connection', 'close'), answer);
}

const noAnswer = problemAnswer(502, {
  title: 'Bad gateway',
  detail: 'The server behind this proxy gave no usable answer. Nothing was charged.',
});
const outOfOrder = problemAnswer(500, { title: 'Out of order', detail: 'This request failed. Nothing was charged.' });
const noWebSocket = problemAnswer(501, {
  title: 'No WebSocket',
  detail: 'This proxy cannot charge for a WebSocket, and passes none on. Ask for a streamed answer instead.',
});
const badHost = problemAnswer(400, { title: 'Bad host', detail: 'Expected a name and a port in the header Host.' });
const longPath = problemAnswer(414, {
  title: 'Path too long',
  detail: `Expected at most ${MAX_PATH_LENGTH} characters before the query.`,
});
const misleadingPath = problemAnswer(400, {
  title: 'Unclear path',
  detail:
    'Expected a path that begins with one slash, and has no "." or ".." as a segment, no "#" and no control character.',
});
const unclearPrice = problemAnswer(400, {
  title: 'Unclear route',
  detail:
    'This request could mean routes with different kinds of prices. Write its method and path as the API describes them.',
});
