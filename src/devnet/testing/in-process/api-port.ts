import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { LndPort } from './lnd-port.ts';
import type { NodeLife } from './node-life.ts';

type Accept = (socket: Socket) => void;

/** The first byte of a TLS handshake, with which no request of HTTP begins. */
const TLS_HANDSHAKE = 22;

/**
 * Holds a node's port through all its processes, so that its URL stays. A process gets its HTTP server only with its
 * first connection: most tests use the typed client alone, and a server costs more than the node.
 */
export class ApiPort {
  readonly #server: Server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => void this.#take(socket));
  readonly #servers = new WeakMap<NodeLife, Promise<Accept>>();
  readonly #token: string;
  readonly #lifeNow: () => NodeLife | undefined;
  /** Resolves when the system has given a free port. */
  readonly opened = this.#open();
  readonly lnd: LndPort;
  port = 0;

  /** `lifeNow` returns undefined while the node is down. */
  constructor(token: string, lifeNow: () => NodeLife | undefined) {
    this.#token = token;
    this.lnd = new LndPort(token, this);
    this.#lifeNow = lifeNow;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** Frees the port. Connections end with the node's process. */
  async close(): Promise<void> {
    await Promise.allSettled([this.opened]);
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #open(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.port = (this.#server.address() as AddressInfo).port;
  }

  async #take(socket: Socket): Promise<void> {
    // Until the HTTP server has the socket, nobody else listens for its errors.
    socket.on('error', () => {});
    const life = this.#lifeNow();
    if (life === undefined) return void socket.resetAndDestroy();
    socket.once(
      'close',
      life.onEnd(() => socket.destroy()),
    );
    await new Promise((resolve) => socket.once('readable', resolve));
    const first = socket.read() as Buffer | null;
    if (first === null) return void socket.destroy();
    socket.unshift(first);
    if (first[0] === TLS_HANDSHAKE) {
      const accept = await this.lnd.acceptorFor(life);
      return socket.destroyed ? undefined : accept(socket);
    }
    const server = this.#servers.get(life) ?? this.#serve(life);
    this.#servers.set(life, server);
    const accept = await server;
    if (socket.destroyed) return;
    accept(socket);
    socket.resume();
  }

  async #serve(life: NodeLife): Promise<Accept> {
    const { serveApi } = await import('./serve-api.ts');
    return serveApi(life, this.port, this.#token);
  }
}
