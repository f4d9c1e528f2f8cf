/** Paid requests with node:http, and with Express and other frameworks that keep its types. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { headersOf, preflight, type Answer } from '../admission/answer.ts';
import { tariffFinder, type PriceOf, type Tariff } from '../prices.ts';
import { Served } from '../visit/served.ts';
import type { Meter } from '../visit/visit.ts';
import { admittedBefore, markAdmitted } from './admitted.ts';
import type { Gate } from './gate.ts';
import { withRoomFor } from './header-room.ts';
import { removeCdnRules } from './headers.ts';
import { holdResponse } from './held-response.ts';
import { takesBody, type Connection, type PaidRequest, type Proxies } from './paid-request.ts';

export type HttpHandler = (request: IncomingMessage, response: ServerResponse, meter: Meter) => unknown;

/**
 * What handlers use most of a request in Express 4 or 5. The types are described here, so that apps without Express can
 * compile this. A handler that needs more names Express's own types in its arguments.
 */
export interface ExpressRequestLike extends IncomingMessage {
  readonly baseUrl: string;
  readonly route?: { readonly path?: unknown } | undefined;
  readonly params: object;
  readonly query: object;
  readonly body?: unknown;
}

export interface ExpressResponseLike extends ServerResponse {
  status(code: number): ExpressResponseLike;
  type(contentType: string): ExpressResponseLike;
  json(body?: unknown): unknown;
  send(body?: unknown): unknown;
}

export type ExpressNext = (error?: unknown) => void;

/** Any handler or middleware of Express fits. Those that charge by themselves get the meter as a fourth argument. */
export type ExpressHandler<Request, Response> = (
  request: Request,
  response: Response,
  next: ExpressNext,
  meter: Meter,
) => unknown;

/** Makes a listener for `createServer` that serves paid requests only. */
export function paidHttp(
  gate: Gate,
  price: PriceOf<IncomingMessage>,
  handler: HttpHandler,
): (request: IncomingMessage, response: ServerResponse) => Promise<void> {
  const findTariff = tariffFinder(price);
  return async (request, response) => {
    try {
      const route = (): string => gate.routes.of(request.method ?? 'GET', request.url?.split('?', 1)[0] ?? '/');
      const meter = await admitNode(gate, request, response, () => findTariff(request), route);
      if (isAnswer(meter)) sendAnswer(response, meter);
      else await handler(request, response, meter);
    } catch (error) {
      // Nobody else would end the answer. As a status above 400, this also releases what was reserved.
      if (response.headersSent) response.destroy();
      else response.writeHead(500).end();
      throw error;
    }
  };
}

/** Makes a handler for Express that serves paid requests only. Without `handler`, they go on to the next one. */
export function paidExpress<Request extends ExpressRequestLike, Response extends ExpressResponseLike>(
  gate: Gate,
  price: PriceOf<Request>,
  handler: ExpressHandler<Request, Response> = (_request, _response, next) => next(),
): (request: Request, response: Response, next: ExpressNext) => Promise<void> {
  const findTariff = tariffFinder(price);
  return async (request, response, next) => {
    try {
      const meter = await admitNode(
        gate,
        request,
        response,
        () => findTariff(request),
        () => expressRoute(gate, request),
      );
      if (isAnswer(meter)) sendAnswer(response, meter);
      else await handler(request, response, next, meter);
    } catch (error) {
      // Express 4 does not see that a promise rejects.
      next(error);
    }
  };
}

/** Express knows the pattern of a route. Of the routers above it, it tells only the part of the path that they took. */
function expressRoute({ routes }: Gate, { method = 'GET', baseUrl, route }: ExpressRequestLike): string {
  const pattern = route?.path === undefined ? '' : String(route.path);
  return baseUrl === '' ? `${method} ${pattern || '/'}` : routes.of(method, baseUrl + pattern);
}

/**
 * Returns the meter of a request that is paid for, and holds its response. For all others, returns the answer to send.
 * `route` is called when the answer begins.
 */
export async function admitNode(
  { cashier, proxies }: Gate,
  request: IncomingMessage,
  response: ServerResponse,
  findTariff: () => Tariff | Promise<Tariff>,
  route: () => string,
): Promise<Meter | Answer> {
  // A preflight has nothing from which a function could find a price. No handler may see it, since it pays nothing.
  if (request.method === 'OPTIONS') return preflight;
  const found = findTariff();
  const tariff = found instanceof Promise ? await found : found;
  const before = admittedBefore(request, tariff);
  if (before !== undefined) return before.meter;
  const served = await cashier.admit(new NodeRequest(request, proxies, route), tariff);
  if (!(served instanceof Served)) return served;
  // A free request has nothing to wait for, and a later price may have to hold its response.
  if (tariff.rateMsat > 0n) holdResponse(response, served);
  markAdmitted(request, { tariff, meter: served.meter });
  return served.meter;
}

export const isAnswer = (admission: Meter | Answer): admission is Answer => 'status' in admission;

export function sendAnswer(response: ServerResponse, answer: Answer): void {
  removeCdnRules(response);
  response
    .writeHead(
      answer.status,
      headersOf(withRoomFor(answer, response.getHeaders(), response.req.url ?? ''), (name) => response.getHeader(name)),
    )
    .end(answer.body);
}

/** A request of node:http, as the paywall reads it. */
class NodeRequest implements PaidRequest {
  readonly #request: IncomingMessage;
  readonly #proxies: Proxies;
  readonly #route: () => string;

  constructor(request: IncomingMessage, proxies: Proxies, route: () => string) {
    this.#request = request;
    this.#proxies = proxies;
    this.#route = route;
  }

  get route(): string {
    return this.#route();
  }

  get method(): string {
    return this.#request.method ?? 'GET';
  }

  get host(): string {
    return (this.header(':authority') ?? this.header('host') ?? '').toLowerCase();
  }

  /** Express takes a router's prefix off `url`, and Fastify's `rewriteUrl` replaces it. Both keep `originalUrl`. */
  get target(): string {
    const { originalUrl, url }: IncomingMessage & { readonly originalUrl?: string } = this.#request;
    return originalUrl ?? url ?? '/';
  }

  get mayHaveBody(): boolean {
    // node:http also passes on the body of a GET.
    const { 'content-length': length = '0', 'transfer-encoding': encoding } = this.#request.headers;
    return takesBody(this.method) || length !== '0' || encoding !== undefined;
  }

  header(name: string): string | undefined {
    const value = this.#request.headers[name];
    return typeof value === 'object' ? value.join(', ') : value;
  }

  get address(): string | undefined {
    return this.#proxies.addressOf(this.#request.socket.remoteAddress, this.header('x-forwarded-for'));
  }

  get isSecure(): boolean {
    return this.#proxies.isSecure(this.#connection, this.header('x-forwarded-proto'));
  }

  get #connection(): Connection {
    const { socket } = this.#request;
    return { address: socket.remoteAddress, isEncrypted: 'encrypted' in socket };
  }
}
