/** A client that reads slowly, or not at all, makes the node hold no more than the stated limits. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { Writable } from 'node:stream';
import { afterEach, expect, test, vi } from 'vitest';
import { LndServer } from '../../../../src/adapters/lnd/server.ts';
import { Output } from '../../../../src/adapters/lnd/transport.ts';
import { EventHub, type NodeEvent } from '../../../../src/api/events.ts';
import { Hangup } from '../../../../src/common/hangup.ts';
import {
  CHUNK_BYTES,
  MAX_CONNECTIONS,
  MAX_UNSENT_BYTES,
  MAX_WAITING_EVENTS,
  STALL_MS,
} from '../../../../src/features/lnd/limits.ts';
import { bursts, EventFeeds, queued } from '../../../../src/features/lnd/serving/event-feeds.ts';

afterEach(() => void vi.useRealTimers());

const block = (height: number): NodeEvent => ({ type: 'block', timeMs: 0, height, hash: '' });
const neverReading = () => new Writable({ write() {} }).on('error', () => {});

test('a stream gets the events that fit, in order, and then fails rather than skip one', async () => {
  const hub = new EventHub();
  const events = queued(new Hangup(), new EventFeeds(hub).sourceOf(['block']));
  for (let height = 0; height < MAX_WAITING_EVENTS + 5; height++) hub.publish(block(height));
  let count = 0;
  await expect(async () => {
    for await (const event of events) if (event.type === 'block' && event.height === count) count++;
  }).rejects.toMatchObject({ code: 8 });
  expect(count).toBe(MAX_WAITING_EVENTS);
});

test('a stream of changes wakes once for a burst, and ends with its call', async () => {
  const [hub, hangup] = [new EventHub(), new Hangup()];
  const changes = bursts(hangup, new EventFeeds(hub).sourceOf(['block']))[Symbol.asyncIterator]();
  await changes.next();
  for (let height = 0; height < 3; height++) hub.publish(block(height));
  expect((await changes.next()).done).toBe(false);
  const next = changes.next();
  hangup.announce();
  expect((await next).done).toBe(true);
});

test('large responses wait within one limit, while small ones pass, until their clients are dropped', async () => {
  vi.useFakeTimers();
  const [output, target] = [new Output(), neverReading()];
  const [small, large] = [new Uint8Array(CHUNK_BYTES), new Uint8Array(CHUNK_BYTES + 1)];
  const writing = output.write(target, new Uint8Array(MAX_UNSENT_BYTES + 1));
  expect(target.writableLength).toBe(CHUNK_BYTES);
  expect(() => output.requireRoom(large)).toThrow('slow clients');
  output.requireRoom(small);
  await vi.advanceTimersByTimeAsync(STALL_MS);
  await writing;
  expect(target.destroyed).toBe(true);
  output.requireRoom(large);
});

test('at the limit of connections, the oldest that has shown no macaroon gives way', { tags: ['long'] }, async () => {
  const server = new LndServer({ key: '', cert: '' }, () => undefined);
  const listener = createServer((socket) => server.accept(socket, 'grpc'));
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const sockets = [];
  for (let count = 0; count <= MAX_CONNECTIONS; count++) {
    sockets.push(connect((listener.address() as AddressInfo).port, '127.0.0.1').resume());
    await once(listener, 'connection');
  }
  await once(sockets[0]!, 'close');
  expect(sockets.filter(({ destroyed }) => destroyed).length).toBe(1);
  server.close();
  await once(listener.close(), 'close');
});
