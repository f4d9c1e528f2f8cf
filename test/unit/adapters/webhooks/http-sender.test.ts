// @module-tag long
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { httpSender } from '../../../../src/adapters/webhooks/http-sender.ts';
import { selfSigned } from '../../../../src/daemon/self-signed.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';
import { startReceiver } from '../../../harness/webhook-receiver.ts';

const post = (url: string, send = httpSender()) =>
  send({ url, secret: new Uint8Array(32) }, { messageId: 'msg_1', body: '{}' }, new AbortController().signal);

function flood(response: ServerResponse): void {
  response.write(Buffer.alloc(65_536), (error) => error ?? setImmediate(flood, response));
}

it.each<[string, (response: ServerResponse) => unknown, object]>([
  [
    'redirects',
    (response) => response.writeHead(307, { location: '/other' }).end(),
    { error: expect.stringContaining('not followed') },
  ],
  ['asks for a pause', (response) => response.writeHead(503, { 'retry-after': '7' }).end(), { retryAfterMs: 7_000 }],
  ['answers without end', flood, { status: 200 }],
  ['never ends its body', (response) => response.write('x'), { status: 200 }],
  ['hangs up', (response) => response.destroy(), { error: expect.any(String) }],
  [
    'speaks no HTTP',
    (response) => response.socket?.write('hello\r\n\r\n'),
    { error: expect.stringContaining('Parse') },
  ],
  [
    'has huge headers',
    (response) => response.writeHead(200, { x: 'x'.repeat(100_000) }).end(),
    { error: expect.stringContaining('overflow') },
  ],
  [
    'only says to continue',
    (response) => response.socket?.write('HTTP/1.1 100 Continue\r\n\r\n'.repeat(99)),
    { error: expect.stringContaining('interim') },
  ],
  [
    'switches protocols',
    (response) => response.writeHead(101, { connection: 'upgrade', upgrade: 'x' }).end(),
    { error: expect.any(String) },
  ],
])('a receiver that %s gets one request, and keeps no connection', async (_, answer, result) => {
  const receiver = await startReceiver();
  receiver.answer = (response) => answer(response.setHeader('connection', 'close'));
  expect(await post(receiver.url)).toMatchObject(result);
  expect(receiver.requests).toHaveLength(1);
  await expect.poll(() => receiver.connections.open).toBe(0);
});

it('waits for a slow receiver, and gives a silent one up', async () => {
  const receiver = await startReceiver();
  // This is longer than an idle connection is kept.
  receiver.answer = (response) => setTimeout(() => response.end(), 1_700);
  expect(await post(receiver.url)).toEqual({ status: 200 });
  receiver.answer = () => {};
  expect(await post(receiver.url, httpSender({ timeoutMs: 100 }))).toEqual({ error: 'no answer came within 0.1 s' });
});

it('posts nothing to a server whose certificate nobody vouches for', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const tls = {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: selfSigned(privateKey, ['127.0.0.1'], Date.now()),
  };
  const server = createServer(tls, (_, response) => response.end()).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  expect((await post(`https://127.0.0.1:${(server.address() as AddressInfo).port}`)).error).toMatch(/self.signed/);
});

it('in strict mode gives the name to Tor, and reaches only loopback directly', async () => {
  const [receiver, tor] = [await startReceiver(), await new FakeTor().start()];
  onTestFinished(() => tor.stop());
  tor.routes.set('shop.invalid:80', Number(new URL(receiver.url).port));
  const send = httpSender({ dialer: new Dialer({ tor: { socks: tor.socks, isStrict: true } }) });
  for (const url of ['http://shop.invalid/hook?a=1', receiver.url, receiver.url.replace('127.0.0.1', 'localhost')])
    expect(await post(url, send)).toEqual({ status: 204 });
  expect(tor.requests).toMatchObject([{ target: 'shop.invalid:80', isName: true }]);
  expect(receiver.requests[0]).toMatchObject({ path: '/hook?a=1', headers: { host: 'shop.invalid' } });
});
