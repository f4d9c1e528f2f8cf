/** Takes the TLS connections of lnd's API, and passes each to gRPC or to REST. */
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { createServer as createTlsServer, type Server } from 'node:tls';
import { REQUEST_TIMEOUT_MS } from '../../api/request-limits.ts';
import { systemClock } from '../../common/runtime/clock.ts';
import { RateLimiter } from '../../common/runtime/rate-limiter.ts';
import { CALLS_WITHOUT_MACAROON, CANCELS, MAX_CONNECTIONS, PINGS } from '../../features/lnd/limits.ts';
import { isDuplex } from '../../features/lnd/method.ts';
import type { LndService } from '../../features/lnd/serving/service.ts';
import { Code, StatusError } from '../../features/lnd/status.ts';
import { checkCaveat } from './caveats.ts';
import { Connections, keyOf } from './connections.ts';
import { answerCors } from './cors.ts';
import { answerGrpc } from './grpc.ts';
import { keepPinging } from './pings.ts';
import { onlyRequest } from './requests.ts';
import { answerRest, answerWebSocket } from './rest.ts';
import { Output, type Host } from './transport.ts';

/** A test mesh serves both at one port. A client of gRPC offers only HTTP/2, and any other offers HTTP/1.1 too. */
const ALPN = { grpc: ['h2'], rest: ['http/1.1'], both: ['http/1.1', 'h2'] };
export type Protocols = keyof typeof ALPN;

/** Plain REST has no pings, so its streams would otherwise outlast a client whose machine has vanished. */
const KEEP_ALIVE_MS = 60_000;

/** Node's defaults drop the connection, with all its calls, after 1,000 canceled streams or 100 refused ones. */
const HTTP2_OPTIONS = {
  maxSessionMemory: 128,
  streamResetBurst: CANCELS.burst,
  streamResetRate: CANCELS.perSecond,
  maxSessionRejectedStreams: CANCELS.burst,
  settings: { maxHeaderListSize: 16_384 },
};

export class LndServer implements Host {
  readonly output = new Output();
  readonly #serviceNow: () => LndService | undefined;
  readonly #credentials: { readonly key: string; readonly cert: string };
  readonly #tls = new Map<Protocols, Server>();
  readonly #grpc = createHttp2Server(HTTP2_OPTIONS);
  readonly #rest = createHttpServer({ keepAliveTimeout: 0 });
  readonly #connections = new Connections();
  readonly #unprovenCalls = new RateLimiter(systemClock, CALLS_WITHOUT_MACAROON, MAX_CONNECTIONS);

  /** `serviceNow` returns undefined while this daemon does not run the node. Pages of `origins` may call REST. */
  constructor(
    credentials: { readonly key: string; readonly cert: string },
    serviceNow: () => LndService | undefined,
    origins: readonly string[] = [],
  ) {
    this.#credentials = credentials;
    this.#serviceNow = serviceNow;
    this.#rest.on('request', (request, response) => {
      if (!answerCors(origins, request, response)) void answerRest(this, request, response);
    });
    this.#rest.on('upgrade', (request, socket, head) => answerWebSocket(this, request, socket, head));
    this.#grpc.on('session', (session) => this.#serveSession(session));
  }

  accept(socket: Socket, protocols: Protocols): void {
    socket.on('error', () => {});
    if (!this.#connections.add(socket)) return void socket.destroy();
    this.#tlsFor(protocols).emit('connection', socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS));
  }

  readonly serve: Host['serve'] = async (served, client, exchange) => {
    const service = this.#serviceNow();
    if (service === undefined)
      return new StatusError(Code.unavailable, 'nothing was done, since this daemon does not run the node');
    const connection = this.#connections.of(client);
    try {
      await this.#connections.during(connection, () =>
        service.serve(served, {
          ...exchange,
          checkCaveat: (caveat) => checkCaveat(caveat, client.remoteAddress ?? ''),
          read: (end) => {
            if (connection !== undefined && served.permissions.length > 0) connection.isProven = true;
            return isDuplex(served) ? exchange.read(end) : onlyRequest(exchange.read(end), end);
          },
        }),
      );
      return undefined;
    } catch (error) {
      return error as StatusError;
    }
  };

  /** Drops all connections, which clients take as UNAVAILABLE. */
  close(): void {
    this.#connections.close();
  }

  #serveSession(session: ServerHttp2Session): void {
    const client = { remoteAddress: session.socket.remoteAddress, remotePort: session.socket.remotePort };
    const connection = this.#connections.of(client);
    if (connection === undefined) return session.destroy();
    // After a client's GOAWAY its open calls go on, but Node sends no more pings.
    keepPinging(
      connection.socket,
      PINGS.grpc,
      () => session.destroyed || session.ping(() => {}),
      () => session.closed,
    );
    session.on('stream', (stream, headers) => {
      // The macaroon is checked before this returns.
      void answerGrpc(this, client, stream, headers);
      // The limit on cancels is too high to stop a rapid-reset flood (CVE-2023-44487), so this one does.
      if (!connection.isProven && !this.#unprovenCalls.take(keyOf(client))) session.destroy();
    });
  }

  #tlsFor(protocols: Protocols): Server {
    const options = { ...this.#credentials, ALPNProtocols: ALPN[protocols], handshakeTimeout: REQUEST_TIMEOUT_MS };
    const server =
      this.#tls.get(protocols) ??
      createTlsServer({ ...options, minVersion: 'TLSv1.2' }, (socket) => {
        const isGrpc = protocols === 'grpc' || socket.alpnProtocol === 'h2';
        (isGrpc ? this.#grpc : this.#rest).emit('connection', socket);
      }).on('tlsClientError', (_, socket) => socket.destroy());
    this.#tls.set(protocols, server);
    return server;
  }
}
