/** Streams of requests, over each transport. A handler that answers with each request's length stands in for `SendPayment`. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { create, toBinary } from '@bufbuild/protobuf';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { MAX_REQUEST_BYTES } from '../../../../src/features/lnd/limits.ts';
import { duplex } from '../../../../src/features/lnd/method.ts';
import { RemovedLightning } from '../../../../src/features/lnd/removed-calls.ts';
import { LndService } from '../../../../src/features/lnd/serving/service.ts';
import { frame, LndClient, read } from '../../../harness/lnd-api/client.ts';

const handler = { seen: [] as string[], ended: 0, mayRead: Promise.resolve() };
const { sendPayment: echo } = RemovedLightning.method;
const { getInfo } = Lightning.method;
const echoing = duplex(echo, 'none', 'info:read', {
  fields: ['destString'],
  async *run(requests) {
    yield { paymentError: 'hello' };
    await handler.mayRead;
    for await (const { destString } of requests) {
      handler.seen.push(destString);
      yield { paymentError: String(destString.length) };
    }
    handler.ended++;
  },
});

const start = () => startMesh({ channels: [['alice', 'bob']] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
beforeAll(async () => {
  const serve = Reflect.get(LndService.prototype, 'serve');
  vi.spyOn(LndService.prototype, 'serve').mockImplementation(function (this: LndService, served, exchange) {
    return serve.call(this, served.method === echo ? echoing : served, exchange);
  });
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
});
afterAll(() => {
  vi.restoreAllMocks();
  return mesh.stop();
});
beforeEach(() => void Object.assign(handler, { seen: [], ended: 0, mayRead: Promise.resolve() }));

const LARGE = 'x'.repeat(MAX_REQUEST_BYTES - 100);
const options = () => ({ ca: alice.ca, headers: { 'Grpc-Metadata-Macaroon': alice.access.macaroon } });
async function opened(client = alice) {
  const call = client.duplex(echo);
  expect((await call.next()).paymentError).toBe('hello');
  return call;
}

test('the handler starts before any request, and its requests end when the client half-closes', async () => {
  const call = await opened();
  for (const text of ['a', '', LARGE, LARGE]) {
    call.send({ destString: text });
    expect((await call.next()).paymentError).toBe(String(text.length));
  }
  call.end();
  expect(await call.all()).toEqual([]);
  expect(handler.ended).toBe(1);
});

test('messages are found however the bytes are cut', async () => {
  const texts = ['x'.repeat(300), '', 'abc'];
  const bytes = Buffer.concat(
    texts.map((text) => frame(toBinary(echo.input, create(echo.input, { destString: text })))),
  );
  const stream = alice.open('/lnrpc.Lightning/SendPayment');
  const responses = Readable.from(read(stream, (bytes) => bytes)).toArray();
  for (const byte of bytes) await new Promise((resolve) => stream.write(Uint8Array.of(byte), resolve));
  stream.end(bytes);
  await responses;
  expect(handler.seen).toEqual([...texts, ...texts]);
});

test('the requests end when the client cancels', async () => {
  (await opened()).cancel();
  await expect.poll(() => handler.ended).toBe(1);
});

test.each([
  ['sets a field that the handler lacks', { cltvLimit: 1 }, 3],
  ['is too large', { destString: LARGE + LARGE }, 8],
])('a request that %s ends the call', async (_, request, code) => {
  const call = await opened();
  call.send(request);
  call.send({ destString: 'later' });
  await expect(call.next()).rejects.toMatchObject({ code });
  expect(handler).toMatchObject({ seen: [], ended: 1 });
});

test('no request of a revoked token reaches the handler, and its idle call ends too', async () => {
  const { macaroon, name } = await mesh.alice.createmacaroon({});
  const [busy, idle] = [await opened(alice.with(macaroon)), await opened(alice.with(macaroon))];
  await mesh.alice.revoketoken({ token: name });
  busy.send({ destString: 'late' });
  await expect(busy.next()).rejects.toThrow('was revoked');
  await mesh.wait(5_000);
  await expect(idle.next()).rejects.toThrow('was revoked');
  expect(handler).toMatchObject({ seen: [], ended: 2 });
});

test('requests wait at the client while the handler reads none', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  handler.mayRead = promise;
  const stream = alice.open('/lnrpc.Lightning/SendPayment');
  const responses = Readable.from(read(stream, (bytes) => bytes)).toArray();
  let written = 0;
  const bytes = frame(toBinary(echo.input, create(echo.input, { destString: LARGE })));
  for (let count = 0; count < 4; count++) stream.write(bytes, () => written++);
  stream.end();
  for (let count = 0; count < 50; count++) await alice.call(getInfo);
  expect(written).toBe(0);
  resolve();
  expect(await responses).toHaveLength(5);
});

test('over REST, the body is one JSON object after another', async () => {
  const request = httpsRequest(`${alice.access.rest}/v1/channels/transaction-stream`, { ...options(), method: 'POST' });
  request.flushHeaders();
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const lines = createInterface(response)[Symbol.asyncIterator]();
  const next = async () => JSON.parse((await lines.next()).value!);
  expect((await next()).result.payment_error).toBe('hello');
  const texts = ['}"{\\', 'é', LARGE, LARGE];
  request.write(texts.map((text) => JSON.stringify({ destString: text }, null, 1)).join('') + '\n{"dest_str');
  for (const text of texts) expect((await next()).result.payment_error).toBe(String(text.length));
  request.write('ing":"z"} ]');
  expect((await next()).result.payment_error).toBe('1');
  expect((await next()).error.code).toBe(2);
  expect(handler.seen).toEqual([...texts, 'z']);
  request.destroy();
  expect((await alice.rest('POST /v1/channels/transaction-stream', '{}\n{}\n')).text.trim().split('\n')).toHaveLength(
    3,
  );
});

test('over a WebSocket, each message is a request, also those that come before the handler reads', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  handler.mayRead = promise;
  const socket = new WebSocket(`${alice.access.rest}/v1/channels/transaction-stream?method=POST`, options());
  expect(JSON.parse(String(await once(socket, 'message').then(([data]) => data))).result.payment_error).toBe('hello');
  const texts = ['a', LARGE, LARGE, LARGE, 'b'];
  for (const text of texts) socket.send(JSON.stringify({ destString: text }));
  await alice.call(getInfo);
  resolve();
  await expect.poll(() => handler.seen.length).toBe(texts.length);
  expect(handler.seen).toEqual(texts);
  socket.close();
  await expect.poll(() => handler.ended).toBe(1);
});
