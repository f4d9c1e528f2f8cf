// @module-tag long
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { RunnelError } from '../../../protocols/errors.ts';
import { MAX_CALLS_UNDERWAY, MAX_FRAME_BYTES } from '../../../src/api/request-limits.ts';
import { isAllowed, rights } from '../../../src/api/rights.ts';
import { contract, methodNames } from '../../../src/features/all/contract.ts';
import { ConnectionError, createClient, type Client } from '../../../src/sdk/client/client.ts';
import { exampleOutput, TOKEN } from '../../harness/api/fake-node.ts';
import { fake, server, start, stop } from '../../harness/api/http.ts';

afterEach(stop);

const clientOf = (token = TOKEN): Client => createClient({ url: server?.url ?? '', token });
const payment = exampleOutput('payment');
const inFlight = { ...payment, status: 'inFlight' as const };
const { invoice } = contract.pay.example.input;
const caught = (error: unknown): unknown => error;

describe('the client of a stream of calls', () => {
  it('has every method', async () => {
    await start();
    const calls = await clientOf().calls();
    for (const name of methodNames) {
      const input = contract[name].input.parse(contract[name].example.input);
      expect(await (calls[name] as (input: unknown) => Promise<unknown>)(input)).toEqual(exampleOutput(name));
      expect(fake.calls.at(-1)).toEqual({ name, input });
    }
  });

  it.each(rights)('may do what the right %s allows, in the name of its token', async (right) => {
    await start();
    const { token, secret } = fake.tokens.create({
      name: 'a',
      can: [right],
      budget: undefined,
      expiresAtMs: undefined,
    });
    const calls = await clientOf(secret).calls();
    const allowed = methodNames.filter((name) => isAllowed(token, contract[name].needs));
    for (const name of methodNames) {
      const input = contract[name].input.parse(contract[name].example.input);
      const answer = await (calls[name] as (input: unknown) => Promise<unknown>)(input).catch(caught);
      if (!allowed.includes(name)) expect(answer).toMatchObject({ kind: 'forbidden', code: 'right_missing' });
    }
    expect(fake.calls).toMatchObject(allowed.map((name) => ({ name, caller: token.id })));
  });

  it.each([new RunnelError('budget_exceeded', 'too much', { leftMsat: 1n }), new TypeError('a bug')])(
    'gets the same error as by HTTP: %s',
    async (error) => {
      await start({ pay: () => Promise.reject(error) });
      const calls = await clientOf().calls();
      const byHttp = await clientOf().pay({ invoice }).catch(caught);
      await expect(calls.pay({ invoice })).rejects.toEqual(byHttp);
    },
  );

  it('is refused with a wrong token, and with too many streams', async () => {
    await start();
    await expect(clientOf('b2'.repeat(32)).calls()).rejects.toMatchObject({ code: 'token_wrong' });
    await Promise.all(Array.from({ length: 64 }, () => clientOf().calls()));
    await expect(clientOf().calls()).rejects.toMatchObject({ code: 'too_many_clients' });
  });

  it('gets other answers while a payment waits for its end', async () => {
    let now: typeof payment = inFlight;
    await start({ pay: async () => inFlight, payment: async () => now });
    const calls = await clientOf().calls();
    const paid = calls.pay({ invoice });
    await calls.getinfo();
    now = payment;
    fake.events.publish({ ...payment, type: 'payment', timeMs: 1, attempt: 1 });
    expect(await paid).toEqual(payment);
  });

  it('keeps the limits by itself, and never sends a waiting call that was cancelled', async () => {
    let release = (): void => {};
    const full = new Promise<void>((resolve) => (release = resolve));
    await start({
      invoice: async ({ amountMsat }) => {
        if (fake.calls.length === MAX_CALLS_UNDERWAY) setImmediate(() => setImmediate(release));
        await full;
        return { ...exampleOutput('invoice'), amountMsat };
      },
    });
    const calls = await clientOf().calls();
    const amountsMsat = Array.from({ length: MAX_CALLS_UNDERWAY + 500 }, (_, index) => BigInt(index));
    const answers = Promise.all(
      amountsMsat.map((amountMsat) => calls.invoice({ amountMsat, description: '€'.repeat(200) })),
    );
    const controller = new AbortController();
    const cancelled = calls.pay({ invoice }, controller.signal);
    controller.abort();
    await expect(cancelled).rejects.toMatchObject({ name: 'AbortError' });
    expect((await answers).map(({ amountMsat }) => amountMsat)).toEqual(amountsMsat);
    const records = [`65536=${'00'.repeat(MAX_FRAME_BYTES / 2)}`];
    await expect(calls.keysend({ nodeId: 'bob', amountMsat: 1n, records })).rejects.toMatchObject({ kind: 'tooLarge' });
    await calls.getinfo();
    expect(fake.calls).toHaveLength(amountsMsat.length + 1);
  });

  it('rejects calls under way and later ones once it is closed', async () => {
    await start({ pay: async () => inFlight, payment: async () => inFlight });
    const calls = await clientOf().calls();
    const paid = calls.pay({ invoice });
    await calls.getinfo();
    calls.close();
    await expect(paid).rejects.toBeInstanceOf(ConnectionError);
    await expect(calls.getinfo()).rejects.toMatchObject({ code: 'stream_closed' });
  });

  it('gets payments in flight when the node stops', async () => {
    await start({ pay: async () => inFlight, payment: async () => inFlight });
    const calls = await clientOf().calls();
    const paid = calls.pay({ invoice });
    await calls.getinfo();
    await stop();
    expect(await paid).toEqual(inFlight);
    await expect(calls.getinfo()).rejects.toThrow('the node is stopping');
  });

  it.each([
    ['<html>', 'bad_answer'],
    ['[{"id":0,"output":5},{"id":1,"status":500}]', 'bad_answer'],
    [undefined, 'stream_closed'],
  ])('sends the calls of a tick in one frame, and takes the answer %s for %s', async (answer, code) => {
    const other = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    onTestFinished(() => other.close());
    const frames: unknown[] = [];
    other.on('connection', (socket) =>
      socket.on('message', (data) => {
        frames.push(JSON.parse(String(data)));
        if (answer === undefined) socket.terminate();
        else socket.send(answer);
      }),
    );
    await once(other, 'listening');
    const calls = await createClient({
      url: `http://127.0.0.1:${(other.address() as AddressInfo).port}`,
      token: TOKEN,
    }).calls();
    expect(await Promise.all([calls.getinfo().catch(caught), calls.balance().catch(caught)])).toMatchObject([
      { code },
      { code },
    ]);
    expect(frames).toMatchObject([[{ method: 'getinfo' }, { method: 'balance' }]]);
    calls.close();
  });
});
