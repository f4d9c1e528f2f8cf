/** Apps sell behind a real nginx. Its settings are the defaults, except for those that a test names. */
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { getRequestListener } from '@hono/node-server';
import express from 'express';
import { Hono } from 'hono';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { l402ChallengeOf } from '../../protocols/http402/l402.ts';
import { parsePaymentCredential } from '../../protocols/http402/payment-scheme.ts';
import { startMesh, type MeshWith } from '../../src/devnet/testing/testing.ts';
import { payer, type PayerOptions } from '../../src/sdk/pay/payer.ts';
import { fundingFor } from '../../src/sdk/pay/stream/funding.ts';
import { streamOfferOf } from '../../src/sdk/pay/stream/stream-offer.ts';
import type { HttpHandler } from '../../src/sdk/paywall/paywall.ts';
import { http2Fetch } from '../harness/paywall/http2-fetch.ts';
import { listenFor } from '../harness/paywall/listen.ts';
import { paywallFor } from '../harness/paywall/mesh-paywall.ts';
import { describeWithNginx, nginxFor } from '../harness/paywall/nginx.ts';
import { challengesOf, receiptOf } from '../harness/paywall/shop.ts';

const CACHE = 'proxy_cache_path cache keys_zone=all:1m; proxy_cache all; proxy_cache_valid any 10m;';
const GZIP = 'gzip on; gzip_types *; gzip_min_length 0;';
const HTTP2 = 'http2 on; ssl_certificate weather.crt; ssl_certificate_key weather.key;';

interface Front {
  readonly url: string;
  readonly fetch: typeof fetch;
}

/** Puts nginx in front of an app. */
async function behindNginx(app: RequestListener, settings = ''): Promise<Front> {
  const upstream = new URL(await listenFor(createServer(app))).host;
  const isTls = settings.includes(HTTP2);
  const { address, certificate } = await nginxFor(
    (its) => `${settings}
      upstream app { server ${upstream}; }
      server { listen ${its} ${isTls ? 'ssl' : ''}; location / { proxy_pass http://app; } }`,
  );
  return isTls
    ? { url: `https://${address}`, fetch: http2Fetch({ ca: readFileSync(certificate) }) }
    : { url: `http://${address}`, fetch };
}

/** Sends so many lines, ten in a second. */
const ticks =
  (count: number): HttpHandler =>
  (_, response) => {
    response.setHeader('content-type', 'text/plain');
    let sent = 0;
    const timer = setInterval(() => (sent++ < count ? response.write('tick\n') : response.end()), 100);
    response.on('close', () => clearInterval(timer));
  };

/** Reads a body to its end, or until it breaks off. */
async function readAll({ body }: Response): Promise<{ readonly bytes: number; readonly isWhole: boolean }> {
  let bytes = 0;
  try {
    for await (const part of body!) bytes += (part as Uint8Array).length;
    return { bytes, isWhole: true };
  } catch {
    return { bytes, isWhole: false };
  }
}

