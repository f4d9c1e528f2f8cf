import { EventEmitter } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { hostLimit } from '../../../../src/adapters/tcp/host-limit.ts';
import { loadConfig } from '../../../../src/daemon/config/config.ts';
import {
  ANSWER_MS,
  MAX_CONNECTIONS,
  REQUEST_MS,
  startPublicServer,
} from '../../../../src/daemon/public/public-server.ts';
import type { Router } from '../../../../src/sdk/checkout/public-routes.ts';
import { whenTruthy } from '../../../harness/patience.ts';

const request = (line: string, headers = ''): string => `${line} HTTP/1.1\r\nHost: a\r\n${headers}\r\n`;

async function start(listen = '127.0.0.1:0') {
  const timers = new Set<{ ms: number; fire(): void }>();
  const setTimer = (ms: number, fire: () => void) => {
    const timer = { ms, fire };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const hello = vi.fn<Router>(({ path }) => (path === '/' ? { status: 200, headers: {}, body: 'hello' } : undefined));
  const faulty: Router = ({ path }) => {
    if (path === '/throws') throw new Error('secret');
    if (path === '/rejects') return Promise.reject(new Error('secret'));
    return path === '/hangs' ? new Promise(() => {}) : undefined;
  };
  const server = await startPublicServer({
    listen,
    behindProxy: false,
    routers: [faulty, hello],
    startup: async () => undefined,
    logger: { error() {} },
    clock: { setTimer },
  });
  onTestFinished(() => server.close());
  /** Resolves with all that the server has sent when it ends the connection. */
  const send = (text: string) =>
    new Promise<string>((resolve) => {
      let answer = '';
      connect(server.port, '127.0.0.1')
        .on('data', (bytes) => (answer += String(bytes)))
        .on('error', () => {})
        .on('close', () => resolve(answer))
        .write(text);
    });
  return { server, send, timers, hello };
}

it.each([
  [200, 'GET /', ''],
  [204, 'OPTIONS /', ''],
  [404, 'GET /v1/events', 'Connection: Upgrade\r\nUpgrade: websocket\r\n'],
  [405, 'POST /', ''],
  [413, 'GET /', 'Content-Length: 1000000000\r\n'],
  [431, 'GET /', `Cookie: ${'x'.repeat(17_000)}\r\n`],
  [500, 'GET /throws', ''],
  [500, 'GET /rejects', ''],
])('answers %i to %s, and closes the connection', async (status, line, headers) => {
  const answer = await (await start()).send(request(line, headers));
  expect(answer).toContain(`HTTP/1.1 ${status}`);
  expect(answer).not.toContain('secret');
});

it('works on only one of many requests in a connection', async () => {
  const { send, hello } = await start();
  await send(request('GET /').repeat(100));
  expect(hello).toHaveBeenCalledTimes(1);
});

it.each([
  [REQUEST_MS, 'GET / HTTP/1.1\r\nHo'],
  [ANSWER_MS, request('GET /hangs')],
])('ends a stalled connection after %i ms', async (ms, text) => {
  const { send, timers } = await start();
  const answer = send(text);
  await expect.poll(() => [...timers]).toMatchObject([{ ms }]);
  for (const timer of timers) timer.fire();
  expect(await answer).toBe('');
});

it('drops connections beyond its limit, until the silent ones have timed out', async () => {
  const { send, timers } = await start();
  const silent = Array.from({ length: MAX_CONNECTIONS }, () => send(''));
  await whenTruthy(() => timers.size === MAX_CONNECTIONS);
  expect(await send(request('GET /'))).toBe('');
  for (const timer of timers) timer.fire();
  await Promise.all(silent);
  expect(await send(request('GET /'))).toContain('hello');
});

it('gives each other machine only its share of the connections', () => {
  const limit = hostLimit(1);
  const from = (remoteAddress: string) => {
    const socket = Object.assign(new EventEmitter(), { remoteAddress, destroy: vi.fn() });
    limit(socket as unknown as Socket);
    return socket;
  };
  const sockets = ['2001:db8::1', '2001:db8::2', '192.0.2.1', '::1', '::1'].map(from);
  sockets[0]!.emit('close');
  expect([...sockets, from('2001:db8::3')].map(({ destroy }) => destroy.mock.calls.length)).toEqual([0, 1, 0, 0, 0, 0]);
});

it('names the setting if its port is taken', async () => {
  const { server } = await start();
  await expect(start(`127.0.0.1:${server.port}`)).rejects.toMatchObject({
    hint: expect.stringContaining('--public-listen'),
  });
});

const settingsOf = (flags: Record<string, string>) => loadConfig({ dataDir: import.meta.dirname, flags }).config.public;
const LISTEN = { 'public.listen': '0.0.0.0:9780' };

it('is closed by default, and reads its settings as people type them', () => {
  expect(settingsOf({}).listen).toBeUndefined();
  expect(settingsOf({ ...LISTEN, 'public.url': 'Shop.test/', 'public.names': 'Alice, tips' })).toMatchObject({
    url: 'https://shop.test',
    names: ['alice', 'tips'],
  });
});

it.each([
  [{ 'public.url': 'https://shop.test' }, 'public.listen: expected host:port'],
  [{ ...LISTEN, 'public.names': 'alice' }, 'public.url: expected a URL'],
  [{ ...LISTEN, 'tor.mode': 'strict' }, 'public.listen: expected the host 127.0.0.1'],
  [{ ...LISTEN, 'tower.only': 'true' }, 'cannot be paid'],
])('refuses the settings %j', (flags, message) => {
  expect(() => settingsOf(flags)).toThrow(message);
});
