/** What keeps a connection of lnd's API open, and what ends it. */
// @module-tag long
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect as connectHttp2, constants } from 'node:http2';
import { Agent, request as httpsRequest } from 'node:https';
import { connect, createServer, Socket, type AddressInfo } from 'node:net';
import { fromBinary } from '@bufbuild/protobuf';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { Connections } from '../../../../src/adapters/lnd/connections.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { CALLS_WITHOUT_MACAROON, MAX_CONNECTIONS, PINGS } from '../../../../src/features/lnd/limits.ts';
import { frame, LndClient, read } from '../../../harness/lnd-api/client.ts';

const { getInfo, subscribeInvoices } = Lightning.method;
const SUBSCRIBE = '/lnrpc.Lightning/SubscribeInvoices';
const EMPTY = frame(new Uint8Array());

const start = () => startMesh({ channels: [['alice', 'bob']] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
  await alice.call(getInfo);
});
afterAll(() => mesh.stop());
afterEach(() => void vi.useRealTimers());

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const useFakeTimeouts = () =>
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });

/** Opens calls and cancels them, and returns how many of them it took to lose the connection, or `count`. */
async function cancelMany(client: LndClient, count: number): Promise<number> {
  const first = client.open('/lnrpc.State/GetState');
  const { session } = first;
  await once(first.end(EMPTY).resume(), 'close');
  for (let done = 0; done < count; done += 100) {
    const streams = Array.from({ length: 100 }, () => client.open(SUBSCRIBE).resume());
    const pinged = () => new Promise((resolve) => (session!.destroyed ? resolve(0) : session!.ping(resolve)));
    await pinged();
    for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL);
    await pinged();
    if (session!.closed || session!.destroyed) return done + 100;
  }
  return count;
}

test('a stream outlasts thousands of canceled ones on its connection', async () => {
  const lasting = alice.stream(subscribeInvoices);
  expect(await cancelMany(alice, 3_000)).toBe(3_000);
  await mesh.alice.invoice({ description: 'later' });
  expect((await lasting.next()).memo).toBe('later');
  lasting.cancel();
});

test('a client without a macaroon loses its connection if it does the same', async () => {
  const count = await cancelMany(alice.with(''), 10_000);
  expect(count).toBeGreaterThanOrEqual(CALLS_WITHOUT_MACAROON.burst);
  expect(count).toBeLessThan(10_000);
});

test('a WebSocket is pinged, and dropped if it does not answer', async () => {
  useFakeTimeouts();
  const headers = { 'Grpc-Metadata-Macaroon': alice.access.macaroon };
  const [alive, silent] = [true, false].map(
    (autoPong) => new WebSocket(`${alice.access.rest}/v1/invoices/subscribe`, { ca: alice.ca, headers, autoPong }),
  ) as [WebSocket, WebSocket];
  await Promise.all([once(alive, 'open'), once(silent, 'open')]);
  vi.advanceTimersByTime(PINGS.webSocket.intervalMs);
  await Promise.all([once(alive, 'ping'), once(silent, 'ping')]);
  alive.ping();
  await once(alive, 'pong');
  vi.advanceTimersByTime(PINGS.webSocket.waitMs);
  await once(silent, 'close');
  vi.advanceTimersByTime(PINGS.webSocket.intervalMs - PINGS.webSocket.waitMs);
  expect(String(await once(alive, 'ping'))).toBe('are you there?');
  alive.terminate();
});

test('an idle gRPC connection is pinged, and dropped only once its client is silent', async () => {
  useFakeTimeouts();
  let isSilent = false;
  const target = connect(Number(new URL(alice.access.rest).port), '127.0.0.1');
  const proxy = createServer((client) => {
    target.pipe(client.on('error', () => {}).on('data', (chunk) => isSilent || target.write(chunk)));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const session = connectHttp2(`https://127.0.0.1:${(proxy.address() as AddressInfo).port}`, { ca: alice.ca });
  onTestFinished(() => void (session.destroy(), proxy.close()));
  await once(
    session.on('error', () => {}),
    'localSettings',
  );
  const closed = once(target, 'close');
  const { intervalMs, waitMs } = PINGS.grpc;
  vi.advanceTimersByTime(intervalMs - waitMs);
  for (isSilent of [false, false, true]) {
    vi.advanceTimersByTime(waitMs);
    expect(await Promise.race([once(session, 'ping').then(() => 'pinged'), closed])).toBe('pinged');
    if (!isSilent) await new Promise((resolve) => session.ping(resolve));
    vi.advanceTimersByTime(waitMs);
    await turn();
    vi.advanceTimersByTime(intervalMs - 2 * waitMs);
  }
  await closed;
});

test('a call outlasts the pings of a connection that its client is closing gracefully', async () => {
  useFakeTimeouts();
  const call = alice.with(alice.access.macaroon).open(SUBSCRIBE).end(EMPTY);
  const invoices = read(call, (bytes) => fromBinary(subscribeInvoices.output, bytes));
  onTestFinished(() => call.close());
  async function expectInvoice(description: string): Promise<void> {
    await mesh.alice.invoice({ description });
    expect((await invoices.next()).value?.memo).toBe(description);
  }
  const pinged = () => new Promise((resolve) => call.session!.ping(resolve));
  await once(call.session!, 'localSettings');
  await pinged();
  call.session!.close();
  await expectInvoice('before');
  for (let count = 0; count < 5; count++) await alice.call(getInfo);
  vi.advanceTimersByTime(PINGS.grpc.intervalMs);
  for (let count = 0; count < 5; count++) await alice.call(getInfo);
  vi.advanceTimersByTime(PINGS.grpc.waitMs);
  await turn();
  await expectInvoice('after');
});

test('a REST connection has no idle timeout', async () => {
  const agent = new Agent({ keepAlive: true, ca: alice.ca });
  onTestFinished(() => agent.destroy());
  const [{ headers }] = (await once(httpsRequest(`${alice.access.rest}/v1/state`, { agent }).end(), 'response')) as [
    IncomingMessage,
  ];
  expect([headers.connection, headers['keep-alive']]).toEqual(['keep-alive', undefined]);
});

test('at the limit, clients without a macaroon cost the others only the connection that was idle longest', async () => {
  const connections = new Connections();
  let port = 0;
  const socket = (): Socket => Object.defineProperty(new Socket(), 'remotePort', { value: ++port });
  const sockets = Array.from({ length: MAX_CONNECTIONS }, socket);
  for (const each of sockets) connections.add(each);
  for (const each of sockets.toReversed())
    await connections.during(connections.of(each), async () => void (connections.of(each)!.isProven = true));
  const keepBusy = (each: Socket) => connections.during(connections.of(each), () => new Promise(() => {}));
  void keepBusy(sockets.at(-1)!);
  const newcomers = [socket(), socket(), socket()];
  for (const each of newcomers) expect(connections.add(each)).toBe(true);
  const dropped = [...sockets, ...newcomers].filter(({ destroyed }) => destroyed).map(({ remotePort }) => remotePort);
  expect(dropped).toEqual([MAX_CONNECTIONS - 1, MAX_CONNECTIONS + 1, MAX_CONNECTIONS + 2]);

  connections.of(newcomers[2]!)!.isProven = true;
  for (const each of [...sockets, newcomers[2]!]) void keepBusy(each);
  expect(connections.add(socket())).toBe(false);
});
