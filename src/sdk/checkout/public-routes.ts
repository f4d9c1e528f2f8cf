/** Mounts routes that anybody may GET, in any framework. None of them reads a body. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Answer } from '../paywall/admission/answer.ts';
import { clientAddressOf } from '../paywall/http/client-address.ts';
import type { Proxies } from '../paywall/http/paid-request.ts';

export interface PublicRequest {
  /** The path as the client sent it, which is not decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** The client's IP address, if it is known. */
  readonly address: string | undefined;
}

/** Answers a request, or returns undefined at once if its path belongs to the app. */
export type Router = (request: PublicRequest) => Answer | Promise<Answer> | undefined;

export interface PublicRoutes {
  /** A middleware for Express, and a listener for node:http. Other requests go to `next`, or get 404 without it. */
  readonly middleware: (request: IncomingMessage, response: ServerResponse, next?: (error?: Error) => void) => void;
  /** A handler for the standard's `Request`, as in Hono or Next.js. `context` tells the client's address, as for the paywall. */
  readonly fetch: (request: Request, context?: unknown) => Promise<Response>;
}

export function publicRoutes(router: Router, proxies: Proxies): PublicRoutes {
  function route(method: string, target: string, peer?: string, forwardedFor?: string): ReturnType<Router> {
    if (method !== 'GET' && method !== 'HEAD') return undefined;
    const [path = ''] = target.split('?', 1);
    const query = new URLSearchParams(target.slice(path.length));
    return router({ path, query, address: proxies.addressOf(peer, forwardedFor) });
  }
  return {
    middleware(request, response, next = (error) => void response.writeHead(error ? 500 : 404).end()) {
      // Express takes a router's prefix off `url`.
      const { method = '', url = '', originalUrl = url }: IncomingMessage & { readonly originalUrl?: string } = request;
      const forwardedFor = request.headers['x-forwarded-for']?.toString();
      const answer = route(method, originalUrl, request.socket.remoteAddress, forwardedFor);
      if (answer === undefined) return next();
      Promise.resolve(answer)
        .then(({ status, headers, body }) => response.writeHead(status, headers).end(body))
        .catch(next);
    },
    async fetch(request, context) {
      const { pathname, search } = new URL(request.url);
      const forwardedFor = request.headers.get('x-forwarded-for') ?? undefined;
      const answer = await route(request.method, pathname + search, clientAddressOf(request, context), forwardedFor);
      if (answer === undefined) return new Response(null, { status: 404 });
      const headers = Object.entries(answer.headers).map(([name, value]): [string, string] => [name, String(value)]);
      return new Response(answer.body, { status: answer.status, headers });
    },
  };
}
