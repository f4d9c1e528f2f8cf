/** Paid requests with node:http, and with Express and other frameworks that keep its types. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { tariffFinder, type PriceOf, type Tariff } from '../prices.ts';
import { Served } from '../visit/served.ts';
import type { Meter } from '../visit/visit.ts';
import type { Gate } from './gate.ts';
import { corsHeaders } from './headers.ts';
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
      const path = request.url?.split('?', 1)[0] ?? '/';
      const meter = await serve(
        gate,
        new NodeRequest(request, gate.proxies, path),
        await findTariff(request),
        response,
      );
      if (meter !== undefined) await handler(request, response, meter);
    } catch (error) {
      // Nobody else would end the answer. As a status above 400, this also releases what was reserved.
      if (response.headersSent) response.destroy();
      else response.writeHead(500).end();
      throw error;
    }
  };
}

/** Makes a handler or middleware for Express that serves paid requests only. */
export function paidExpress<Request extends ExpressRequestLike, Response extends ExpressResponseLike>(
  gate: Gate,
  price: PriceOf<Request>,
  handler: ExpressHandler<Request, Response>,
): (request: Request, response: Response, next: ExpressNext) => Promise<void> {
  const findTariff = tariffFinder(price);
  return async (request, response, next) => {
    try {
      const { baseUrl, route } = request;
      const path = `${baseUrl}${typeof route?.path === 'string' ? route.path : ''}` || '/';
      const meter = await serve(
        gate,
        new NodeRequest(request, gate.proxies, path),
        await findTariff(request),
        response,
      );
      if (meter !== undefined) await handler(request, response, next, meter);
    } catch (error) {
      // Express 4 does not see that a promise rejects.
      next(error);
    }
  };
}

/** Lets a request that is paid for go on to its handler. Answers all others, and returns undefined. */
async function serve(
  { cashier }: Gate,
  request: PaidRequest,
  tariff: Tariff,
  response: ServerResponse,
): Promise<Meter | undefined> {
  const served = await cashier.admit(request, tariff);
  if (served instanceof Served) {
    holdResponse(response, served);
    return served.meter;
  }
  const { status, headers, body } = served;
  response.writeHead(status, { ...headers, ...corsHeaders((name) => response.getHeader(name)) }).end(body);
  return undefined;
}

/** A request of node:http, as the paywall reads it. */
export class NodeRequest implements PaidRequest {
  readonly #request: IncomingMessage;
  readonly #proxies: Proxies;
  readonly route: string;

  /** `path` is that of the route, where a framework knows it. Sales are counted by it. */
  constructor(request: IncomingMessage, proxies: Proxies, path: string) {
    this.#request = request;
    this.#proxies = proxies;
    this.route = `${this.method} ${path}`;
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
    return takesBody(this.method);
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
