/**
 * Serves the daemon's HTTP API on 127.0.0.1: the contract's methods as routes, the streams, and the dashboard.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { WebSocketServer } from 'ws';
import { Answerer } from '../../api/answerer.ts';
import { ApiError } from '../../api/errors.ts';
import { endsLeadership, eventSchemas, type EventType, type NodeEvent, type NodeEvents } from '../../api/events.ts';
import { eventWithoutFunds } from '../../api/hidden-funds.ts';
import { gatherInput } from '../../api/http-input.ts';
import { isLongMethod } from '../../api/long-calls.ts';
import { jsonBytes, longListsOf, sliced } from '../../api/long-lists.ts';
import type { MethodSpec } from '../../api/method.ts';
import { describeApi } from '../../api/openapi.ts';
import { outputJson } from '../../api/output-json.ts';
import { CALLS_PATH, MAX_FRAME_BYTES, READY_PATH } from '../../api/request-limits.ts';
import { isAllowed, mayUseTopic, rights } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import { Hangup } from '../../common/hangup.ts';
import type { Logger } from '../../common/logging.ts';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import {
  contract,
  methodNames,
  type Api,
  type Contract,
  type MethodName,
  type Output,
} from '../../features/all/contract.ts';
import type { RunningNode } from '../facade.ts';
import { READY_METHODS, readinessOf, startupByApi } from '../readiness.ts';
import { CallConnection, type CallParts } from './call-connection.ts';
import { addDashboard } from './dashboard-files.ts';
import { parseTypes } from './event-types.ts';
import { noLimitedTokens, type LimitedTokens } from './guard.ts';
import { createHttpServer, type HttpServer, type Stream } from './http-server.ts';
import { MAX_CLIENTS_PER_TOKEN, SocketClients, SUBPROTOCOL } from './socket-clients.ts';
import type { RemoteAccess } from './tls-listeners.ts';

export const EVENTS_PATH = '/v1/events';

export interface ApiServer {
  /** The port on 127.0.0.1. */
  readonly port: number;
  readonly url: string;
  /** Says how other machines reach the API now, if they can. */
  readonly remote: Output<'getinfo'>['remote'];
  /**
   * Accepts no more requests, gives those under way some seconds to end, and closes the streams. Calls that wait
   * for a payment are answered with its present state.
   */
  close(): Promise<void>;
}

export interface ApiServerOptions {
  readonly api: Api;
  readonly events: NodeEvents;
  readonly metrics: RunningNode['metrics'];
  /** Decides the answer of `/ready`. By default `getinfo` is asked, which asks the chain's backend too. */
  readonly startup?: RunningNode['startup'];
  /** The full-access token. */
  readonly token: string;
  /** The restricted tokens. By default there are none. */
  readonly limited?: LimitedTokens;
  /** The port to listen on. With 0, any free port is used. */
  readonly port: number;
  /** Lets other machines reach the API. By default they cannot. */
  readonly remote?: RemoteAccess;
  /** The origins of foreign pages that may call the API with a restricted token. By default there are none. */
  readonly origins?: readonly string[];
  /** True if the daemon has no node, so that its dashboard shows only the tower. */
  readonly isTowerOnly?: boolean;
  readonly version: string;
  readonly logger: Logger;
  readonly clock?: Clock;
}

/** Makes the server with all routes and streams. It does not listen yet. */
export async function createApiServer(
  options: Omit<ApiServerOptions, 'api' | 'port'>,
  answerer: Pick<Answerer<Contract>, 'answer'>,
): Promise<HttpServer> {
  const { events, token, limited = noLimitedTokens, remote, origins = [], logger, clock = systemClock } = options;
  const routeHint = 'GET /openapi.json describes all methods';
  const server = createHttpServer({
    token,
    limited,
    ...(remote && { remote }),
    origins,
    routeHint,
    portFlag: '--api-port',
    logger,
    clock,
  });
  const { app } = server;
  for (const name of methodNames) addRoute(app, name, answerer, limited);
  // Few nodes are ever asked for the description, and making it takes time and memory.
  let description: unknown;
  app.get(
    '/openapi.json',
    { config: { public: true } },
    async () => (description ??= describeApi(contract, options.version)),
  );
  app.get('/metrics', { config: { needs: ['read'] } }, async (_, reply) => {
    const { contentType, text } = await options.metrics();
    return reply.header('Content-Type', contentType).send(text);
  });
  const { startup = startupByApi(answerer) } = options;
  app.route({
    method: [...READY_METHODS],
    url: READY_PATH,
    // A health check names the machine as its load balancer knows it, or not at all.
    config: { unguarded: true },
    async handler(_, reply) {
      const { status, headers, body } = await readinessOf(startup);
      return reply.code(status).headers(headers).send(body);
    },
  });
  await addDashboard(app, { kind: options.isTowerOnly === true ? 'tower' : 'node', version: options.version });
  server.addStream(EVENTS_PATH, new EventStream(events, limited, logger), rights);
  server.addStream(CALLS_PATH, new CallStream({ answerer, limited, logger, clock }), rights);
  return server;
}

