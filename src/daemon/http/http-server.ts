/**
 * Does what all HTTP servers of Runnel have in common. They listen on 127.0.0.1, and elsewhere only over TLS. They check
 * every request with the guard first, answer errors in one form, and open WebSockets at the paths of streams.
 */
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { fastify, type FastifyInstance, type FastifyReply } from 'fastify';
import { listenProblem } from '../../adapters/tcp/listen.ts';
import { answerTo } from '../../api/error-answer.ts';
import { ApiError } from '../../api/errors.ts';
import { BODY_LIMIT_BYTES, PATH_FIELD_LIMIT, REQUEST_TIMEOUT_MS } from '../../api/request-limits.ts';
import { requireRight, type Needs } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import { decodeText } from '../../common/input/decode-text.ts';
import { InputError } from '../../common/input/errors.ts';
import { jsonFault } from '../../common/input/json-fault.ts';
import type { Logger } from '../../common/logging.ts';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import { Guard, noLimitedTokens, type LimitedTokens } from './guard.ts';
import { TlsListeners, type RemoteAccess } from './tls-listeners.ts';
import { rawAnswer, refuseUnreadable } from './unreadable-requests.ts';

/** When the server closes, requests that are under way have this long to end. Then their connections are closed. */
export const CLOSE_GRACE_MS = 5_000;

/** Accepts WebSockets at a path of the server. */
export interface Stream {
  /**
   * Takes over a request to upgrade by a restricted token, or, if `caller` is undefined, by the one that may do all.
   * Throws `ApiError` for a wrong query, before anything is answered.
   */
  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    query: URLSearchParams,
    caller: Token | undefined,
  ): void;
  close(): void;
}

export interface HttpServerOptions {
  /** The full-access token. */
  readonly token: string;
  /** The restricted tokens, if the server takes any. */
  readonly limited?: LimitedTokens;
  /** Lets other machines reach the server. By default they cannot. */
  readonly remote?: RemoteAccess;
  /** The origins of foreign pages that may call the server with a restricted token. By default there are none. */
  readonly origins?: readonly string[];
  /** The hint for a request without the token. */
  readonly tokenHint?: string;
  /** The hint for a request to an unknown route. */
  readonly routeHint: string;
  /** The option that chooses the port. */
  readonly portFlag: string;
  readonly logger: Logger;
  readonly clock?: Clock;
}

export interface HttpServer {
  /**
   * Add routes here. A route with `config: { public: true }` is answered without a token. All others need the token
   * that may do all, unless their `config` has `needs`.
   */
  readonly app: FastifyInstance;
  /** Adds a stream. The server closes it when it closes itself. By default it needs the full-access token. */
  addStream(path: string, stream: Stream, needs?: Needs): void;
  /**
   * Starts to answer, and resolves with the port on 127.0.0.1. With port 0, any free one is used. Throws `ApiError`
   * (`port_in_use`, or `listen_failed`) if it cannot listen.
   */
  listen(port: number): Promise<number>;
  /** Starts to answer without a port of its own. The caller listens at `port`, and passes its connections to the result. */
  answerFor(port: number): Promise<(socket: Duplex) => void>;
  /** Starts to answer other machines as well, and resolves with the addresses. Throws as `listen` does. */
  listenRemotely(): Promise<readonly string[]>;
  /** The fingerprint of the key with which the server answers other machines now, if it does. */
  readonly fingerprint: string | undefined;
  /** Accepts no more requests, gives those under way some seconds to end, and closes the streams. */
  close(): Promise<void>;
}

declare module 'fastify' {
  interface FastifyContextConfig {
    /** If true, the route is answered without a token. */
    public?: boolean;
    /** If true, the route is answered without a token and under any host name, so it must reveal nothing. */
    unguarded?: boolean;
    /** The rights that a restricted token needs for the route. */
    needs?: Needs;
    /** The name of the API's method, for errors. */
    operation?: string;
  }
  interface FastifyRequest {
    /** The restricted token that asks, or undefined for the one that may do all. */
    caller: Token | undefined;
  }
}

