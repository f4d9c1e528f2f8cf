/** Paid routes of Fastify 5. Only its types are imported. */
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest, RouteGenericInterface } from 'fastify';
import { headersOf, preflight, type Answer } from '../admission/answer.ts';
import { tariffFinder, tariffOf, type PriceOf, type Tariff } from '../prices.ts';
import type { Meter } from '../visit/visit.ts';
import type { Gate } from './gate.ts';
import { withRoomFor } from './header-room.ts';
import { removeCdnRules } from './headers.ts';
import { admitNode, isAnswer } from './node.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** What the route costs. The paywall's plugin must be registered for that. */
    price?: PriceOf<FastifyRequest>;
  }
}

export type FastifyHandler<Route extends RouteGenericInterface> = (
  request: FastifyRequest<Route>,
  reply: FastifyReply<Route>,
  meter: Meter,
) => unknown;

export interface FastifyPluginOptions {
  /** The price of the routes that name none. By default they are free. */
  readonly price?: PriceOf<FastifyRequest>;
}

/** The handlers that `paidFastify` has made. */
const wrappers = new WeakSet<object>();

/** Marks the config of a route with such a handler, which has its own price. */
const WRAPPED = Symbol('wrapped');

/** Makes a route's handler that serves paid requests only. */
export function paidFastify<Route extends RouteGenericInterface>(
  gate: Gate,
  price: PriceOf<FastifyRequest<Route>>,
  handler: FastifyHandler<Route>,
): (request: FastifyRequest<Route>, reply: FastifyReply<Route>) => Promise<unknown> {
  const findTariff = tariffFinder(price);
  async function wrapper(this: unknown, request: FastifyRequest<Route>, reply: FastifyReply<Route>): Promise<unknown> {
    // The route's type knows only the statuses that the app itself gives.
    const anyReply = reply as FastifyReply;
    const meter = await admit(gate, request, anyReply, () => findTariff(request));
    if (isAnswer(meter)) return send(anyReply, meter);
    const result: unknown = handler.call(this, request, reply, meter);
    // A handler that returns nothing calls `reply.send` itself, maybe later.
    return result === undefined ? reply : result;
  }
  wrappers.add(wrapper);
  return wrapper;
}

/** Makes the plugin that charges for routes with `config: { price }`. */
export function paywallPlugin(gate: Gate): FastifyPluginAsync<FastifyPluginOptions> {
  const plugin: FastifyPluginAsync<FastifyPluginOptions> = async (app, { price: usual }) => {
    if (usual !== undefined) tariffFinder(usual);
    answerPreflights(app, usual !== undefined);
    // The price is looked up for each request, since `onRoute` misses the routes that were added before the plugin ran.
    const chargeIf =
      (kind: 'object' | 'function') =>
      (request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void) => {
        const { config } = request.routeOptions;
        const isExempt = request.is404 || config.method === 'OPTIONS' || WRAPPED in config;
        const price = config.price ?? (isExempt ? undefined : usual);
        if (price === undefined || (typeof price === 'function') !== (kind === 'function')) return done();
        const findTariff = async (): Promise<Tariff> =>
          tariffOf(typeof price === 'function' ? await price(request) : price);
        admit(gate, request, reply, findTariff).then(
          (meter) => (isAnswer(meter) ? void send(reply, meter) : done()),
          done,
        );
      };
    // A payer shows a credential by a request without a body, which the route's schema must not refuse first.
    const early = chargeIf('object');
    app.addHook('preParsing', (request, reply, _payload, done) => early(request, reply, done));
    // A function may need the body, and what other hooks have found out.
    app.addHook('preHandler', chargeIf('function'));
  };
  // As with `fastify-plugin`, the hooks then belong to the instance that registers the plugin.
  return Object.assign(plugin, {
    [Symbol.for('skip-override')]: true,
    [Symbol.for('fastify.display-name')]: 'runnel-paywall',
  });
}

/** Adds a route for OPTIONS beside each paid one, unless the app has its own. Checks each fixed price at the start. */
function answerPreflights(app: FastifyInstance, isAllPaid: boolean): void {
  app.addHook('onRoute', function (route) {
    const { config = {}, handler, method, routePath, constraints = {} } = route;
    if (config.price !== undefined) tariffFinder(config.price);
    const isWrapped = wrappers.has(handler);
    if (isWrapped) route.config = Object.assign({ [WRAPPED]: true }, config);
    if (method === 'OPTIONS' || !(isAllPaid || isWrapped || config.price !== undefined)) return;
    // By then the app has added its own route, if it has one. `hasRoute` would miss those with optional parameters.
    this.after(() => {
      try {
        // `hide` keeps the route out of what `@fastify/swagger` describes.
        this.options(routePath, { constraints, schema: { hide: true } as object }, (_, reply) =>
          send(reply, preflight),
        );
      } catch (error) {
        if ((error as { readonly code?: unknown }).code !== 'FST_ERR_DUPLICATED_ROUTE') throw error;
      }
    });
  });
}

const admit = (
  gate: Gate,
  { raw, routeOptions }: Pick<FastifyRequest, 'raw' | 'routeOptions'>,
  reply: FastifyReply,
  findTariff: () => Tariff | Promise<Tariff>,
): Promise<Meter | Answer> =>
  admitNode(gate, raw, reply.raw, findTariff, () => `${raw.method} ${routeOptions.url ?? '/'}`);

/** Sends an answer of the paywall through Fastify, so that the app's hooks see it. */
const send = (reply: FastifyReply, answer: Answer): FastifyReply => {
  removeCdnRules(reply);
  return reply
    .code(answer.status)
    .headers(headersOf(withRoomFor(answer, reply.getHeaders(), reply.request.url), (name) => reply.getHeader(name)))
    .send(answer.body);
};
