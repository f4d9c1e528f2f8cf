import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
let server: Server;

beforeAll(async () => {
  await shop.startNode();
  shop.open();
});
afterAll(() => shop.end());
afterEach(() => void server.close());

/** Serves with this listener, and buys the first answer of a path. */
async function buy(listener: RequestListener, path = '/'): Promise<Response> {
  server = createServer(listener).listen(0);
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  const refused = await fetch(url);
  expect(refused.status).toBe(402);
  return fetch(url, { headers: { authorization: payFor(shop, refused) } });
}

describe('an Express route behind a paywall', () => {
  it('asks for a payment, and serves for it', async () => {
    const app = express();
    app.get(
      '/quote/:symbol',
      shop.pay.express({ msat: 250n }, (request, response) => response.json({ of: request.params })),
    );
    const answer = await buy(app, '/quote/btc');
    expect(await answer.json()).toEqual({ of: { symbol: 'btc' } });
    expect(receiptOf(answer)).toMatchObject({ spentMsat: '250', leftMsat: '750' });
  });

  it('may let other handlers answer, and other middleware change the answer', async () => {
    const app = express();
    app.use(
      '/paid',
      shop.pay.express({ msat: 250n }, (_request, _response, next) => next()),
    );
    app.use((_request, response, next) => {
      const end = response.end.bind(response) as (text: string) => typeof response;
      response.end = ((text: string) => end(`<${String(text)}>`)) as typeof response.end;
      next();
    });
    app.get('/paid/page', (_request, response) => void response.writeHead(200, { 'x-page': '1' }).end('page'));
    const answer = await buy(app, '/paid/page');
    expect(await answer.text()).toBe('<page>');
    expect(answer.headers.get('x-page')).toBe('1');
    expect(receiptOf(answer).leftMsat).toBe('750');
  });

  it('is free if it fails', async () => {
    const app = express();
    app.get(
      '/',
      shop.pay.express({ msat: 250n }, () => {
        throw new Error('no quote');
      }),
    );
    app.use(((error: Error, _request, response, _next) => {
      response.status(503).send(error.message);
    }) satisfies express.ErrorRequestHandler);
    const answer = await buy(app);
    expect([answer.status, await answer.text()]).toEqual([503, 'no quote']);
    expect(answer.headers.has('payment-receipt')).toBe(false);
  });
});

describe('a listener of node:http behind a paywall', () => {
  it('asks for a payment, and serves for it', async () => {
    const paid = shop.pay.http({ msat: 250n }, (_request, response) => {
      response.write('paid ');
      response.end('twice');
    });
    const answer = await buy((request, response) => void paid(request, response));
    expect(await answer.text()).toBe('paid twice');
    expect(receiptOf(answer).leftMsat).toBe('750');
  });
});
