// @module-tag long
import { once } from 'node:events';
import { setImmediate as nextPass } from 'node:timers/promises';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { MAX_CALLS_UNDERWAY, MAX_FRAME_BYTES } from '../../../src/api/request-limits.ts';
import { VirtualClock } from '../../../src/devnet/testing/virtual-clock.ts';
import { contract } from '../../../src/features/all/contract.ts';
import { exampleOutput, TOKEN } from '../../harness/api/fake-node.ts';
import { fake, server, start, stop } from '../../harness/api/http.ts';

afterEach(stop);

async function connect(token = TOKEN, options: WebSocket.ClientOptions = {}, query = ''): Promise<WebSocket> {
  const socket = new WebSocket(
    `ws://127.0.0.1:${server?.port}/v1/calls${query}`,
    ['runnel', `token.${token}`],
    options,
  );
  onTestFinished(() => socket.terminate());
  await once(socket, 'open');
  return socket;
}

/** Sends a frame, and resolves with the next frame of the node. */
async function exchange(socket: WebSocket, frame: string): Promise<unknown> {
  socket.send(frame);
  return JSON.parse(String((await once(socket, 'message'))[0]));
}

const many = (length: number, method: string): string =>
  JSON.stringify(Array.from({ length }, (_, id) => ({ id, method })));
const closeCode = async (socket: WebSocket): Promise<unknown> => (await once(socket, 'close'))[0];

describe('a stream of calls', () => {
  it('puts answers that are ready together into one frame', async () => {
    await start();
    const { output } = contract.invoice.example;
    expect(await exchange(await connect(), many(3, 'invoice'))).toEqual([0, 1, 2].map((id) => ({ id, output })));
  });

  it('refuses foreign pages, and a query', async () => {
    await start();
    await expect(connect(TOKEN, { origin: 'https://shop.example' })).rejects.toThrow('403');
    await expect(connect(TOKEN, {}, '?all=1')).rejects.toThrow('400');
  });

  it.each([
    ['no method', '"input":{}', 400],
    ['an unknown method', '"method":"payy"', 404],
    ['a name that all objects have', '"method":"constructor"', 404],
    ['a misspelt input', '"method":"invoice","params":{}', 400],
    ['null as input', '"method":"invoice","input":null', 400],
    ['a list as input', '"method":"invoice","input":[]', 400],
    ['a number as amount', '"method":"invoice","input":{"amountMsat":5}', 400],
    ['an unknown field', '"method":"invoice","input":{"amount":"5"}', 400],
    ['a prototype', '"method":"invoice","input":{"__proto__":{"amountMsat":"5"}}', 400],
    [
      'deep JSON',
      `"method":"invoice","input":${'['.repeat(100_000)}${']'.repeat(100_000)}`,
      expect.toBeOneOf([400, 413]),
    ],
    ['more than HTTP takes', `"method":"pay","input":{"invoice":"${'x'.repeat(65_536)}"}`, 413],
  ])('refuses a call with %s, and answers the next', async (_, fields, status) => {
    await start();
    const answers = await exchange(await connect(), `[{"id":1,${fields}},{"id":2,"method":"newaddress"}]`);
    expect(answers).toMatchObject([
      { id: 1, status, error: { code: expect.any(String) } },
      { id: 2, output: {} },
    ]);
    expect(fake.calls).toMatchObject([{ name: 'newaddress' }]);
  });

  it.each([
    ['no JSON', '[{', 1008],
    ['no list', '{"id":1,"method":"invoice"}', 1008],
    ['null as a call', '[{"id":1,"method":"invoice"},null]', 1008],
    ['a fraction as id', '[{"id":1.5,"method":"invoice"}]', 1008],
    ['bytes', Buffer.from(many(1, 'invoice')), 1008],
    ['too much', many(1, 'invoice').padEnd(MAX_FRAME_BYTES + 1), 1009],
  ])('ends at a frame with %s, and starts nothing more', async (_, frame, code) => {
    await start();
    const socket = await connect();
    socket.send(frame);
    socket.send(many(1, 'invoice'));
    expect(await closeCode(socket)).toBe(code);
    expect(fake.calls).toEqual([]);
  });

  it('refuses a call too many, and does not wait for ever for the others when the node stops', async () => {
    const clock = new VirtualClock();
    await start({ invoice: () => new Promise(() => {}) }, clock);
    const socket = await connect();
    expect(await exchange(socket, many(MAX_CALLS_UNDERWAY + 1, 'invoice'))).toMatchObject([
      { id: MAX_CALLS_UNDERWAY, status: 503, error: { code: 'too_many_calls' } },
    ]);
    const stopped = stop();
    expect(await exchange(socket, many(1, 'getinfo'))).toMatchObject([{ error: { code: 'node_stopping' } }]);
    while (clock.runNext());
    await stopped;
  });

  it('refuses the calls of a token from its revocation on, and ends', async () => {
    const clock = new VirtualClock();
    await start({}, clock);
    const { secret } = fake.tokens.create({
      name: 'shop',
      can: ['invoice'],
      budget: undefined,
      expiresAtMs: undefined,
    });
    const socket = await connect(secret);
    fake.tokens.revoke('shop');
    expect(await exchange(socket, many(1, 'invoice'))).toMatchObject([
      { status: 401, error: { code: 'token_revoked' } },
    ]);
    clock.runNext();
    expect(await closeCode(socket)).toBe(1008);
    expect(fake.calls).toEqual([]);
  });

  it('ends if the client answers no ping', async () => {
    const clock = new VirtualClock();
    await start({}, clock);
    const socket = await connect(TOKEN, { autoPong: false });
    while (clock.runNext());
    expect(await closeCode(socket)).toBe(1006);
  });

  it('starts no calls while the client does not read, and all of them once it does', async () => {
    const total = 200;
    await start({ getinfo: async () => ({ ...exampleOutput('getinfo'), version: 'x'.repeat(500_000) }) });
    const socket = await connect();
    socket.pause();
    socket.send(many(total, 'getinfo'));
    while (fake.calls.length === 0) await nextPass();
    // Without back-pressure, each pass of the event loop would start a call.
    for (let pass = 0; pass < 2 * total; pass++) await nextPass();
    expect(fake.calls.length).toBeLessThan(total / 2);
    const answers: unknown[] = [];
    socket.on('message', (data) => answers.push(...(JSON.parse(String(data)) as unknown[])));
    socket.resume();
    while (answers.length < total) await once(socket, 'message');
    expect(fake.calls).toHaveLength(total);
  });
});
