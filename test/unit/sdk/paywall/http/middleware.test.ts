// @module-tag long
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import express from 'express';
import Fastify from 'fastify';
import { Hono } from 'hono';
import { cors } from 'hono/cors';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { clientAddressOf } from '../../../../../src/sdk/paywall/http/client-address.ts';
import type { Paywall } from '../../../../../src/sdk/paywall/paywall.ts';
import { payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open({ creditMsat: 1_000_000n }));
afterEach(() => shop.close());

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Buys credit at a path, and returns how to ask with it. */
async function customer(url: string, paidPath: string): Promise<(path: string, method?: string) => Promise<Response>> {
  const authorization = payFor(shop, await fetch(url + paidPath));
  return (path, method = 'GET') => fetch(url + path, { method, headers: { authorization } });
}

const preflight = (url: string, origin = 'https://page.example'): Promise<Response> =>
  fetch(url, {
    method: 'OPTIONS',
    headers: { origin, 'access-control-request-method': 'GET', 'access-control-request-headers': 'authorization' },
  });

/** Ends the paywall, and returns what it has sold by route. */
async function sales(): Promise<Record<string, bigint>> {
  const from = shop.node.calls.length;
  await shop.close();
  const sums: Record<string, bigint> = {};
  for (const { name, input } of shop.node.calls.slice(from)) {
    const { rows } = input as { rows: { route: string; msat: bigint }[] };
    for (const { route, msat } of name === 'reportsales' ? rows : []) sums[route] = (sums[route] ?? 0n) + msat;
  }
  return sums;
}

/** The same app in each framework. `work` is called by a handler that takes any method. */
const apps: Record<string, (pay: Paywall, work: () => string) => Promise<RequestListener>> = {
  async Express(pay, work) {
    const api = express.Router();
    api.get('/quote/:symbol', (request, response) => void response.json(request.params));
    api.all('/any', (_request, response) => void response.send(work()));
    api.get('/twice', pay.express({ msat: 250n }), (_request, response) => void response.send('once'));
    api.get('/dear', pay.express({ msat: 5_000n }), (_request, response) => void response.send('dear'));
    return express()
      .get('/free', (_request, response) => void response.send('free'))
      .get('/open', pay.express({ maxMsat: 900n }), (request, response) => {
        pay.meter(request).charge(70n);
        response.send('open');
      })
      .use('/api', pay.express({ msat: 250n }), api)
      .use(((error: Error, _request, response, _next) => {
        response.status(500).send(error.message);
      }) satisfies express.ErrorRequestHandler);
  },
  async Hono(pay, work) {
    const api = new Hono()
      .get('/quote/:symbol', (c) => c.json(c.req.param()))
      .all('/any', (c) => c.text(work()))
      .get('/twice', pay.hono({ msat: 250n }), (c) => c.text('once'))
      .get('/dear', (c) => pay.fetch({ msat: 5_000n }, () => new Response('dear'))(c.req.raw));
    const app = new Hono()
      .get('/free', (c) => c.text('free'))
      .get('/open', pay.hono({ maxMsat: 900n }), (c) => {
        pay.meter(c).charge(70n);
        return c.text('open');
      })
      .use('/api/*', pay.hono({ msat: 250n }))
      .route('/api', api)
      .onError((error, c) => c.text(error.message, 500));
    const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
    return (request, response) => void listener(request, response);
  },
  async Fastify(pay, work) {
    const app = Fastify();
    // This route comes before the plugin.
    app.get('/open', { config: { price: { maxMsat: 900n } } }, async (request) => {
      pay.meter(request).charge(70n);
      return 'open';
    });
    void app.register(pay.fastifyPlugin);
    app.get('/free', async () => 'free');
    await app.register(
      async (api) => {
        await api.register(pay.fastifyPlugin, { price: { msat: 250n } });
        api.get('/quote/:symbol', async (request) => request.params);
        api.all('/any', async () => work());
        api.get('/twice', { config: { price: () => ({ msat: 250n }) } }, async () => 'once');
        const dear = pay.fastify({ msat: 5_000n }, async () => 'dear');
        api.get('/dear', { config: { price: { msat: 250n } } }, dear);
      },
      { prefix: '/api' },
    );
    await app.ready();
    return (request, response) => app.routing(request, response);
  },
};

