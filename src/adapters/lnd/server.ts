/** Takes the TLS connections of lnd's API, and passes each to gRPC or to REST. */
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { createServer as createTlsServer, type Server } from 'node:tls';
import { REQUEST_TIMEOUT_MS } from '../../api/request-limits.ts';
import { MAX_CONNECTIONS } from '../../features/lnd/limits.ts';
import { isDuplex } from '../../features/lnd/method.ts';
import type { LndService } from '../../features/lnd/serving/service.ts';
import { Code, StatusError } from '../../features/lnd/status.ts';
import { checkCaveat } from './caveats.ts';
import { answerGrpc } from './grpc.ts';
import { onlyRequest } from './requests.ts';
import { answerRest, answerWebSocket } from './rest.ts';
import { Output, type Client, type Host } from './transport.ts';

/** A test mesh serves both at one port. A client of gRPC offers only HTTP/2, and any other offers HTTP/1.1 too. */
const ALPN = { grpc: ['h2'], rest: ['http/1.1'], both: ['http/1.1', 'h2'] };
export type Protocols = keyof typeof ALPN;

/** An idle stream would otherwise outlast a client whose machine has vanished. */
const KEEP_ALIVE_MS = 60_000;

const keyOf = ({ remoteAddress, remotePort }: Client): string => `${remoteAddress} ${remotePort}`;

export class LndServer implements Host {
  readonly output = new Output();
  readonly #serviceNow: () => LndService | undefined;
  readonly #credentials: { readonly key: string; readonly cert: string };
  readonly #tls = new Map<Protocols, Server>();
  readonly #grpc = createHttp2Server({ maxSessionMemory: 128, settings: { maxHeaderListSize: 16_384 } });
  readonly #rest = createHttpServer((request, response) => void answerRest(this, request, response));
  readonly #connections = new Set<Socket>();
  /** The connections that have not shown a valid macaroon, oldest first. These give way to new ones. */
  readonly #unproven = new Map<string, Socket>();

  /** `serviceNow` returns undefined while this daemon does not run the node. */
  constructor(credentials: { readonly key: string; readonly cert: string }, serviceNow: () => LndService | undefined) {
    this.#credentials = credentials;
    this.#serviceNow = serviceNow;
    this.#rest.on('upgrade', (request, socket, head) => answerWebSocket(this, request, socket, head));
    this.#grpc.on('session', (session: ServerHttp2Session) => {
      const { remoteAddress, remotePort } = session.socket;
      session.on('stream', (stream, headers) => void answerGrpc(this, { remoteAddress, remotePort }, stream, headers));
    });
  }

  accept(socket: Socket, protocols: Protocols): void {
    socket.on('error', () => {});
    if (this.#connections.size >= MAX_CONNECTIONS) {
      const [oldest] = this.#unproven;
      if (oldest === undefined) return void socket.destroy();
      this.#forget(...oldest).destroy();
    }
    const key = keyOf(socket);
    this.#connections.add(socket);
    this.#unproven.set(key, socket);
    socket.once('close', () => this.#forget(key, socket));
    this.#tlsFor(protocols).emit('connection', socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS));
  }

  readonly serve: Host['serve'] = async (served, client, exchange) => {
    const service = this.#serviceNow();
    if (service === undefined)
      return new StatusError(Code.unavailable, 'nothing was done, since this daemon does not run the node');
    try {
      await service.serve(served, {
        ...exchange,
        checkCaveat: (caveat) => checkCaveat(caveat, client.remoteAddress ?? ''),
        read: (end) => {
          if (served.permissions.length > 0) this.#unproven.delete(keyOf(client));
          return isDuplex(served) ? exchange.read(end) : onlyRequest(exchange.read(end), end);
        },
      });
      return undefined;
    } catch (error) {
      return error as StatusError;
    }
  };

  /** Drops all connections, which clients take as UNAVAILABLE. */
  close(): void {
    for (const socket of this.#connections) socket.destroy();
  }

  #forget(key: string, socket: Socket): Socket {
    this.#connections.delete(socket);
    this.#unproven.delete(key);
    return socket;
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
