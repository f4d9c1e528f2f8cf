import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { payFor, receiptOf, Shop } from '../../../harness/paywall/shop.ts';

const shop = new Shop();
let server: Server;
let url: string;
let served: number;
let body: string;
let authorization: string;

beforeAll(async () => {
  await shop.startNode();
  shop.open();
  const listener = shop.pay.http({ msat: 250n, creditMsat: 5_000n }, (_request, response) => {
    served++;
    response.setHeader('x-number', served).end(body);
  });
  server = createServer((request, response) => void listener(request, response)).listen(0);
  await once(server, 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(async () => {
  server.close();
  await shop.end();
});
beforeEach(async () => {
  served = 0;
  body = 'quote';
  authorization = payFor(shop, await fetch(url));
});

const ask = (key: string, path = '/'): Promise<Response> =>
  fetch(url + path, { headers: { authorization, 'idempotency-key': key } });

describe('a request with an Idempotency-Key', () => {
  it('is charged once, and gets the same answer again', async () => {
    const answers = [await ask('a'), await ask('a')];
    for (const answer of answers) {
      expect(await answer.text()).toBe('quote');
      expect(answer.headers.get('x-number')).toBe('1');
      expect(receiptOf(answer)).toMatchObject({ spentMsat: '250', leftMsat: '4750' });
    }
    expect(receiptOf(await ask('b')).leftMsat).toBe('4500');
  });

  it('is charged once if it comes several times at the same moment', async () => {
    const answers = await Promise.all(Array.from({ length: 20 }, () => ask('a')));
    expect(new Set(answers.map((answer) => receiptOf(answer).leftMsat))).toEqual(new Set(['4750']));
    expect(served).toBe(1);
  });

  it('runs its handler again, for a while, if the answer was too large to keep', async () => {
    body = 'x'.repeat(100_000);
    const statuses: number[] = [];
    for (let i = 0; i < 12; i++) statuses.push((await ask('a')).status);
    expect(statuses).toEqual([...Array.from({ length: 11 }, () => 200), 409]);
    expect(served).toBe(11);
    expect(receiptOf(await ask('b')).leftMsat).toBe('4500');
  });

  it('runs no handler again for another body', async () => {
    body = 'x'.repeat(100_000);
    const headers = { authorization, 'idempotency-key': 'a' };
    await fetch(url, { method: 'POST', headers, body: 'one question' });
    const answer = await fetch(url, { method: 'POST', headers, body: 'another question' });
    expect([answer.status, served]).toEqual([409, 1]);
    expect(receiptOf(answer)).toMatchObject({ spentMsat: '250', leftMsat: '4750' });
  });

  it('is refused if the key belongs to another request, or is too long', async () => {
    await ask('a');
    expect((await ask('a', '/other')).status).toBe(422);
    expect((await ask('k'.repeat(256))).status).toBe(400);
    expect(served).toBe(1);
  });
});
