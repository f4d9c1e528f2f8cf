/** Charge for HTTP requests: `import { paywall } from 'runnel/paywall'`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FastifyPluginAsync, FastifyReply, FastifyRequest, RouteGenericInterface } from 'fastify';
import { meterOf } from './http/admitted.ts';
import { paidFastify, paywallPlugin, type FastifyHandler, type FastifyPluginOptions } from './http/fastify.ts';
import { paidFetch, type FetchHandler } from './http/fetch.ts';
import { paidHono, type HonoContextLike } from './http/hono.ts';
import {
  paidExpress,
  paidHttp,
  type ExpressHandler,
  type ExpressNext,
  type ExpressRequestLike,
  type ExpressResponseLike,
  type HttpHandler,
} from './http/node.ts';
import { Proxies } from './http/paid-request.ts';
import { RouteNames } from './http/route-names.ts';
import { paidTool, type ToolExtra, type ToolHandler, type ToolPriceOf, type ToolResult } from './mcp.ts';
import { checkOptions, type PaywallOptions } from './options.ts';
import { PostgresCashier } from './postgres/postgres-cashier.ts';
import type { PriceOf } from './prices.ts';
import { SharedCashier } from './processes/shared-cashier.ts';
import type { Meter } from './visit/visit.ts';

export { PaywallError, type PaywallErrorCode } from './errors.ts';
export type { FastifyHandler, FastifyPluginOptions } from './http/fastify.ts';
export type { HonoContextLike } from './http/hono.ts';
export type { FetchHandler } from './http/fetch.ts';
export type { ExpressHandler, ExpressNext, ExpressRequestLike, ExpressResponseLike, HttpHandler } from './http/node.ts';
export type { ToolExtra, ToolHandler, ToolPrice, ToolPriceOf, ToolResult } from './mcp.ts';
export type { PaywallOptions } from './options.ts';
export { importFolder, type Imported, type ImportOptions } from './postgres/import-folder.ts';
export type { Price, PriceOf } from './prices.ts';
export type { Meter } from './visit/visit.ts';

/** Charges for requests to one app. */
export interface Paywall {
  /**
   * Makes a handler for frameworks that use the standard's `Request` and `Response`. It serves paid requests only.
   * Its second argument is passed on, and tells the client's address: that of Bun, Deno or Hono, or `{ clientAddress }`.
   */
  fetch<Context = unknown>(
    price: PriceOf<Request>,
    handler: FetchHandler<Context>,
  ): (request: Request, context?: Context) => Promise<Response>;
  /** Makes the handler of a Fastify route. It serves paid requests only. */
  fastify<Route extends RouteGenericInterface = RouteGenericInterface>(
    price: PriceOf<FastifyRequest<Route>>,
    handler: FastifyHandler<Route>,
  ): (request: FastifyRequest<Route>, reply: FastifyReply<Route>) => Promise<unknown>;
  /** The plugin for Fastify. It charges for routes with `config: { price }`, and for all if it is given a `price`. */
  readonly fastifyPlugin: FastifyPluginAsync<FastifyPluginOptions>;
  /** Makes a middleware for Hono. It lets only paid requests go on. */
  hono<Context extends HonoContextLike = HonoContextLike>(
    price: PriceOf<Context>,
  ): (context: Context, next: () => Promise<void>) => Promise<void>;
  /** Returns the meter behind a middleware or the plugin, given the request, or Hono's context. Throws `PaywallError` if no price applies. */
  meter(request: object): Meter;
  /** Makes a middleware for Express 4 or 5 that lets only paid requests go on, to `handler` if one is given. */
  express<
    Request extends ExpressRequestLike = ExpressRequestLike,
    Response extends ExpressResponseLike = ExpressResponseLike,
  >(
    price: PriceOf<Request>,
    handler?: ExpressHandler<Request, Response>,
  ): (request: Request, response: Response, next: ExpressNext) => Promise<void>;
  /** Makes a listener for `createServer` of node:http. It serves paid requests only. */
  http(
    price: PriceOf<IncomingMessage>,
    handler: HttpHandler,
  ): (request: IncomingMessage, response: ServerResponse) => Promise<void>;
  /**
   * Makes the callback of a tool for `registerTool` of the MCP SDK. It serves paid calls only. The tool needs an
   * `inputSchema`, which is `{}` if there are no arguments. Sales are counted by the name.
   */
  tool<Args, Extra extends ToolExtra, Result extends ToolResult>(
    name: string,
    price: ToolPriceOf<Args>,
    handler: ToolHandler<Args, Extra, Result>,
  ): (args: Args, extra: Extra) => Promise<Result>;
  /**
   * Resolves once the store can be used, and rejects with `PaywallError` if PostgreSQL cannot. Requests wait by
   * themselves: this is for an app that would rather not start than answer 503.
   */
  ready(): Promise<void>;
  /**
   * Reports sales and vouchers to the node, goes on with refunds, and deletes what has expired. A running app does this by
   * itself, and a serverless one calls it on a schedule. Rejects with `PaywallError` if PostgreSQL does not answer.
   */
  runChores(): Promise<void>;
  /** Ends the paywall when all answers have left: writes down what is under way, and reports the last sales. */
  close(): Promise<void>;
}

/**
 * Makes a paywall. It asks the node for invoices, and keeps what clients paid ahead in a folder, which the processes of
 * one app on one machine share, or in PostgreSQL, which those on many machines share.
 * Throws `PaywallError`, or `StorageError` for a folder that cannot be used.
 */
export function paywall(options: PaywallOptions): Paywall {
  const checked = checkOptions(options);
  const cashier =
    checked.store === undefined ? new SharedCashier(checked) : new PostgresCashier(checked.store, checked);
  const gate = { cashier, proxies: new Proxies(checked.proxies), routes: new RouteNames() };
  return {
    fetch: (price, handler) => paidFetch(gate, price, handler),
    fastify: (price, handler) => paidFastify(gate, price, handler),
    fastifyPlugin: paywallPlugin(gate),
    hono: (price) => paidHono(gate, price),
    meter: meterOf,
    express: (price, handler) => paidExpress(gate, price, handler),
    http: (price, handler) => paidHttp(gate, price, handler),
    tool: (name, price, handler) => paidTool(gate, name, price, handler),
    ready: () => cashier.ready(),
    runChores: () => cashier.runChores(),
    close: () => cashier.close(),
  };
}
