/** Paid routes of Hono 4 and 5, of which nothing is imported. */
import { preflight } from '../admission/answer.ts';
import { tariffFinder, type PriceOf } from '../prices.ts';
import { markAdmitted } from './admitted.ts';
import { responseOf, serveFetch } from './fetch.ts';
import type { Gate } from './gate.ts';

/** What the middleware and most price functions use of Hono's context. Others name Hono's own type in their argument. */
export interface HonoContextLike {
  readonly req: {
    readonly raw: Request;
    readonly method: string;
    readonly path: string;
    /** Hono 5 has removed this. */
    readonly routePath?: string;
    readonly routeIndex?: number;
    query(name: string): string | undefined;
    header(name: string): string | undefined;
  };
  get res(): Response;
  set res(response: Response | undefined);
  readonly finalized: boolean;
}

/** A request may pass several paywalls, which share the route indexes that it has had. */
const INDEXES = new WeakMap<object, number[]>();

type Matches = readonly [readonly (readonly [readonly [unknown, { readonly path: string }]])[]];

/**
 * Returns a function that names the pattern of the last handler that has run.
 *
 * Hono 5 offers the patterns only through `hono/route`, which an app without Hono could not bundle. So we read the matched
 * routes as that module does, from the request's only property with a symbol as its key. Hono 5 also resets the route's
 * index when `next` returns, so we note the highest index.
 */
function followRoute(req: HonoContextLike['req']): () => string {
  if (req.routePath !== undefined) return () => req.routePath ?? '*';
  const [key = ''] = Object.getOwnPropertySymbols(Object.getPrototypeOf(req));
  const [matches = []] = (Reflect.get(req, key) as Matches | undefined) ?? [];
  const indexes = INDEXES.get(req) ?? [req.routeIndex ?? 0];
  INDEXES.set(req, indexes);
  Object.defineProperty(req, 'routeIndex', {
    get: () => indexes.at(-1),
    set(index: number) {
      indexes.push(index);
    },
  });
  return () => matches[Math.max(...indexes)]?.[0][1].path ?? '*';
}

/** Makes a middleware that lets only paid requests go on. */
export function paidHono<Context extends HonoContextLike>(
  gate: Gate,
  price: PriceOf<Context>,
): (context: Context, next: () => Promise<void>) => Promise<void> {
  const findTariff = tariffFinder(price);
  return async (context, next) => {
    const { req } = context;
    const { raw } = req;
    // Earlier middleware, such as that for CORS, has put its headers here.
    const own = (): Headers => context.res.headers;
    const pattern = followRoute(req);
    const route = (): string => `${raw.method} ${pattern()}`;
    const response =
      raw.method === 'OPTIONS'
        ? responseOf(preflight, own())
        : await serveFetch(gate, {
            request: raw,
            context,
            route,
            tariff: await findTariff(context),
            own,
            async handler(admitted) {
              markAdmitted(context, admitted);
              await next();
              if (!context.finalized) throw new Error('no handler has answered: return a Response, or `await next()`');
              return context.res;
            },
          });
    if (context.finalized && context.res === response) return;
    // Otherwise Hono would copy the headers of the handler's response over those of the paywall.
    context.res = undefined;
    context.res = response;
  };
}