export function createHttpServer(options: HttpServerOptions): HttpServer {
  const { token, limited = noLimitedTokens, remote, tokenHint, routeHint, portFlag, logger } = options;
  const { clock = systemClock } = options;
  const origins = new Set(options.origins);
  const streams = new Map<string, { readonly stream: Stream; readonly needs: Needs }>();
  const app = fastify({
    bodyLimit: BODY_LIMIT_BYTES,
    requestTimeout: REQUEST_TIMEOUT_MS,
    forceCloseConnections: 'idle',
    routerOptions: { maxParamLength: PATH_FIELD_LIMIT },
    clientErrorHandler: refuseUnreadable,
    // A request whose path cannot be read never reaches the error handler.
    frameworkErrors: (error, _, reply) => {
      const { status, body } = answerTo(error, () => {});
      void (reply as unknown as FastifyReply).code(status).send(body);
    },
  });
  let guard: Guard | undefined;
  const guardOf = (port: number): Guard =>
    new Guard({ token, tokenHint, limited, port, names: remote?.names ?? [], origins });
  const check = (request: IncomingMessage, isPublic: boolean): Token | undefined => {
    if (guard === undefined) throw new ApiError('unavailable', 'starting', 'the API is starting');
    guard.checkOrigin(request);
    return isPublic ? undefined : guard.checkToken(request);
  };
  app.removeContentTypeParser('text/plain');
  readJsonBodies(app);
  app.decorateRequest('caller');
  addAllowedPages(app, origins);
  app.addHook('onRequest', async (request) => {
    const { config, url } = request.routeOptions;
    if (config.unguarded === true) return;
    request.caller = check(request.raw, config.public === true);
    if (!request.is404)
      requireRight(request.caller, config.needs ?? 'all', config.operation ?? `${request.method} ${url}`);
  });
  app.setErrorHandler((error, request, reply) => {
    const log = (unexpected: unknown): void => {
      logger.error({ err: unexpected, method: request.method, route: request.routeOptions.url }, 'internal error');
    };
    const { status, body } = answerTo(error, log, request.routeOptions.bodyLimit);
    return reply.code(status).send(body);
  });
  app.setNotFoundHandler((request) => {
    const asked = `${request.method} ${request.url.slice(0, 100)}`;
    throw new ApiError('notFound', 'unknown_route', `the API has no method for ${asked}`, { hint: routeHint });
  });
  const upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    socket.on('error', (error) => logger.debug({ err: error }, 'API: upgrade failed'));
    try {
      const caller = check(request, false);
      const url = new URL(request.url ?? '/', 'http://127.0.0.1');
      const found = streams.get(url.pathname);
      if (found === undefined) {
        throw new ApiError('notFound', 'unknown_route', `there is no stream at ${url.pathname.slice(0, 100)}`);
      }
      requireRight(caller, found.needs, url.pathname);
      found.stream.accept(request, socket, head, url.searchParams, caller);
    } catch (error) {
      refuseUpgrade(socket, error);
    }
  };
  app.server.on('upgrade', upgrade);
  const listeners =
    remote &&
    new TlsListeners(
      remote,
      { request: (request, response) => app.routing(request, response), upgrade },
      { requestTimeoutMs: REQUEST_TIMEOUT_MS, logger, clock },
    );
  return {
    app,
    addStream(path, stream, needs = 'all') {
      streams.set(path, { stream, needs });
      // Requests with an upgrade never reach this handler.
      app.get(path, { config: { needs } }, (_, reply) => {
        void reply.header('Upgrade', 'websocket').header('Connection', 'Upgrade');
        const hint = 'connect a WebSocket, with the token as a header or as the subprotocol token.<token>';
        const message = `${path} is a stream: expected an upgrade to a WebSocket`;
        throw new ApiError('upgradeRequired', 'upgrade_required', message, { hint });
      });
    },
    async listen(port) {
      try {
        await app.listen({ host: '127.0.0.1', port });
      } catch (error) {
        throw listenError(error, port, portFlag);
      }
      const address = app.server.address() as AddressInfo;
      guard = guardOf(address.port);
      return address.port;
    },
    async answerFor(port) {
      await app.ready();
      guard = guardOf(port);
      return (socket) => void app.server.emit('connection', socket);
    },
    async listenRemotely() {
      try {
        return (await listeners?.listen()) ?? [];
      } catch (error) {
        const { reason } = listenProblem(error);
        const hint = 'choose other addresses with --remote-listen';
        throw new ApiError('unavailable', 'listen_failed', `the API cannot listen: ${reason}`, { hint, cause: error });
      }
    },
    get fingerprint() {
      return listeners?.fingerprint;
    },
    async close() {
      for (const { stream } of streams.values()) stream.close();
      const cancel = clock.setTimer(CLOSE_GRACE_MS, () => {
        app.server.closeAllConnections();
        listeners?.closeAllConnections();
      });
      // A long poll is answered only now, and its connection would then stay open for the whole grace.
      const sweeping = setInterval(() => {
        app.server.closeIdleConnections();
        listeners?.closeIdleConnections();
      }, 20).unref();
      await Promise.all([app.close(), listeners?.close()]);
      clearInterval(sweeping);
      cancel();
    },
  };
}

