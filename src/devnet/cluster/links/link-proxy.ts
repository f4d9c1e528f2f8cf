/** Carries the connections between a cluster's nodes on 127.0.0.1, and delays or cuts them as a plan says. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { DETOUR_HEADER_BYTES } from '../../../adapters/tcp/detours.ts';
import { LinkDelay, PACKET_BYTES } from '../../link-shaping/delay.ts';
import type { Lane, LinkPlan } from '../../link-shaping/plan.ts';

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

// Passes one direction of a TCP connection on, as late as its link says.

/** While so much is on its way, the sender has to wait, as it does for TCP's window. */
const WINDOW_BYTES = 1024 * 1024;
/** What is read at once arrives in parts of this size, so that a narrow link delivers the beginning before the end. */
const PART_BYTES = 4 * PACKET_BYTES;

interface Item {
  readonly dueMs: number;
  readonly bytes: number;
  readonly deliver: () => void;
}

class Flow {
  readonly #source: Socket;
  readonly #sink: Socket;
  readonly #lane: () => Lane;
  readonly #delay: LinkDelay;
  readonly #items: Item[] = [];
  #queuedBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, sink: Socket, lane: () => Lane, random: () => number) {
    this.#source = source;
    this.#sink = sink;
    this.#lane = lane;
    this.#delay = new LinkDelay(random);
    source.on('data', (chunk: Buffer) => {
      const size = lane().shape === undefined ? chunk.length : PART_BYTES;
      for (let start = 0; start < chunk.length; start += size) {
        const part = chunk.subarray(start, start + size);
        this.#queue(part.length, () => sink.write(part));
      }
      this.resume();
    });
    // The end of a connection travels like its bytes, so a muted node cannot even disconnect.
    const last = (deliver: () => void) => (): void => {
      this.#queue(0, deliver);
      this.resume();
    };
    source.on(
      'end',
      last(() => sink.end()),
    );
    source.on(
      'close',
      last(() => sink.destroySoon()),
    );
    sink.on('drain', () => this.resume());
    sink.on('close', () => this.resume());
  }

  /** Delivers what is due. Call this when the lane has changed. */
  resume(): void {
    clearTimeout(this.#timer);
    if (this.#sink.destroyed) {
      this.#items.length = this.#queuedBytes = 0;
    } else if (!this.#lane().isMuted) this.#deliver();
    const waitingBytes = this.#sink.destroyed ? 0 : this.#queuedBytes + this.#sink.writableLength;
    if (waitingBytes > WINDOW_BYTES) this.#source.pause();
    else this.#source.resume();
  }

  #queue(bytes: number, deliver: () => void): void {
    const [{ shape }, nowMs] = [this.#lane(), performance.now()];
    const dueMs = shape === undefined ? nowMs : this.#delay.arrivalMs(shape, nowMs, bytes);
    this.#items.push({ dueMs, bytes, deliver });
    this.#queuedBytes += bytes;
  }

  #deliver(): void {
    // Timers count whole milliseconds, so the nearest one has to do.
    const waitMs = ({ dueMs }: Item): number => Math.round(dueMs - performance.now());
    for (let next = this.#items[0]; next !== undefined; next = this.#items[0]) {
      if (waitMs(next) > 0) {
        this.#timer = setTimeout(() => this.resume(), waitMs(next)).unref();
        return;
      }
      this.#items.shift();
      this.#queuedBytes -= next.bytes;
      next.deliver();
    }
  }
}
