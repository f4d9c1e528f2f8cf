/** Paid routes that redirect, before the real paywall. */
// @module-tag long
import type { IncomingMessage, RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { payer, type Payer } from '../../../../src/sdk/pay/payer.ts';
import { errorOf } from '../../../harness/pay/market.ts';
import { RealMarket, WAYS } from '../../../harness/pay/real-market.ts';

let market: RealMarket;
beforeAll(async () => void (market = await RealMarket.start()));
afterAll(() => market.stop());

/** What has arrived at the end of a redirect. */
const arrived: { readonly authorization: string | undefined; readonly path: string | undefined }[] = [];
const echo: RequestListener = async (request, response) => {
  arrived.push({ authorization: request.headers.authorization, path: request.url });
  response.end(`${request.method} ${await text(request)}`);
};
const redirect: RequestListener = (request, response) => {
  const query = new URL(request.url ?? '', 'http://localhost').searchParams;
  response.writeHead(Number(query.get('status') ?? 302), { location: query.get('to') ?? request.url }).end();
};

/** `/go` redirects for 5 sat and `/link` for nothing. `/paid` answers for 2 sat and `/free` for nothing. */
function shop(): Promise<string> {
  const routes: Record<string, RequestListener> = {
    '/go': market.pay.http({ msat: 5_000n }, redirect),
    '/link': redirect,
    '/paid': market.pay.http({ msat: 2_000n }, echo),
    '/free': echo,
    '/file': market.pay.http({ msatPerByte: 1n }, (_, response) => response.end('x'.repeat(9_000))),
  };
  const routeOf = ({ url = '' }: IncomingMessage): RequestListener => routes[url.split('?')[0] ?? ''] ?? echo;
  return market.listen((request, response) => routeOf(request)(request, response));
}

/** A page gets nothing of a redirect but the answer at its end. */
const asInPage: typeof fetch = (address, init) =>
  fetch(address, { ...init, redirect: init?.redirect === 'error' ? 'error' : 'follow' });

describe.each(WAYS.flatMap((way) => [[way, 'Node.js', fetch] as const, [way, 'a page', asInPage] as const]))(
  'by %s, in %s',
  (way, _, send) => {
    let url: string;
    let other: string;
    let buyer: Payer;
    beforeAll(async () => {
      [url, other] = [await shop(), await shop()];
      const node = way === 'credit' ? { creditSat: 50n } : { node: market.buyer.url, token: await market.token() };
      buyer = await market.payer(way, `${url}/go`, { ...node, fetch: send });
    });
    afterAll(() => buyer.close());

    const costOf = async (path: string, init?: RequestInit): Promise<readonly unknown[]> => {
      const answer = await buyer.fetch(`${url}${path}`, init);
      expect(answer.redirected).toBe(true);
      return [await answer.text(), answer.payment?.msat];
    };

    it('a paid redirect to another origin is counted, and takes no credential along', async () => {
      arrived.length = 0;
      const costs: unknown[] = [];
      for (let request = 0; request < 6; request++) costs.push((await costOf(`/go?to=${other}/free`))[1]);
      expect(new Set(arrived.map(({ authorization }) => authorization))).toEqual(new Set([undefined]));
      expect(costs).toEqual(Array.from({ length: 6 }, () => 5_000n));
    });

    it.each([301, 302, 303, 307, 308])('status %s leads to the answer, and each address is paid', async (status) => {
      const posted = status < 307 ? 'GET ' : 'POST a prompt';
      const post = { method: 'POST', body: 'a prompt' };
      expect(await costOf(`/go?status=${status}&to=/paid`)).toEqual(['GET ', 7_000n]);
      expect(await costOf(`/go?status=${status}&to=/paid`, post)).toEqual([posted, 7_000n]);
      expect(await costOf(`/go?status=${status}&to=/free`, post)).toEqual([posted, 5_000n]);
    });

    it('a redirect leads to a server that wants to be paid too', async () => {
      expect(await costOf(`/go?to=${other}/paid`)).toEqual(['GET ', 7_000n]);
    });

    it('a free redirect costs nothing', async () => {
      expect(await costOf('/link?to=/paid')).toEqual(['GET ', 2_000n]);
      expect(await costOf('/link?to=/free')).toEqual(['GET ', undefined]);
    });
  },
);

it('a page pays more for an answer that it has reached by a free redirect', async () => {
  const url = await shop();
  const buyer = await market.payer('credit', url, { creditSat: 6n, fetch: asInPage });
  await buyer.fetch(`${url}/paid`);
  expect(await (await buyer.fetch(`${url}/link?to=/file`)).text()).toHaveLength(9_000);
  await buyer.close();
});

describe('in Node.js', () => {
  let url: string;
  let buyer: Payer;
  beforeAll(async () => {
    url = await shop();
    buyer = payer({ node: market.buyer.url, token: await market.token(), creditSat: 10n });
  });
  afterAll(() => buyer.close());

  it('a paid route that adds a slash to its address delivers', async () => {
    const docs = await market.listen(
      market.pay.http({ msat: 1_000n }, (request, response) => {
        if (request.url === '/docs') response.writeHead(301, { location: '/docs/' }).end();
        else response.end('the page');
      }),
    );
    const answer = await buyer.fetch(`${docs}/docs`);
    expect([await answer.text(), answer.url, answer.payment?.msat]).toEqual(['the page', `${docs}/docs/`, 2_000n]);
  });

  it('all addresses together cost no more than a request may', async () => {
    expect(await errorOf(buyer.fetch(`${url}/go`))).toMatchObject({
      code: 'too_dear',
      money: 'paid',
      paidMsat: 10_000n,
    });
  });

  it('the option `redirect` and the limit of 20 are those of the platform', async () => {
    const answer = await buyer.fetch(`${url}/go?to=/paid`, { redirect: 'manual' });
    expect([answer.status, answer.headers.get('location'), answer.payment?.msat]).toEqual([302, '/paid', 5_000n]);
    await expect(buyer.fetch(`${url}/link?to=/free`, { redirect: 'error' })).rejects.toThrow(TypeError);
    await expect(buyer.fetch(`${url}/link`)).rejects.toThrow('more than 20 times');
    await expect(buyer.fetch(`${url}/link?to=file:///etc/hosts`)).rejects.toThrow(TypeError);
  });

  it('the caller’s own Authorization goes to no other origin', async () => {
    arrived.length = 0;
    for (const to of ['/free', `${await shop()}/free`]) {
      await buyer.fetch(`${url}/link?to=${to}`, { headers: { authorization: 'Bearer mine' } });
    }
    expect(arrived.map(({ authorization }) => authorization)).toEqual(['Bearer mine', undefined]);
  });
});
