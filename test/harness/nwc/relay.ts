/** A relay of the package @nostr-relay/core on loopback, which a test can make dishonest. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { EventRepository, type Event, type Filter } from '@nostr-relay/common';
import { NostrRelay } from '@nostr-relay/core';
import { Validator } from '@nostr-relay/validator';
import { matchFilter, type Filter as ToolsFilter } from 'nostr-tools/filter';
import { onTestFinished } from 'vitest';
import { WebSocketServer, type WebSocket } from 'ws';

/** The relay stores only what is not ephemeral: each author's last info event, and zap receipts. */
class Stored extends EventRepository {
  readonly #events = new Map<string, Event>();
  isSearchSupported = () => false;
  destroy = async () => {};
  find = (filter: Filter) => [...this.#events.values()].filter((event) => matchFilter(filter as ToolsFilter, event));
  upsert(event: Event) {
    this.#events.set(event.kind === 9_735 ? event.id : event.pubkey, event);
    return { isDuplicate: false };
  }
}

export async function startRelay() {
  const core = new NostrRelay(new Stored(), { filterResultCacheTtl: 0, eventHandlingResultCacheTtl: 0 });
  const validator = new Validator();
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0, maxPayload: 65_536 });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const relay = {
    port,
    url: `ws://127.0.0.1:${port}`,
    dials: 0,
    /** All events that anybody has published. */
    events: [] as Event[],
    /** The ids of the subscriptions to requests, by their sockets. */
    nodes: new Map<WebSocket, string>(),
    /** The relay drops these events without a word. */
    drops: (_event: Event): boolean => false,
    /** Gives the node anything as an event of its subscription, unchecked. */
    deliver(event: unknown): void {
      for (const [socket, id] of relay.nodes) socket.send(JSON.stringify(['EVENT', id, event]));
    },
    hangUp: () => server.clients.forEach((socket) => socket.terminate()),
  };
  server.on('connection', (socket) => {
    relay.dials += 1;
    core.handleConnection(socket);
    socket.on('error', () => {});
    socket.on('close', () => {
      relay.nodes.delete(socket);
      core.handleDisconnect(socket);
    });
    socket.on('message', async (data: Buffer) => {
      const message = await validator.validateIncomingMessage(data);
      if (message[0] === 'REQ' && message[2]?.kinds?.includes(23_194)) relay.nodes.set(socket, message[1]);
      if (message[0] === 'EVENT' && relay.drops(message[1])) return;
      if (message[0] === 'EVENT') relay.events.push(message[1]);
      await core.handleMessage(socket, message);
    });
  });
  onTestFinished(async () => {
    relay.hangUp();
    await new Promise((resolve) => server.close(resolve));
    await core.destroy();
  });
  return relay;
}

export type TestRelay = Awaited<ReturnType<typeof startRelay>>;