describe.each(Object.entries(apps))('middleware of %s', (_name, make) => {
  it('puts a price on a whole router, and counts sales by pattern', async () => {
    const url = await listen(await make(shop.pay, () => 'work'));
    expect(await (await fetch(`${url}/free`)).text()).toBe('free');
    const ask = await customer(url, '/api/quote/btc');
    const answer = await ask('/api/quote/btc');
    expect(await answer.json()).toEqual({ symbol: 'btc' });
    expect(answer.headers.get('cache-control')).toContain('private');
    expect((await ask('/api/missing')).status).toBe(404);
    expect(receiptOf(await ask('/api/quote/eur'))).toMatchObject({ spentMsat: '250', leftMsat: '999500' });
    expect(await (await ask('/open')).text()).toBe('open');
    expect(await sales()).toEqual({ 'GET /api/quote/:symbol': 500n, 'GET /open': 70n });
  });

  it('charges one of two prices, and never sells the dearer route for less', async () => {
    const ask = await customer(await listen(await make(shop.pay, () => 'work')), '/api/twice');
    const dear = await ask('/api/dear');
    expect(dear.status).toBe(500);
    expect(await dear.text()).toContain('two prices, first 0.25 sat a request and then 5 sat a request');
    expect(dear.headers.get('access-control-allow-origin')).toBe('*');
    expect(receiptOf(await ask('/api/twice')).leftMsat).toBe('999750');
  });

  it('answers the preflight of a paid route, and runs no handler for it', async () => {
    let runs = 0;
    const url = await listen(await make(shop.pay, () => `run ${++runs}`));
    for (const path of ['/api/quote/btc', '/api/any']) {
      const { status, headers } = await preflight(url + path);
      expect([status, headers.get('access-control-allow-origin')]).toEqual([204, '*']);
      expect(headers.get('access-control-allow-headers')).toContain('Authorization');
    }
    expect(runs).toBe(0);
    expect((await preflight(`${url}/free`)).headers.has('access-control-allow-origin')).toBe(false);
  });

  it('frees what a metered answer to HEAD has reserved', async () => {
    const ask = await customer(await listen(await make(shop.pay, () => 'work')), '/open');
    expect((await ask('/open', 'HEAD')).status).toBe(200);
    expect(receiptOf(await ask('/api/any')).leftMsat).toBe('999680');
  });
});

describe('an app with CORS rules of its own', () => {
  it('keeps them in Hono, and pages can still read the challenge', async () => {
    const app = new Hono()
      .use(cors({ origin: 'https://page.example', exposeHeaders: ['X-Mine'] }))
      .use(shop.pay.hono({ msat: 250n }))
      .get('/', (c) => c.text('42', 200, { 'cache-control': 'public' }));
    const ask = (headers = {}) => app.request('/', { headers: { origin: 'https://page.example', ...headers } });
    const refused = await ask();
    const paid = await ask({ authorization: payFor(shop, refused) });
    for (const { headers } of [refused, paid]) {
      expect(headers.get('access-control-allow-origin')).toBe('https://page.example');
      expect(headers.get('access-control-expose-headers')).toContain('X-Mine, WWW-Authenticate');
    }
    expect(paid.headers.get('cache-control')).not.toContain('public');
  });

  it('may refuse a page, and its own headers of a preflight stay', async () => {
    const app = express().use((request, response, next) => {
      response.vary('Origin').set('access-control-max-age', '5');
      if (request.headers.origin === 'https://page.example') response.set('access-control-allow-origin', 'mine');
      next();
    });
    const url = await listen(app.use(shop.pay.express({ msat: 250n })));
    const { headers } = await preflight(url);
    expect([headers.get('access-control-allow-origin'), headers.get('access-control-max-age')]).toEqual(['mine', '5']);
    for (const answer of [await preflight(url, 'https://other.example'), await fetch(url)]) {
      expect(answer.headers.has('access-control-allow-origin')).toBe(false);
    }
  });
});

