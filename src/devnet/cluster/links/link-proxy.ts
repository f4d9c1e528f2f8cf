/** Carries the connections between a cluster's nodes on 127.0.0.1, and delays or cuts them as a plan says. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { DETOUR_HEADER_BYTES } from '../../../adapters/tcp/detours.ts';
import type { LinkPlan } from '../../link-shaping/plan.ts';
import { Flow } from './flow.ts';

const HOST = '127.0.0.1';
const HEADER_TIMEOUT_MS = 10_000;

interface Relay {
  readonly from: string;
  readonly to: string;
  readonly sockets: readonly Socket[];
  readonly flows: readonly Flow[];
}

export class LinkProxy {
  readonly #plan: Pick<LinkPlan, 'lane' | 'isCut'>;
  readonly #ownerOf: (port: number) => string | undefined;
  readonly #servers = new Map<string, Promise<Server>>();
  readonly #sockets = new Set<Socket>();
  readonly #relays = new Set<Relay>();

  /** `ownerOf` names the node that listens on a port. The proxy connects to no other ports. */
  constructor(plan: Pick<LinkPlan, 'lane' | 'isCut'>, ownerOf: (port: number) => string | undefined) {
    this.#plan = plan;
    this.#ownerOf = ownerOf;
  }

  /**
   * Returns the port at which the node `from` reaches the port `target`. It stays while the proxy runs. Without a
   * target, each connection names its own (see `Detours`), so that a Runnel node needs one port for all its peers.
   */
  async portFor(from: string, target?: number): Promise<number> {
    const key = `${from} ${target}`;
    const server = this.#servers.get(key) ?? this.#listen(from, target);
    this.#servers.set(key, server);
    return ((await server).address() as AddressInfo).port;
  }

  /** Ends the connections of links that are cut, and delivers what is muted no more. */
  planChanged(): void {
    for (const { from, to, sockets, flows } of this.#relays) {
      if (this.#plan.isCut(from, to)) for (const socket of sockets) socket.destroy();
      for (const flow of flows) flow.resume();
    }
  }

  close(): void {
    for (const server of this.#servers.values()) server.then((listening) => listening.close(), ignore);
    this.#servers.clear();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(from: string, target: number | undefined): Promise<Server> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
      this.#track(socket);
      if (target === undefined) readHeader(socket, (port) => this.#relay(socket, from, port));
      else this.#relay(socket, from, target);
    });
    await once(server.listen(0, HOST).unref(), 'listening');
    return server.on('error', ignore);
  }

  #relay(near: Socket, from: string, port: number): void {
    const to = this.#ownerOf(port);
    if (to === undefined || this.#plan.isCut(from, to)) return void near.destroy();
    const far = this.#track(connect({ host: HOST, port, allowHalfOpen: true, noDelay: true }));
    const flows = [
      new Flow(near, far, () => this.#plan.lane(from, to), Math.random),
      new Flow(far, near, () => this.#plan.lane(to, from), Math.random),
    ];
    const relay = { from, to, sockets: [near, far], flows };
    this.#relays.add(relay);
    for (const socket of relay.sockets) {
      socket.once('close', () => near.destroyed && far.destroyed && this.#relays.delete(relay));
    }
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    // A `close` follows each error, and the flows pass that on.
    return socket
      .on('error', ignore)
      .once('close', () => this.#sockets.delete(socket))
      .unref();
  }
}

function readHeader(socket: Socket, onPort: (port: number) => void): void {
  const timer = setTimeout(() => socket.destroy(), HEADER_TIMEOUT_MS).unref();
  const onReadable = (): void => {
    const header = socket.read(DETOUR_HEADER_BYTES) as Buffer | null;
    if (header === null) return;
    clearTimeout(timer);
    socket.off('readable', onReadable);
    // The stream notices only in the next tick that nobody waits for `readable`, and does not flow before.
    if (header.length === DETOUR_HEADER_BYTES) process.nextTick(onPort, header.readUInt16BE());
    else socket.destroy();
  };
  socket.on('readable', onReadable);
}

function ignore(): void {}
