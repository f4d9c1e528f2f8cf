import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { fingerprintOf } from '../../adapters/tcp/fingerprint.ts';
import { listenAt } from '../../adapters/tcp/listen.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { refuseUnreadable } from './unreadable-requests.ts';

/** A private key and its certificate, as PEM. */
export interface TlsCredentials {
  readonly key: string;
  readonly cert: string;
}

/** Other machines reach an HTTP server by these settings, and only over TLS. */
export interface RemoteAccess {
  readonly listen: readonly NodeAddress[];
  /** The names by which clients may call the server. Addresses need no names. */
  readonly names: readonly string[];
  /** Returns the present certificate. It is asked again every hour, and so may renew the certificate. */
  readonly credentials: () => TlsCredentials;
}

const RENEWAL_MS = 3_600_000;
const HANDSHAKE_TIMEOUT_MS = 10_000;
/** Anybody may open connections. Each address answers this many at once, and drops further ones. */
const MAX_CONNECTIONS = 256;

/** Passes requests from other machines to the handlers of an HTTP server. */
export class TlsListeners {
  readonly #remote: RemoteAccess;
  readonly #logger: Logger;
  readonly #servers: readonly { readonly server: Server; readonly address: NodeAddress }[];
  /** All connections. The HTTP server knows only those whose TLS handshake is over. */
  readonly #connections = new Set<Socket>();
  #cert: string;
  #cancelRenewal: () => void = () => {};

  constructor(
    remote: RemoteAccess,
    handlers: {
      readonly request: RequestListener;
      readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => void;
    },
    options: { readonly requestTimeoutMs: number; readonly logger: Logger; readonly clock: Clock },
  ) {
    this.#remote = remote;
    this.#logger = options.logger;
    const credentials = remote.credentials();
    this.#cert = credentials.cert;
    this.#servers = remote.listen.map((address) => {
      const server = createServer(
        {
          ...credentials,
          minVersion: 'TLSv1.2',
          handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
          requestTimeout: options.requestTimeoutMs,
        },
        handlers.request,
      );
      server.maxConnections = MAX_CONNECTIONS;
      server.on('connection', (socket: Socket) => {
        this.#connections.add(socket);
        socket.once('close', () => this.#connections.delete(socket));
      });
      server.on('upgrade', handlers.upgrade);
      server.on('clientError', refuseUnreadable);
      server.on('tlsClientError', (error) => options.logger.debug({ err: error }, 'API: TLS failed'));
      return { server, address };
    });
    this.#renewLater(options.clock);
  }

  /** The fingerprint of the key in use. It changes if the certificate is one from elsewhere, and is renewed there. */
  get fingerprint(): string {
    return fingerprintOf(this.#cert);
  }

  /** Starts to answer, and returns the addresses with their ports. Rejects with the system's error. */
  async listen(): Promise<readonly string[]> {
    for (const { server, address } of this.#servers) await listenAt(server, address, this.#remote.listen);
    return this.#servers.map(({ server, address }) =>
      toHostPort({ ...address, port: (server.address() as AddressInfo).port }),
    );
  }

  /** Accepts no more connections, and resolves when the last one has ended. */
  async close(): Promise<void> {
    this.#cancelRenewal();
    await Promise.all(
      this.#servers.map(({ server }) => {
        const closed = new Promise<void>((resolve) => server.close(() => resolve()));
        server.closeIdleConnections();
        return closed;
      }),
    );
  }

  closeIdleConnections(): void {
    for (const { server } of this.#servers) server.closeIdleConnections();
  }

  closeAllConnections(): void {
    for (const socket of this.#connections) socket.destroy();
  }

  #renewLater(clock: Clock): void {
    this.#cancelRenewal = clock.setTimer(RENEWAL_MS, () => {
      try {
        const credentials = this.#remote.credentials();
        if (credentials.cert !== this.#cert) {
          for (const { server } of this.#servers) server.setSecureContext(credentials);
          this.#cert = credentials.cert;
          this.#logger.info('the API has a new certificate: copy it to the clients that pin the certificate file');
        }
      } catch (error) {
        this.#logger.warn({ err: error }, 'the API keeps its current certificate, since the new one is unusable');
      }
      this.#renewLater(clock);
    });
  }
}
