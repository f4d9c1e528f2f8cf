/** Buyers who try to get more than they pay for, or to keep others from buying. */
// @module-tag long
import { once } from 'node:events';
import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type RequestListener,
  type Server,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { sessionOf } from '../../../harness/paywall/session.ts';
import { payFor, receiptOf, sell, Shop } from '../../../harness/paywall/shop.ts';
import { openStream } from '../../../harness/paywall/stream-payer.ts';

/** Answers above 64 KiB are not kept. */
const LARGE = 70_000;
const shop = new Shop();
const servers: Server[] = [];
beforeAll(() => shop.startNode());
afterEach(async () => {
  for (const server of servers.splice(0)) server.close().closeAllConnections();
  await shop.close();
});
afterAll(() => shop.end());

async function listen(app: RequestListener): Promise<string> {
  const server = createServer(app);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('the key of a cheap request does not buy the same path under another router of Express', async () => {
  const pay = shop.open();
  const router = (msat: bigint, letter: string) =>
    express.Router().get(
      '/report',
      pay.express({ msat }, (_request, response) => response.send(letter.repeat(LARGE))),
    );
  const url = await listen(express().use('/basic', router(1_000n, 'b')).use('/pro', router(5_000_000n, 'p')));
  const headers = { authorization: payFor(shop, await fetch(`${url}/basic/report`)), 'idempotency-key': 'one' };
  await (await fetch(`${url}/basic/report`, { headers })).text();
  const got: string[] = [];
  for (let repeat = 0; repeat < 12; repeat++) {
    const answer = await fetch(`${url}/pro/report`, { headers });
    got.push(`${answer.status} ${(await answer.text())[0]}`);
  }
  expect(got.filter((each) => each === '200 p')).toHaveLength(0);
});

it('a repeated request whose price is higher now pays the difference', async () => {
  shop.open();
  const isPro = (request: Request): boolean => request.headers.get('x-quality') === 'pro';
  const ask = sell(
    shop,
    (request) => ({ msat: isPro(request) ? 5_000_000n : 1_000n }),
    (request) => new Response((isPro(request) ? 'p' : 'b').repeat(LARGE)),
  );
  const authorization = payFor(shop, await ask());
  await ask(authorization, { 'idempotency-key': 'one' });
  const answer = await ask(authorization, { 'idempotency-key': 'one', 'x-quality': 'pro' });
  expect(`${answer.status} ${(await answer.text())[0]}`).not.toBe('200 p');
});

it('a stranger who asks for prices does not keep a customer from topping up', async () => {
  const handler = shop.open({ challengesPerMinute: { inAll: 100 } }).fetch({ msat: 1_000n }, () => new Response('42'));
  const ask = (headers: Record<string, string> = {}) => handler(new Request('https://shop.example/quote', { headers }));
  const authorization = payFor(shop, await ask());
  expect((await ask({ authorization })).status).toBe(200);
  let invoices = 0;
  while (invoices < 200 && (await ask()).status === 402) invoices++;
  // The limit for one client is 60, but a `Request` has no address.
  expect((await ask({ authorization })).status, `after ${invoices} invoices for one stranger`).toBe(402);
});

it('twenty requests at once share one payment, and keys belong to one credit', async () => {
  shop.open();
  let served = 0;
  const ask = sell(shop, { msat: 1_000n, creditMsat: 3_000n }, () => new Response(`answer ${++served}`));
  const [first, second] = [payFor(shop, await ask()), payFor(shop, await ask())];
  const own = await ask(first, { 'idempotency-key': 'one' });
  const other = await ask(second, { 'idempotency-key': 'one' });
  expect([await own.text(), await other.text(), receiptOf(other).leftMsat]).toEqual(['answer 1', 'answer 2', '2000']);
  const answers = await Promise.all(Array.from({ length: 20 }, () => ask(first)));
  expect(answers.filter(({ ok }) => ok)).toHaveLength(2);
  expect(new Set(answers.map(({ headers }) => headers.get('cache-control')))).toEqual(new Set(['private', 'no-store']));
});

it('a repeated request that is dearer now is served for the difference, and not on another host', async () => {
  const handler = shop.open().fetch(
    (request) => ({ msat: BigInt(request.headers.get('x-price') ?? 100), creditMsat: 5_000n }),
    () => new Response('x'.repeat(LARGE)),
  );
  const authorization = payFor(shop, await handler(new Request('https://shop.example/')));
  const ask = (price: string, host = 'shop.example') =>
    handler(
      new Request(`https://${host}/`, { headers: { authorization, 'idempotency-key': 'one', 'x-price': price } }),
    );
  const left = [];
  for (const price of ['100', '700', '700', '300']) left.push(receiptOf(await ask(price)).leftMsat);
  expect(left).toEqual(['4900', '4300', '4300', '4300']);
  expect([(await ask('100', 'other.example')).status, (await ask('100', 'shop.example:8443')).status]).toEqual([
    422, 200,
  ]);
});

it('a client without a key loses the price of an answer that it did not wait for, and no more', async () => {
  const leaving = new AbortController();
  const url = await listen(
    shop.open().http({ msat: 100n }, (request, response) => {
      if (request.url !== '/slow') return response.end();
      response.on('close', () => response.end('too late'));
      return leaving.abort();
    }),
  );
  const headers = { authorization: payFor(shop, await fetch(url)) };
  await expect(fetch(`${url}/slow`, { headers, signal: leaving.signal })).rejects.toThrow('aborted');
  let served = 0;
  while ((await fetch(url, { headers })).ok) served++;
  expect(served).toBe(9);
});

it('a key that follows a redirect pays for each address once', async () => {
  const url = await listen(
    shop.open().http({ msat: 100n, creditMsat: 5_000n }, ({ url: path = '' }, response) => {
      if (path.length < 4) response.writeHead(301, { location: `${path}x` });
      response.end(path);
    }),
  );
  const headers = { authorization: payFor(shop, await fetch(url)), 'idempotency-key': 'one' };
  for (let repeat = 0; repeat < 2; repeat++) {
    const answer = await fetch(`${url}/x`, { headers });
    expect([await answer.text(), receiptOf(answer).leftMsat]).toEqual(['/xxx', '4700']);
  }
});

it('a customer that never pays again gets six invoices beyond the limit', async () => {
  shop.open({ challengesPerMinute: { inAll: 10 } });
  const ask = sell(shop, { msat: 1_000n });
  const authorization = payFor(shop, await ask());
  await ask(authorization);
  const answers = await Promise.all(Array.from({ length: 30 }, () => ask(authorization)));
  expect(answers.filter(({ status }) => status === 402)).toHaveLength(10 + 6);
});

it('a payer by stream channel that asks for each price is never refused', async () => {
  shop.open({ challengesPerMinute: { inAll: 2 } });
  const ask = sell(shop, { msat: 250n });
  const payer = await openStream(ask, 250n);
  for (let count = 2n; count < 12n; count++) {
    expect([(await ask()).status, (await ask(payer.pay(count * 250n))).status]).toEqual([402, 200]);
  }
});

it('a credit that claims to sign ahead opens no bill at a free route, which nobody would close', async () => {
  const pay = shop.open();
  const { sessionId, preimage, credential } = sessionOf(shop, await sell(shop, { msat: 1_000n })());
  const payload = { action: 'bearer', sessionId, preimage, ahead: true } as const;
  const headers = { authorization: credential(payload), 'idempotency-key': 'one' };
  const url = await listen(pay.http({ msat: 0n }, (_request, response) => response.end('free')));
  // The second request would wait for the end of the first one's bill.
  for (let request = 0; request < 2; request++) expect((await fetch(url, { headers })).status).toBe(402);
});

it('a GET with a body is not answered again for the key of another body', async () => {
  const url = await listen(shop.open().http({ msat: 1_000n }, (_request, response) => response.end('x'.repeat(LARGE))));
  const authorization = payFor(shop, await fetch(url));
  const statusOf = async (body: string): Promise<number | undefined> => {
    const headers = { authorization, 'idempotency-key': 'one', 'content-length': body.length };
    const [answer] = (await once(httpRequest(url, { headers }).end(body), 'response')) as [IncomingMessage];
    return answer.resume().statusCode;
  };
  expect([await statusOf('one query'), await statusOf('another query')]).toEqual([200, 409]);
});
