/** Serves routes to the public. This server shares no route, token or connection with the API's. */
import { createServer, STATUS_CODES, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { hostLimit } from '../../adapters/tcp/host-limit.ts';
import { listenAt, listenProblem } from '../../adapters/tcp/listen.ts';
import { ApiError } from '../../api/errors.ts';
import { READY_PATH } from '../../api/request-limits.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { publicRoutes, type Router } from '../../sdk/checkout/public-routes.ts';
import { Proxies } from '../../sdk/paywall/http/paid-request.ts';
import type { RunningNode } from '../facade.ts';
import { READY_METHODS, readinessOf } from '../readiness.ts';

/** A process may be allowed only 1,024 open files, and peers need theirs. */
export const MAX_CONNECTIONS = 512;
const MAX_CONNECTIONS_OF_A_HOST = 64;
const MAX_HEADER_BYTES = 16 * 1024;
/** A client has this long to send its request. */
export const REQUEST_MS = 10_000;
/** The answer must have left after this time. A router may hold a request while it waits for a payment. */
export const ANSWER_MS = 60_000;

export interface PublicServerOptions {
  /** The address as `host:port`. */
  readonly listen: string;
  readonly behindProxy: boolean;
  /** The first router that knows a path answers it. */
  readonly routers: readonly Router[];
  /** Decides the answer of `/ready`. */
  readonly startup: RunningNode['startup'];
  readonly logger: Pick<Logger, 'error'>;
  readonly clock: Pick<Clock, 'setTimer'>;
}

export interface PublicServer {
  readonly port: number;
  close(): Promise<void>;
}

/** Throws `ApiError` if the server cannot listen. */
export async function startPublicServer(options: PublicServerOptions): Promise<PublicServer> {
  const { listen, behindProxy, routers, startup, logger, clock } = options;
  const { middleware } = publicRoutes(firstOf(routers), new Proxies(Number(behindProxy)));
  /** These connections have sent no request yet. The function cancels the deadline for it. */
  const waiting = new WeakMap<Socket, () => void>();
  const endAfter = (socket: Socket, ms: number): (() => void) => {
    const cancel = clock.setTimer(ms, () => socket.destroy());
    socket.once('close', cancel);
    return cancel;
  };

  const server = createServer({ maxHeaderSize: MAX_HEADER_BYTES }, (request, response) => {
    const { socket, method, headers } = request;
    waiting.get(socket)?.();
    // Each connection carries one request, so that nobody keeps a place or piles up work by pipelining.
    if (!waiting.delete(socket)) return void socket.destroy();
    response.setHeader('connection', 'close');
    endAfter(socket, ANSWER_MS);
    if (request.url?.split('?', 1)[0] === READY_PATH && READY_METHODS.includes(method ?? ''))
      return void readinessOf(startup).then((answer) =>
        response.writeHead(answer.status, answer.headers).end(answer.body),
      );
    if (method === 'OPTIONS') return plain(response, 204, { 'access-control-allow-headers': '*' });
    if (method !== 'GET' && method !== 'HEAD') return plain(response, 405, { allow: 'GET, HEAD, OPTIONS' });
    if (Number(headers['content-length']) > 0 || 'transfer-encoding' in headers) return plain(response, 413);
    const unanswered = (error?: unknown): void => {
      if (error !== undefined) logger.error({ err: error }, 'internal error');
      if (response.headersSent) socket.destroy();
      else plain(response, error === undefined ? 404 : 500);
    };
    try {
      middleware(request, response, unanswered);
    } catch (error) {
      unanswered(error);
    }
  });
  server.maxConnections = MAX_CONNECTIONS;
  server.on('connection', (socket) => waiting.set(socket, endAfter(socket, REQUEST_MS)));
  // All connections of a proxy come from one address.
  if (!behindProxy) server.on('connection', hostLimit(MAX_CONNECTIONS_OF_A_HOST));

  try {
    const address = fromHostPort(listen);
    if (address === undefined) throw new Error('expected host:port');
    await listenAt(server, address);
  } catch (cause) {
    const message = `the public port cannot listen at ${listen}: ${listenProblem(cause).reason}`;
    const hint = 'choose another address with --public-listen';
    throw new ApiError('unavailable', 'listen_failed', message, { hint, cause });
  }
  server.on('error', (error) => logger.error({ err: error }, 'the public port could not accept a connection'));
  return {
    port: (server.address() as AddressInfo).port,
    close: () => new Promise((resolve) => server.close(() => resolve()).closeAllConnections()),
  };
}

const firstOf =
  (routers: readonly Router[]): Router =>
  (request) =>
    routers.reduce<ReturnType<Router>>((answer, router) => answer ?? router(request), undefined);

/** Wallets in web pages also ask for paths that do not exist here, and give up unless they may read the 404. */
function plain(response: ServerResponse, status: number, headers: Readonly<Record<string, string>> = {}): void {
  response.writeHead(status, { 'content-type': 'text/plain', 'access-control-allow-origin': '*', ...headers });
  response.end(`${STATUS_CODES[status]}\n`);
}