/** Starts to answer. Throws `ApiError` (`port_in_use`, or `listen_failed`) if it cannot listen. */
export async function startApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const answerer = new Answerer(contract, options.api, options.events, options.clock ?? systemClock);
  const server = await createApiServer(options, answerer);
  const close = async (): Promise<void> => {
    answerer.close();
    await server.close();
  };
  try {
    const port = await server.listen(options.port);
    const addresses = await server.listenRemotely();
    return {
      port,
      url: `http://127.0.0.1:${port}`,
      get remote() {
        const { fingerprint } = server;
        return fingerprint === undefined ? undefined : { addresses: [...addresses], fingerprint };
      },
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Offers a method of the contract as an HTTP route. */
function addRoute(
  app: FastifyInstance,
  name: MethodName,
  answerer: Pick<Answerer<Contract>, 'answer'>,
  limited: LimitedTokens,
): void {
  const spec: MethodSpec = contract[name];
  app.route({
    method: spec.http.method,
    url: spec.http.path.replace(/\{(\w+)\}/g, ':$1'),
    config: { needs: spec.needs, operation: name },
    ...(spec.http.bodyLimitBytes !== undefined && { bodyLimit: spec.http.bodyLimitBytes }),
    async handler(request, reply) {
      const hangup = new Hangup();
      reply.raw.on('close', () => hangup.announce());
      const { json, problems } = gatherInput(spec, request);
      const output = await answerer.answer({ name, json, problems, caller: request.caller, hangup });
      // A token may have queued many such calls before it was revoked.
      if (isLongMethod(name) && request.caller !== undefined) limited.valid(request.caller.id);
      if (longListsOf(output).length === 0) return output;
      return reply.type('application/json; charset=utf-8').send(await sliced(jsonBytes(output as object)));
    },
  });
}

/** Accepts the WebSockets on which clients call methods. The server has already checked who they are. */
class CallStream implements Stream {
  readonly #connections = new Set<CallConnection>();
  readonly #server = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: MAX_FRAME_BYTES,
    handleProtocols: (protocols) => (protocols.has(SUBPROTOCOL) ? SUBPROTOCOL : false),
  });
  readonly #parts: CallParts;

  constructor(parts: CallParts) {
    this.#parts = parts;
  }

  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    query: URLSearchParams,
    caller: Token | undefined,
  ): void {
    if (query.size > 0) throw new ApiError('invalid', 'invalid_request', `expected ${CALLS_PATH} without a query`);
    const others = [...this.#connections].filter((other) => other.caller?.id === caller?.id);
    if (others.length >= MAX_CLIENTS_PER_TOKEN) {
      const message = `this token has ${MAX_CLIENTS_PER_TOKEN} streams of calls already, which is the maximum`;
      throw new ApiError('unavailable', 'too_many_clients', message);
    }
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      const connection = new CallConnection(webSocket, caller, this.#parts);
      this.#connections.add(connection);
      webSocket.on('close', () => this.#connections.delete(connection));
    });
  }

  close(): void {
    for (const connection of this.#connections) connection.stop();
    this.#server.close();
  }
}

/** This close code of WebSockets invites a client to connect again. */
const SERVICE_RESTART = 1012;

/** A client asked for these types of events, with this token. */
interface Interest {
  readonly types: ReadonlySet<EventType>;
  readonly caller: Token | undefined;
}

/** Sends the node's events to any number of WebSocket clients, to each those that its token lets it hear. */
class EventStream implements Stream {
  readonly #clients: SocketClients<Interest>;
  readonly #unsubscribe: () => void;
  readonly #logger: Logger;

  constructor(events: NodeEvents, limited: LimitedTokens, logger: Logger) {
    this.#logger = logger;
    this.#clients = new SocketClients(logger, {
      tokenOf: ({ caller }) => caller?.id,
      mayStay: ({ caller }) => caller === undefined || limited.isValid(caller),
    });
    this.#unsubscribe = events.subscribe((event) => {
      for (const mayRead of [true, false])
        this.#clients.send(
          () => this.#encode(mayRead ? event : eventWithoutFunds(event)),
          (interest) => isAllowed(interest.caller, ['read']) === mayRead && isHeard(event, interest),
        );
      // A stream that only fell silent would leave its client waiting while another daemon has the events.
      if (endsLeadership(event)) this.#clients.disconnect(SERVICE_RESTART, 'this daemon no longer leads');
    });
  }

  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    query: URLSearchParams,
    caller: Token | undefined,
  ): void {
    this.#clients.accept(request, socket, head, { types: parseTypes(query, caller), caller });
  }

  close(): void {
    this.#unsubscribe();
    this.#clients.close('the node is stopping');
  }

  #encode(event: NodeEvent): string | undefined {
    try {
      return JSON.stringify(outputJson(eventSchemas[event.type], event));
    } catch (error) {
      this.#logger.error(
        { err: error, type: event.type },
        'event stream: left out an event that does not match its schema',
      );
      return undefined;
    }
  }
}

/** A token that may not read hears only of the payments, purchases and payouts that it made. Mail goes by topic. */
function isHeard(event: NodeEvent, { types, caller }: Interest): boolean {
  if (!types.has(event.type)) return false;
  if (event.type === 'message') return mayUseTopic(caller, event.topic);
  if (event.type !== 'payment' && event.type !== 'probe' && event.type !== 'purchase' && event.type !== 'payout')
    return true;
  return isAllowed(caller, ['read']) || event.tokenId === caller?.id;
}