function refuseUpgrade(socket: Duplex, error: unknown): void {
  socket.end(rawAnswer(answerTo(error, () => {})), () => socket.destroy());
}

function listenError(error: unknown, port: number, portFlag: string): ApiError {
  const { kind, reason } = listenProblem(error);
  if (kind === 'in_use') {
    const hint = `choose another port with ${portFlag}, or 0 for any free one`;
    return new ApiError('conflict', 'port_in_use', reason, { hint, cause: error });
  }
  return new ApiError('unavailable', 'listen_failed', `cannot listen at 127.0.0.1:${port}: ${reason}`, {
    cause: error,
  });
}

/** Browsers keep the answer to a preflight for two hours at most. */
const PREFLIGHT_SECONDS = 7_200;

/**
 * Tells browsers that pages of these origins may read the server's answers, errors included (Fetch Standard, "HTTP CORS
 * protocol"). The guard still decides what is answered. Call this before any hook that may refuse a request.
 */
function addAllowedPages(app: FastifyInstance, origins: ReadonlySet<string>): void {
  if (origins.size === 0) return;
  app.addHook('onRequest', async (request, reply) => {
    const { origin } = request.headers;
    if (origin === undefined || !origins.has(origin)) return;
    void reply.headers({ 'Access-Control-Allow-Origin': origin, Vary: 'Origin' });
  });
  // Before a request with a token, a browser asks whether it may send the token.
  app.options('/*', { config: { public: true } }, (_, reply) =>
    reply
      .code(204)
      .headers({
        'Access-Control-Allow-Methods': 'GET, POST, DELETE',
        'Access-Control-Allow-Headers': 'Authorization, Content-Type',
        'Access-Control-Max-Age': PREFLIGHT_SECONDS,
      })
      .send(),
  );
}

/**
 * Has a server read JSON bodies as text from people. Fastify itself turns bytes that are not UTF-8 into U+FFFD, so that
 * a node would sign an invoice with a damaged description.
 */
function readJsonBodies(app: FastifyInstance): void {
  const parse = app.getDefaultJsonParser('error', 'error');
  app.removeContentTypeParser('application/json');
  app.addContentTypeParser<Buffer>('application/json', { parseAs: 'buffer' }, (request, body, done) => {
    let text: string;
    try {
      text = decodeText(body, 'the body', 'send it as UTF-8');
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      done(invalid(error.message));
      return;
    }
    void parse(request, text, (error, value) => {
      if (error === null || text === '') done(error, value);
      else done(invalid(`the body is not valid JSON: ${jsonFault(text)}`));
    });
  });
}

const invalid = (message: string): ApiError => new ApiError('invalid', 'invalid_request', message);
