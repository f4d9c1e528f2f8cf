/** Charge for HTTP requests: `import { paywall } from 'runnel/paywall'`. */
import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FastifyPluginAsync, FastifyReply, FastifyRequest, RouteGenericInterface } from 'fastify';
import { createClient } from '../api/client.ts';
import { systemClock } from '../runtime/clock.ts';
import { Cashier } from './admission/cashier.ts';
import { ChallengeRate } from './admission/challenge-rate.ts';
import { Challenger } from './admission/challenges.ts';
import { CreditHolders } from './admission/credit-holders.ts';
import { Refunds } from './admission/refunds.ts';
import { SalesReporter } from './admission/sales-reporter.ts';
import { Seller } from './admission/seller.ts';
import { openPaywallFolder } from './credit/folder.ts';
import { KeptAnswers } from './credit/kept-answers.ts';
import { Ledger } from './credit/ledger.ts';
import { RefundRecords } from './credit/refund-records.ts';
import { Sales } from './credit/sales.ts';
import { PaywallError } from './errors.ts';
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
import type { PriceOf } from './prices.ts';
import { Streams } from './streams/streams.ts';
import { VoucherChecker } from './streams/voucher-checker.ts';
import type { Meter } from './visit/visit.ts';

export { PaywallError, type PaywallErrorCode } from './errors.ts';
export type { FastifyHandler, FastifyPluginOptions } from './http/fastify.ts';
export type { HonoContextLike } from './http/hono.ts';
export type { FetchHandler } from './http/fetch.ts';
export type { ExpressHandler, ExpressNext, ExpressRequestLike, ExpressResponseLike, HttpHandler } from './http/node.ts';
export type { ToolExtra, ToolHandler, ToolPrice, ToolPriceOf, ToolResult } from './mcp.ts';
export type { PaywallOptions } from './options.ts';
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
  /** Ends the paywall when all answers have left: writes down what is under way, and reports the last sales. */
  close(): Promise<void>;
}

/**
 * Makes a paywall. It asks the node for invoices, and keeps what clients paid ahead in a folder of its own. Make one for
 * each app: two cannot share a folder. Throws `PaywallError`, or `StorageError` for a folder that cannot be used.
 */
export function paywall(options: PaywallOptions): Paywall {
  const { url, token, fingerprint, name, onProblem, proxies, challengesPerMinute, ...terms } = checkOptions(options);
  const clock = systemClock;
  const folder = openPaywallFolder(terms.folder, randomBytes);
  const { database, rootKey, source } = folder;
  const sales = new Sales(database, clock);
  const client = createClient({ url, token, ...(fingerprint !== undefined && { fingerprint }) });
  const seller = new Seller({ client, url, onProblem });
  void seller.check();
  const onDiskProblem = (error: unknown): void =>
    onProblem(
      error instanceof PaywallError ? error : new PaywallError('paywall_disk', String(error), { cause: error }),
    );
  const checker = new VoucherChecker(onDiskProblem);
  const ledger = new Ledger({ database, sync: () => folder.sync(), sales, coming: () => checker.nextVerdict });
  const reporter = new SalesReporter({ sales, seller, shop: name, source, clock, onProblem: onDiskProblem });
  const refunds = new Refunds({
    seller,
    ledger,
    records: new RefundRecords(database),
    clock,
    onProblem: onDiskProblem,
  });
  const streams = new Streams({
    database,
    ledger,
    seller,
    rootKey,
    name,
    clock,
    checker,
    takesNew: terms.streams,
    onProblem: onDiskProblem,
  });
  const rate = new ChallengeRate(clock, challengesPerMinute);
  const cashier = new Cashier({
    pauseMs: terms.pauseMs,
    credits: new CreditHolders({ rootKey, ledger, refunds, clock }),
    streams: streams.holders,
    ledger,
    answers: new KeptAnswers(database, clock),
    challenger: new Challenger({ ...terms, rootKey, name, seller, rate, streamTerms: streams.offer }),
    rate,
    clock,
    onProblem: onDiskProblem,
  });
  const gate = { cashier, proxies: new Proxies(proxies), routes: new RouteNames() };
  return {
    fetch: (price, handler) => paidFetch(gate, price, handler),
    fastify: (price, handler) => paidFastify(gate, price, handler),
    fastifyPlugin: paywallPlugin(gate),
    hono: (price) => paidHono(gate, price),
    meter: meterOf,
    express: (price, handler) => paidExpress(gate, price, handler),
    http: (price, handler) => paidHttp(gate, price, handler),
    tool: (name, price, handler) => paidTool(gate, name, price, handler),
    async close() {
      refunds.stop();
      await checker.stop();
      await ledger.idle();
      await reporter.stop();
      await streams.stop();
      folder.close();
    },
  };
}