describe('the plugin of Fastify', () => {
  it('answers the preflight of a wrapped handler, unless the app does', async () => {
    const app = Fastify();
    await app.register(shop.pay.fastifyPlugin, { price: { msat: 1n } });
    const paid = shop.pay.fastify({ msat: 250n }, async () => '42');
    app.get('/a/:id?', paid).post('/a/:name', paid).get('/own', paid);
    app.options('/own', async () => 'own');
    expect((await app.inject({ method: 'OPTIONS', url: '/a/1' })).statusCode).toBe(204);
    expect((await app.inject({ method: 'OPTIONS', url: '/own' })).body).toBe('own');
    expect((await app.inject('/own')).json()).toMatchObject({ priceMsat: '250' });
  });

  it('asks for a fixed price before the body is read, and gives a function the body', async () => {
    const app = Fastify();
    await app.register(shop.pay.fastifyPlugin);
    const schema = { body: { type: 'object' } };
    app.post('/fixed', { schema, config: { price: { msat: 5n } } }, async () => '');
    app.post('/count', { config: { price: ({ body }) => ({ msat: BigInt(String(body).length) }) } }, async () => '');
    expect((await app.inject({ method: 'POST', url: '/fixed' })).statusCode).toBe(402);
    const counted = await app.inject({
      method: 'POST',
      url: '/count',
      body: 'abc',
      headers: { 'content-type': 'text/plain' },
    });
    expect(counted.json()).toMatchObject({ priceMsat: '3' });
  });

  it('refuses a wrong price at the start', async () => {
    const app = Fastify();
    await app.register(shop.pay.fastifyPlugin);
    // @ts-expect-error The option is typed.
    expect(() => app.get('/', { config: { price: { msat: 5 } } }, async () => '')).toThrow('write 5n');
  });
});

describe('a handler for `Request`', () => {
  it('lists no more than 200 paths, and those that sold nothing take no place', async () => {
    const handler = shop.pay.fetch(
      { msat: 1n },
      ({ url }) => new Response('', { status: url.includes('no') ? 404 : 200 }),
    );
    const authorization = payFor(shop, await handler(new Request('http://localhost/')));
    const ask = (path: string) => handler(new Request(`http://localhost/${path}`, { headers: { authorization } }));
    await Promise.all(Array.from({ length: 230 }, (_, i) => [ask(`no${i}`), ask(`yes${i}`)]).flat());
    const sold = await sales();
    expect([Object.keys(sold).length, sold['other paths']]).toEqual([201, 30n]);
  });

  it('charges again for the same object, and passes the second argument on', async () => {
    const handler = shop.pay.fetch({ msat: 1n }, (_request, _meter, { id }: { id: string }) => new Response(id));
    const authorization = payFor(shop, await handler(new Request('http://localhost/'), { id: '' }));
    const request = new Request('http://localhost/', { headers: { authorization } });
    expect(await (await handler(request, { id: 'a' })).text()).toBe('a');
    expect(receiptOf(await handler(request, { id: 'b' })).leftMsat).toBe('999998');
  });

  it('limits the challenges of each client whose address it is told', async () => {
    await shop.close();
    const handler = shop.open({ challengesPerMinute: { perClient: 1 } }).fetch({ msat: 1n }, () => new Response());
    const statuses = [];
    for (const clientAddress of ['192.0.2.1', '192.0.2.1', '192.0.2.2']) {
      statuses.push((await handler(new Request('http://localhost/'), { clientAddress })).status);
    }
    expect(statuses).toEqual([402, 429, 402]);
  });

  it.each([
    ['Bun', { requestIP: () => ({ address: '192.0.2.1' }) }, '192.0.2.1'],
    ['Deno', { remoteAddr: { hostname: '192.0.2.1' } }, '192.0.2.1'],
    ['Hono on Node.js', { env: { incoming: { socket: { remoteAddress: '192.0.2.1' } } } }, '192.0.2.1'],
    ['Next.js', { params: Promise.resolve({ clientAddress: '192.0.2.1' }) }, undefined],
  ])('finds the address that %s tells', (_runtime, context, address) => {
    expect(clientAddressOf(new Request('http://localhost/'), context)).toBe(address);
  });
});

it('books a sale in Hono under the pattern of the handler that has answered, whatever else matches', async () => {
  const app = new Hono()
    .use(shop.pay.hono({ msat: 250n }))
    .get('/api/*', (_c, next) => next())
    .all('/api/any/:id', (c) => c.text('any'))
    .get('/api/one/:id', shop.pay.hono({ msat: 250n }), (c) => c.text('one'))
    .get('/*', (c) => c.text('fallback'));
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const ask = await customer(await listen((request, response) => void listener(request, response)), '/api/any/1');
  for (const path of ['any', 'one']) expect(await (await ask(`/api/${path}/1`)).text()).toBe(path);
  expect(await sales()).toEqual({ 'GET /api/any/:id': 250n, 'GET /api/one/:id': 250n });
});
