import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { HttpHandler, Price } from '../../../../../src/sdk/paywall/paywall.ts';
import { invoiceOf, payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
let server: Server | undefined;
let url: string;

beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(async () => {
  server?.closeAllConnections();
  server?.close();
  await shop.close();
});

async function serve(price: Price, handler: HttpHandler): Promise<void> {
  const paid = shop.pay.http(price, handler);
  server = createServer((request, response) => void paid(request, response)).listen(0);
  await once(server, 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const ask = (authorization?: string, method = 'GET'): Promise<Response> =>
  fetch(url, { method, headers: authorization === undefined ? {} : { authorization } });

/** Reads until so many bytes have come. */
async function read(reader: ReadableStreamDefaultReader<Uint8Array>, bytes: number): Promise<string> {
  let text = '';
  while (text.length < bytes) {
    const { done, value } = await reader.read();
    if (done) break;
    text += Buffer.from(value).toString('latin1');
  }
  return text;
}

describe('an answer that costs by the byte', () => {
  it('pauses when the credit is used up, and goes on when more is paid', async () => {
    const body = 'x'.repeat(5_000);
    await serve({ msatPerByte: 1n, creditMsat: 3_000n }, (_request, response) => {
      Readable.from([body]).pipe(response);
    });
    const authorization = payFor(shop, await ask());
    const reader = (await ask(authorization)).body!.getReader();
    expect(await read(reader, 3_000)).toHaveLength(3_000);

    const refused = await ask(authorization, 'HEAD');
    expect(refused.status).toBe(402);
    const second = await ask(payFor(shop, refused), 'HEAD');
    expect(second.status).toBe(200);
    expect(await read(reader, 2_000)).toHaveLength(2_000);
    expect(await reader.read()).toMatchObject({ done: true });
  });

  it('is cut if no payment comes in time', async () => {
    shop.open({ pauseSeconds: 0 });
    await serve({ msatPerByte: 1n, creditMsat: 3_000n }, (_request, response) => response.end('x'.repeat(5_000)));
    const answer = await ask(payFor(shop, await ask()));
    expect(answer.status).toBe(200);
    await expect(answer.text()).rejects.toThrow('terminated');
  });

  it('tells readers of events why no more of them come', async () => {
    const event = `data: ${'x'.repeat(992)}\n\n`;
    await serve({ msatPerByte: 1n, creditMsat: 2_000n }, (_request, response) => {
      response.setHeader('content-type', 'text/event-stream');
      response.write(event + event);
      response.write(event);
    });
    const refused = await ask();
    const reader = (await ask(payFor(shop, refused))).body!.getReader();
    const data = { sessionId: invoiceOf(refused).slice('lnbcrt1'.length), balanceSpent: 2, balanceRequired: 1 };
    const notice = `event: payment-need-topup\ndata: ${JSON.stringify(data)}\n\n`;
    expect(await read(reader, 2_000 + notice.length)).toBe(event + event + notice);
  });
});

describe('an answer that costs by the second', () => {
  it('costs a part of a second if it is short', async () => {
    await serve({ msatPerSecond: 60_000n }, (_request, response) => {
      // The clock counts whole milliseconds, so the answer must last longer than one.
      setTimeout(() => response.end('short'), 5);
    });
    const authorization = payFor(shop, await ask());
    const answer = await ask(authorization);
    expect(await answer.text()).toBe('short');
    const leftMsat = Number(receiptOf(await ask(authorization)).leftMsat);
    expect(leftMsat).toBeGreaterThan(3_480_000);
    expect(leftMsat).toBeLessThan(3_600_000);
  });
});
