/** What caches, compression and other versions of HTTP need of an answer. `test/e2e/nginx.test.ts` has a real proxy. */
// @module-tag long
import { createServer, request, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { getRequestListener } from '@hono/node-server';
import compression from 'compression';
import express from 'express';
import Fastify from 'fastify';
import { Hono } from 'hono';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { payer } from '../../../../../src/sdk/pay/payer.ts';
import { paidHeaders } from '../../../../../src/sdk/paywall/http/headers.ts';
import type { HttpHandler, Paywall, Price } from '../../../../../src/sdk/paywall/paywall.ts';
import { meshFor } from '../../../../harness/mesh/test-meshes.ts';
import { http2Fetch } from '../../../../harness/paywall/http2-fetch.ts';
import { listenFor } from '../../../../harness/paywall/listen.ts';
import { paywallFor } from '../../../../harness/paywall/mesh-paywall.ts';
import { payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(() => shop.close());

/** Pays for an address, and asks for it. */
async function buy(url: string, ask = fetch): Promise<Response> {
  return ask(url, { headers: { authorization: payFor(shop, await ask(url)) } });
}

const textOf = async (reader: ReadableStreamDefaultReader<Uint8Array>): Promise<string> =>
  Buffer.from((await reader.read()).value ?? []).toString();

describe('an app that allows shared caches to keep everything', () => {
  const FOR_CDNS = {
    'cdn-cache-control': 'max-age=600',
    'cloudflare-cdn-cache-control': 'max-age=600',
    'surrogate-control': 'max-age=600',
    'edge-control': 'cache-maxage=600s',
  };
  const EARLY = { 'cache-control': 'public, s-maxage=600', 'x-accel-expires': '600', vary: 'Accept', ...FOR_CDNS };
  const LATE = { 'Vercel-CDN-Cache-Control': 'max-age=600' };
  const price = { msat: 250n };

  /** Middleware sets the early headers before the paywall, and the handler sets the late ones. */
  const apps: Record<string, (pay: Paywall) => RequestListener | Promise<RequestListener>> = {
    'node:http'(pay) {
      const paid = pay.http(price, (_, response) => response.writeHead(200, LATE).end('42'));
      return (incoming, response) => void paid(incoming, response.setHeaders(new Headers(EARLY)));
    },
    Express: (pay) =>
      express()
        .use((_, response, next) => (response.set(EARLY), next()))
        .use(pay.express(price))
        .get('/', (_, response) => void response.set(LATE).send('42')),
    async Fastify(pay) {
      const app = Fastify().addHook('onRequest', async (_, reply) => void reply.headers(EARLY));
      app.get(
        '/',
        pay.fastify(price, (_, reply) => reply.headers(LATE).send('42')),
      );
      await app.ready();
      return app.routing;
    },
    Hono(pay) {
      const app = new Hono().use(async (context, next) => {
        for (const [name, value] of Object.entries(EARLY)) context.res.headers.set(name, value);
        await next();
      });
      app.use(pay.hono(price)).get('/', (context) => context.text('42', 200, LATE));
      return getRequestListener(app.fetch, { overrideGlobalObjects: false });
    },
  };

  it.each(Object.entries(apps))('has no 402, paid answer or kept answer kept in %s', async (_, app) => {
    const url = await listenFor(createServer(await app(shop.pay)));
    const refused = await fetch(url);
    const headers = { authorization: payFor(shop, refused), 'idempotency-key': 'one' };
    const answers = [refused, await fetch(url, { headers }), await fetch(url, { headers })];
    expect(answers.slice(1).map((answer) => receiptOf(answer).leftMsat)).toEqual(['750', '750']);
    expect(answers.map((answer) => answer.headers.get('cache-control'))).toEqual(['no-store', 'private', 'private']);
    for (const answer of answers) {
      expect([...answer.headers.keys()].filter((name) => name.endsWith('-control'))).toEqual(['cache-control']);
      expect(answer.headers.get('x-accel-expires')).toBe('0');
      expect(answer.headers.get('vary')).toBe('Accept, Authorization, Idempotency-Key, Cookie');
    }
  });

  it.each([
    ['PUBLIC,max-age=60, S-MaxAge=600', 'private, max-age=60'],
    ['private="Set-Cookie, Server", max-age=60', 'private, max-age=60'],
    ['no-cache="Server, public", public', 'private, no-cache="Server, public"'],
  ])('has `%s` become `%s`', (own, sent) => {
    expect(paidHeaders('', (name) => (name === 'cache-control' ? own : undefined))['cache-control']).toBe(sent);
  });
});

describe('a metered answer', () => {
  it.each(['before', 'behind'])('is not held back by compression %s the paywall', async (place) => {
    const middleware = [compression(), shop.pay.express({ msatPerSecond: 500n })];
    const app = express()
      .use(place === 'before' ? middleware : middleware.toReversed())
      .get('/', (_, response) => void response.type('text/plain').set('cache-control', 'no-cache').write('first'));
    const answer = await buy(await listenFor(createServer(app)));
    expect(await textOf(answer.body!.getReader())).toBe('first');
    expect(answer.headers.get('cache-control')).toBe('private, no-cache, no-store, no-transform');
  });

  it('shows its receipt before its first byte', async () => {
    const paid = shop.pay.http({ msatPerSecond: 500n }, (_, response) => response.writeHead(200));
    expect(receiptOf(await buy(await listenFor(createServer(paid)))).status).toBe('success');
  });

  it('keeps a paused stream of events from falling silent for a minute', async () => {
    const event = `data: ${'x'.repeat(1_992)}\n\n`;
    const ask = shop.pay.fetch(
      { msatPerByte: 1n, creditMsat: 2_000n },
      () => new Response(event + event, { headers: { 'content-type': 'text/event-stream' } }),
    );
    const asFetch: typeof fetch = (url, init) => ask(new Request(url, init));
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const reader = (await buy('http://localhost/', asFetch)).body!.getReader();
    expect(await textOf(reader)).toBe(event);
    expect(await textOf(reader)).toMatch(/^event: payment-need-topup/);
    vi.advanceTimersByTime(15_000);
    expect(await textOf(reader)).toBe(':\n\n');
    await reader.cancel();
    await expect.poll(() => vi.getTimerCount()).toBe(0);
  });

  it('comes whole through a proxy that passes on 4 KiB at a time unless it is told otherwise', async () => {
    const EVENTS = 20;
    const mesh = await meshFor({ channels: [['buyer', 'shop']] });
    const pay = paywallFor(mesh.shop, { behindProxy: true, pauseSeconds: 8 });
    const live = pay.http({ msatPerSecond: 500n }, (_, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' });
      let sent = 0;
      const timer = setInterval(() => (sent++ < EVENTS ? response.write('data: tick\n\n') : response.end()), 250);
      response.on('close', () => clearInterval(timer));
    });
    const proxy = await listenFor(createServer(buffering(await listenFor(createServer(live)))));
    const buyer = payer({ node: mesh.buyer.url, token: mesh.buyer.token, creditSat: 1n });
    const text = await (await buyer.fetch(`${proxy}/live`)).text();
    await buyer.close();
    expect(text.split('data: tick').length - 1).toBe(EVENTS);
  });
});

const buffering =
  (app: string): RequestListener =>
  (incoming, outgoing) => {
    const { url, method, headers } = incoming;
    const forwarded = request(app + String(url), { method, headers }, (answer) => {
      const most = answer.headers['x-accel-buffering'] === 'no' ? 0 : 4_096;
      let kept = Buffer.alloc(0);
      const flush = (): void => {
        if (!outgoing.headersSent) outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
        outgoing.write(kept);
        kept = Buffer.alloc(0);
      };
      answer.on('data', (bytes: Buffer) => (kept = Buffer.concat([kept, bytes])).length > most && flush());
      answer.on('error', () => {});
      answer.on('close', () => {
        flush();
        if (answer.complete) outgoing.end();
        else outgoing.socket?.end();
      });
    });
    incoming.pipe(forwarded);
  };

describe('an app on the compatibility API of node:http2', () => {
  const ask = http2Fetch();
  const serve = (price: Price, handler: HttpHandler): Promise<string> =>
    listenFor(createHttp2Server(shop.pay.http(price, handler) as never));

  it('sells an answer, and knows when its headers have left', async () => {
    let served: ServerResponse | undefined;
    const answer = await buy(await serve({ msat: 250n }, (_, response) => (served = response).end('42')), ask);
    expect([await answer.text(), receiptOf(answer).leftMsat, served?.headersSent]).toEqual(['42', '750', true]);
  });

  it('sells by the byte', async () => {
    const url = await serve({ msatPerByte: 1n }, (_, response) => {
      response.write('4');
      response.end('2');
    });
    expect(await (await buy(url, ask)).text()).toBe('42');
  });

  it('shows that an answer was cut, after all that was paid for', async () => {
    await shop.close();
    shop.open({ pauseSeconds: 0 });
    const url = await serve({ msatPerByte: 1n, creditMsat: 3_000n }, (_, response) => response.end('x'.repeat(5_000)));
    const reader = (await buy(url, ask)).body!.getReader();
    expect(await textOf(reader)).toHaveLength(3_000);
    await expect(reader.read()).rejects.toThrow('terminated');
  });
});