describeWithNginx('behind nginx', () => {
  let mesh: MeshWith<'buyer' | 'shop'>;

  beforeAll(async () => {
    // Four private channels make the longest invoices.
    mesh = await startMesh({
      channels: [1, 2, 3, 4].map(() => ({ from: 'buyer', to: 'shop', private: true }) as const),
    });
  });
  afterAll(() => mesh.stop());

  /** Each payer has a token of its own, and so no credit of an earlier test. */
  async function buyer({ fetch }: Front, options: PayerOptions = {}): Promise<ReturnType<typeof payer>> {
    const { token } = await mesh.buyer.createtoken({ can: ['pay', 'invoice'], budgetSat: 1_000n });
    const made = payer({ node: mesh.buyer.url, token, fetch, ...options });
    onTestFinished(() => made.close());
    return made;
  }

  /** Pays a 402 as a client of L402 does, and returns the header that it buys. */
  async function credential({ url, fetch }: Front, path = '/'): Promise<{ readonly authorization: string }> {
    const { macaroon, invoice } = l402ChallengeOf(challengesOf(await fetch(url + path)))!;
    return { authorization: `L402 ${macaroon}:${(await mesh.buyer.pay({ invoice })).preimage}` };
  }

  it.each([
    [600, 'by default', ''],
    [250, 'with a cache', CACHE],
    [600, 'with TLS and HTTP/2', HTTP2],
  ])('the longest 402 leaves %i bytes to the app’s headers, and credit comes back, %s', async (room, _, settings) => {
    const pay = paywallFor(mesh.shop, { name: 'n'.repeat(64), creditMsat: 5_000n });
    const app = express()
      .use((_request, response, next) => (response.set('content-security-policy', 'x'.repeat(room)), next()))
      .use(pay.express({ msat: 250n, description: 'weather '.repeat(100) }))
      .get('/', (_request, response) => void response.send('sunny'));
    const front = await behindNginx(app, settings);
    const { fetch, refund } = await buyer(front);
    const answer = await fetch(front.url);
    expect([await answer.text(), answer.payment?.msat]).toEqual(['sunny', 250n]);
    expect((await refund(new URL(front.url).host)).refundedMsat).toBeGreaterThanOrEqual(4_000n);
  });

  it.each([
    ['obeys the app', ''],
    ['ignores Cache-Control', 'proxy_ignore_headers Cache-Control Expires;'],
  ])('a cache that %s keeps no 402, paid answer or kept answer', async (_, settings) => {
    let served = 0;
    const app = express()
      .use((_request, response, next) => {
        const expires = new Date(Date.now() + 600_000).toUTCString();
        response.set({ 'x-accel-expires': '600', expires, 'cache-control': 'public, max-age=600' });
        next();
      })
      .use('/paid', paywallFor(mesh.shop).express({ msat: 250n }))
      .use((_request, response) => void response.send(`answer ${++served}`));
    const front = await behindNginx(app, CACHE + settings);
    const text = async (path: string, headers = {}): Promise<string> =>
      (await fetch(front.url + path, { headers })).text();
    // The cache is at work.
    expect([await text('/free'), await text('/free')]).toEqual(['answer 1', 'answer 1']);

    const paid = await credential(front, '/paid');
    const keyed = { ...paid, 'idempotency-key': 'one' };
    const invoices = new Set<string | undefined>();
    for (const [headers, expected] of [
      [paid, 'answer 2'],
      [paid, 'answer 3'],
      [keyed, 'answer 4'],
      [keyed, 'answer 4'],
    ] as const) {
      expect(await text('/paid', headers)).toBe(expected);
      const stranger = await fetch(`${front.url}/paid`);
      expect(stranger.status).toBe(402);
      invoices.add(l402ChallengeOf(challengesOf(stranger))?.invoice);
    }
    expect(invoices.size).toBe(4);
  });

  it.each([
    ['passes ranges and conditions on', '', [206, 10], [304, 0]],
    ['with a cache asks for all, and delivers all', CACHE, [200, 1_500], [200, 1_500]],
  ])('nginx %s, and the bytes that come are those that are charged', async (_, settings, ranged, conditional) => {
    const pay = paywallFor(mesh.shop, { creditMsat: 10_000n });
    const file = pay.http({ msatPerByte: 1n }, ({ headers }, response) => {
      response.setHeader('etag', '"one"').setHeader('accept-ranges', 'bytes').setHeader('x-accel-expires', '600');
      if (headers['if-none-match'] !== undefined) response.writeHead(304).end();
      else if (headers.range === undefined) response.writeHead(200, { 'content-length': 1_500 }).end('x'.repeat(1_500));
      else response.writeHead(206, { 'content-range': 'bytes 0-9/1500' }).end('x'.repeat(10));
    });
    const front = await behindNginx(file, settings);
    const paid = await credential(front);
    let leftMsat = 10_000;
    for (const [more, expected] of [
      [{ range: 'bytes=0-9' }, ranged],
      [{ 'if-none-match': '"one"' }, conditional],
    ] as const) {
      const answer = await fetch(front.url, { headers: { ...paid, ...more } });
      const { length } = await answer.text();
      expect([answer.status, length]).toEqual(expected);
      leftMsat -= length;
      expect((await fetch(front.url, { headers: more })).status).toBe(402);
    }
    expect(receiptOf(await fetch(front.url, { headers: paid })).leftMsat).toBe(String(leftMsat));
  });

  it.each([
    ['by default', ''],
    ['with a cache and gzip', CACHE + GZIP],
    ['with TLS and HTTP/2', HTTP2],
  ])('an answer by the second flows beyond its first payment, %s', async (_, settings) => {
    const live = paywallFor(mesh.shop, { pauseSeconds: 8 }).http({ msatPerSecond: 1_000n }, ticks(13));
    const front = await behindNginx(live, settings);
    const answer = await (await buyer(front, { creditSat: 1n })).fetch(front.url);
    expect(answer.headers.get('content-encoding')).toBe(settings.includes(GZIP) ? 'gzip' : null);
    expect(await answer.text()).toBe('tick\n'.repeat(13));
    expect(answer.payment?.paidMsat).toBeGreaterThan(1_000n);
  });

  it('a stream channel signs ahead through a cache, which turns HEAD into GET, and buys nothing by that', async () => {
    const methods = new Set<string | undefined>();
    let runs = 0;
    const file = paywallFor(mesh.shop).http({ msatPerByte: 1n }, (_, response) => {
      runs++;
      response.end('x'.repeat(20_000));
    });
    const front = await behindNginx(
      (request, response) => (methods.add(request.method), void file(request, response)),
      CACHE,
    );
    const { terms } = streamOfferOf(await fetch(front.url))!;
    const { purse } = await mesh.buyer.fundstream(fundingFor(front.url, terms, 50_000n));
    await mesh.mine(3);
    await mesh.wait(2_000);
    const sent = new Set<string>();
    const channel = payer({
      purse,
      budget: { perRequestSat: 100n },
      // Runnel's payer signs ahead with the method of its request. Other clients may use HEAD.
      fetch(url, init) {
        const shown = parsePaymentCredential(new Headers(init?.headers).get('authorization') ?? '');
        const method = shown?.payload['ahead'] === true ? 'HEAD' : 'GET';
        sent.add(method);
        return fetch(url, { ...init, method });
      },
    });
    onTestFinished(() => channel.close());
    expect(await (await channel.fetch(front.url)).text()).toHaveLength(20_000);
    expect([sent.has('HEAD'), [...methods], runs]).toEqual([true, ['GET'], 1]);
  });

  it.each([
    ['no payment comes', 0, ''],
    ['no payment comes, with TLS and HTTP/2', 0, HTTP2],
    ['nginx waits less long than the paywall', 60, 'proxy_read_timeout 1s;'],
  ])(
    'an answer that is cut since %s has all that was paid for, and does not look whole',
    async (_, pauseSeconds, settings) => {
      const pay = paywallFor(mesh.shop, { pauseSeconds, creditMsat: 3_000n });
      const front = await behindNginx(
        pay.http({ msatPerByte: 1n }, (_request, response) => response.end('x'.repeat(5_000))),
        settings,
      );
      const answer = await front.fetch(front.url, { headers: await credential(front) });
      expect(await readAll(answer)).toEqual({ bytes: 3_000, isWhole: false });
    },
  );

  it('a `Response` shows its receipt before its first byte, and does not look whole if it is cut', async () => {
    const body = new TransformStream<Uint8Array, Uint8Array>();
    const pay = paywallFor(mesh.shop, { behindProxy: true, pauseSeconds: 0.1, creditMsat: 3_000n });
    const app = new Hono().use(pay.hono({ msatPerByte: 1n })).get('/', () => new Response(body.readable));
    const front = await behindNginx(getRequestListener(app.fetch, { overrideGlobalObjects: false }));
    const answer = await fetch(front.url, { headers: await credential(front) });
    expect(receiptOf(answer).leftMsat).toBe('3000');
    await body.writable.getWriter().write(new Uint8Array(5_000));
    expect(await readAll(answer)).toEqual({ bytes: 3_000, isWhole: false });
  });

  it('an answer that its handler gives up does not look whole', async () => {
    let giveUp = (): unknown => undefined;
    const front = await behindNginx(
      paywallFor(mesh.shop).http({ msatPerSecond: 10n }, (_, response) => {
        response.write('half');
        giveUp = () => response.destroy();
      }),
    );
    const answer = await fetch(front.url, { headers: await credential(front) });
    giveUp();
    expect(await readAll(answer)).toMatchObject({ isWhole: false });
  });

  it('an answer that comes after nginx has given up is asked for again, and charged once', async () => {
    let runs = 0;
    const slow = paywallFor(mesh.shop).http({ msat: 250n }, async (_, response) => {
      runs++;
      await sleep(1_300);
      response.end('late');
    });
    const front = await behindNginx(slow, 'proxy_read_timeout 1s;');
    const answer = await (await buyer(front)).fetch(front.url);
    expect([await answer.text(), answer.payment?.leftMsat, runs]).toEqual(['late', 750n, 1]);
  });

  it('an app that goes by the Host header, which nginx replaces, is told of behindProxy', async () => {
    const refusal = async (behindProxy: boolean): Promise<Response> => {
      const paid = paywallFor(mesh.shop, { behindProxy }).fetch({ msat: 250n }, () => new Response('42'));
      const front = await behindNginx(getRequestListener(paid, { overrideGlobalObjects: false }), HTTP2);
      return front.fetch(front.url);
    };
    expect(await (await refusal(false)).json()).toMatchObject({
      status: 403,
      detail: expect.stringContaining('behindProxy'),
    });
    expect((await refusal(true)).status).toBe(402);
  });
});
