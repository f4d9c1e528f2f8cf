/** A Nostr relay (NIP-01) on 127.0.0.1 for test meshes and clusters. It carries only Nostr Wallet Connect. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { matchFilters, type Filter } from 'nostr-tools/filter';
import { verifyEvent, type NostrEvent } from 'nostr-tools/pure';
import { WebSocketServer, type WebSocket } from 'ws';
import { z } from 'zod';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { KINDS, nostrEvent } from '../../features/nwc/envelope.ts';

/** NIP-47, "Metadata": an app must get along with relays that carry no more than this. */
const MAX_MESSAGE_BYTES = 65_536;
const MAX_KEPT = 2_000;
const MAX_SUBSCRIPTIONS = 1_000;
const MAX_UNSENT_BYTES = 16 * 1_024 * 1_024;
const CARRIED: ReadonlySet<number> = new Set([...Object.values(KINDS), 23_196, 23_197]);

const number = z.number().nullish();
const filter = z
  .object({ kinds: z.array(z.number()).nullish(), since: number, until: number, limit: number })
  .catchall(z.array(z.string()).nullable());
const clientMessage = z.union([
  z.tuple([z.literal('EVENT'), nostrEvent]),
  z.tuple([z.literal('REQ'), z.string()], filter),
  z.tuple([z.literal('CLOSE'), z.string()]),
]);

export class LoopbackRelay {
  readonly #server = createServer((_, response) => response.writeHead(426).end('This is a Nostr relay.\n'));
  readonly #subscriptions = new Map<WebSocket, Map<string, Filter[]>>();
  readonly #infos = new BoundedMap<string, NostrEvent>(MAX_KEPT);
  /** A request waits here until its node listens, so that a test can call right after a restart. So does a response. */
  readonly #undelivered = new BoundedMap<string, NostrEvent>(MAX_KEPT);

  /** With the port 0, any free one is used. */
  static async start(port = 0): Promise<LoopbackRelay> {
    const relay = new LoopbackRelay();
    const server = relay.#server;
    await once(server.listen(port, '127.0.0.1').unref(), 'listening');
    new WebSocketServer({ server, maxPayload: MAX_MESSAGE_BYTES }).on('connection', (socket) => relay.#accept(socket));
    return relay;
  }

  get url(): string {
    return `ws://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    for (const socket of this.#subscriptions.keys()) socket.terminate();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #accept(socket: WebSocket): void {
    const subscriptions = new Map<string, Filter[]>();
    this.#subscriptions.set(socket, subscriptions);
    socket.on('error', () => {}).on('close', () => this.#subscriptions.delete(socket));
    socket.on('message', (data: Buffer) => {
      const message = messageIn(data.toString());
      if (message === undefined) return send(socket, 'NOTICE', 'invalid: expected EVENT, REQ or CLOSE as in NIP-01');
      if (message[0] === 'EVENT') return this.#publish(socket, message[1]);
      const [type, id, ...filters] = message;
      subscriptions.delete(id);
      if (type === 'CLOSE') return;
      if (subscriptions.size >= MAX_SUBSCRIPTIONS) return send(socket, 'CLOSED', id, 'error: too many subscriptions');
      subscriptions.set(id, filters as Filter[]);
      this.#sendKept(socket, id, filters as Filter[]);
    });
  }

  #sendKept(socket: WebSocket, id: string, filters: Filter[]): void {
    for (const kept of [this.#infos, this.#undelivered]) {
      for (const key of kept.keys()) {
        const event = kept.get(key);
        if (event === undefined || !matchFilters(filters, event)) continue;
        send(socket, 'EVENT', id, event);
        this.#undelivered.delete(event.id);
      }
    }
    send(socket, 'EOSE', id);
  }

  #publish(from: WebSocket, event: NostrEvent): void {
    const { id, kind } = event;
    if (!CARRIED.has(kind)) return send(from, 'OK', id, false, 'blocked: this relay carries only NIP-47');
    if (!verifyEvent(event)) return send(from, 'OK', id, false, 'invalid: the id or the signature is wrong');
    send(from, 'OK', id, true, '');
    if (kind === KINDS.info) this.#infos.set(event.pubkey, event);
    if (kind === KINDS.request || kind === KINDS.response) this.#undelivered.set(id, event);
    for (const [socket, subscriptions] of this.#subscriptions) {
      for (const [subscription, filters] of subscriptions) {
        if (socket.readyState !== socket.OPEN || !matchFilters(filters, event)) continue;
        send(socket, 'EVENT', subscription, event);
        this.#undelivered.delete(id);
      }
    }
  }
}

function send(socket: WebSocket, ...message: unknown[]): void {
  if (socket.bufferedAmount > MAX_UNSENT_BYTES) socket.terminate();
  else socket.send(JSON.stringify(message));
}

function messageIn(text: string): z.output<typeof clientMessage> | undefined {
  try {
    return clientMessage.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
