/** What was paid for arrives, from the real paywall: behind checks of the app, behind a proxy, and if it is slow. */
// @module-tag long
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { formatPaymentCredential, formatReceipt, parseReceipt } from '../../../../protocols/http402/payment-scheme.ts';
import { offerOf } from '../../../../src/sdk/pay/offer.ts';
import { payer, type Payer, type PayerOptions } from '../../../../src/sdk/pay/payer.ts';
import { RealMarket, WAYS } from '../../../harness/pay/real-market.ts';

let market: RealMarket;
beforeAll(async () => void (market = await RealMarket.start()));
afterAll(() => market.stop());

/** The mesh makes one channel at a time. */
let made: Promise<unknown> = Promise.resolve();
function payerOf(...input: Parameters<RealMarket['payer']>): Promise<Payer> {
  const making = made.then(() => market.payer(...input));
  made = making;
  return making;
}

/** Takes the price out of receipts, which older paywalls do not put there. */
const asOlder: typeof fetch = async (address, init) => {
  const response = await fetch(address, init);
  const headers = new Headers(response.headers);
  const receipt = headers.get('payment-receipt');
  if (receipt === null) return response;
  const { unitType: _unit, rateMsat: _rate, ...rest } = parseReceipt(receipt);
  headers.set('payment-receipt', formatReceipt(rest));
  return new Response(response.body, { status: response.status, headers });
};

async function tick(response: ServerResponse, ticks: number, everyMs: number): Promise<void> {
  for (let count = 0; count < ticks; count++) {
    response.write(`${count}`);
    await sleep(everyMs);
  }
  response.end();
}

describe.concurrent.each(WAYS)('by %s', (way) => {
  it.for([
    ['that the credit covers', 1_200, fetch],
    ['slower than the credit lasts', 3_500, fetch],
    ['from an older paywall', 1_200, asOlder],
  ] as const)('an answer by the second arrives whole after a first byte %s', async ([, firstMs, send], { expect }) => {
    let runs = 0;
    const quote = market.pay.http({ msat: 250n }, (_, response) => response.end('42'));
    const live = market.pay.http({ msatPerSecond: 1_000n }, async (_, response) => {
      runs++;
      await sleep(firstMs);
      await tick(response, 8, 400);
    });
    const url = await market.listen((request, response) =>
      (request.url === '/quote' ? quote : live)(request, response),
    );
    const buyer = await payerOf(way, url, { creditSat: 3n, budget: { perRequestSat: 100n }, fetch: send });
    await (await buyer.fetch(`${url}/quote`)).text();
    const answer = await buyer.fetch(`${url}/live`);
    expect([await answer.text(), runs]).toEqual(['01234567', 1]);
    // The route is paid for again, so the two sides agree on what was spent.
    expect((await buyer.fetch(`${url}/quote`)).payment?.msat).toBe(250n);
    await buyer.close();
  });

  it('answers by the second arrive whose waits for the first byte overlap', async ({ expect }) => {
    const url = await market.listen(
      market.pay.http({ msatPerSecond: 1_000n }, async (request, response) => {
        if (request.url === '/?slow') await sleep(3_200);
        await tick(response, 2, 300);
      }),
    );
    const buyer = await payerOf(way, url, { creditSat: 5n, budget: { perRequestSat: 100n } });
    // This one leaves something signed ahead, which the slow ones then take.
    await (await buyer.fetch(url)).text();
    const later = async (waitMs: number): Promise<string> =>
      (await sleep(waitMs).then(() => buyer.fetch(`${url}/?slow`))).text();
    expect(await Promise.all([0, 2_200, 2_400, 4_500].map(later))).toEqual(['01', '01', '01', '01']);
    await buyer.close();
  });

  it('an answer by the byte arrives whole if bytes overtake the receipt of their payment', async ({ expect }) => {
    const url = await market.listen(market.pay.http({ msatPerByte: 1n }, (_, to) => to.end('x'.repeat(9_000))));
    const lateReceipts: typeof fetch = async (address, init) => {
      const response = await fetch(address, init);
      // Only the requests that pay ahead refuse redirects.
      if (init?.redirect === 'error') await sleep(200);
      return response;
    };
    const buyer = await payerOf(way, url, { creditSat: 3n, fetch: lateReceipts });
    const answer = await buyer.fetch(url);
    expect([(await answer.text()).length, answer.payment?.msat]).toEqual([9_000, 9_000n]);
    await buyer.close();
  });

  it.for(['POST', 'PUT'])(
    'a route that checks %s, a key and the body first is paid ahead',
    async (method, { expect }) => {
      const bodies = new Map<IncomingMessage, string>();
      const served: unknown[] = [];
      const paid = market.pay.http(
        (request) => ({ msatPerByte: BigInt(JSON.parse(bodies.get(request) ?? '').rate) }),
        (request, response) => {
          served.push(bodies.get(request));
          response.end('x'.repeat(10_000));
        },
      );
      const url = await market.listen(async (request, response) => {
        bodies.set(request, await text(request));
        if (request.headers['x-api-key'] !== 'secret') response.writeHead(401).end();
        else if (request.method !== method || bodies.get(request) === '') response.writeHead(400).end();
        else await paid(request, response);
      });
      const init = { method, headers: { 'x-api-key': 'secret' }, body: '{"rate":2}' };
      const buyer = await payerOf(way, url, { creditSat: 6n, budget: { perRequestSat: 100n } }, init);
      const answer = await buyer.fetch(url, init);
      expect([(await answer.text()).length, answer.payment?.msat, served]).toEqual([10_000, 20_000n, [init.body]]);
      if (way === 'credit') expect((await buyer.refund(url)).refundedMsat).toBeGreaterThan(0n);
      await buyer.close();
    },
  );

  it('paying more does not run a handler again whose price has become 0', async ({ expect }) => {
    let [runs, copies] = [0, 0];
    const url = await market.listen(
      market.pay.http(
        () => (runs === 0 ? { msatPerByte: 2n } : (copies++, { msat: 0n })),
        (_, response) => response.end(String(++runs).repeat(10_000)),
      ),
    );
    const init = { method: 'POST', body: 'an order' };
    const buyer = await payerOf(way, url, { creditSat: 6n, budget: { perRequestSat: 100n } }, init);
    const leaving = new AbortController();
    const read = (await buyer.fetch(url, { ...init, signal: leaving.signal })).text().catch(String);
    await expect.poll(() => copies).toBeGreaterThan(1);
    leaving.abort();
    await read;
    expect(runs).toBe(1);
    await buyer.close();
  });

  it('an answer that its handler has compressed costs the bytes that were sent', async ({ expect }) => {
    const body = gzipSync('x'.repeat(1_000_000));
    const url = await market.listen(
      market.pay.http({ msatPerByte: 2n }, (_, response) => {
        response.writeHead(200, { 'content-encoding': 'gzip', 'content-length': body.length }).end(body);
      }),
    );
    const buyer = await payerOf(way, url);
    const answer = await buyer.fetch(url);
    expect([(await answer.text()).length, answer.payment?.msat]).toEqual([1_000_000, 2n * BigInt(body.length)]);
    await buyer.close();
  });

  it('an answer that a proxy has lost is asked for again, and paid once', async ({ expect }) => {
    let runs = 0;
    let failures: Response[] = [];
    const listener: RequestListener = market.pay.http({ msat: 1_000n }, (_, response) => response.end(`run ${++runs}`));
    const url = await market.listen(listener);
    const proxy: PayerOptions['fetch'] = async (address, init) => {
      const response = await fetch(address, init);
      return response.ok ? (failures.shift() ?? response) : response;
    };
    const buyer = await payerOf(way, url, { creditSat: 10n, fetch: proxy });
    const failure = (status: number, after?: string): Response =>
      new Response('', { status, headers: after === undefined ? {} : { 'retry-after': after } });
    for (const next of [[failure(502), failure(504)], [failure(503, '1')], [failure(502), failure(429, '0')]]) {
      failures = next;
      const expected = `run ${runs + 1}`;
      const answer = await buyer.fetch(url, { method: 'POST', body: 'an order' });
      expect([await answer.text(), answer.payment?.msat]).toEqual([expected, 1_000n]);
    }
    // The caller decides on a long wait, and its own key makes the next request the same one.
    failures = [failure(503, '3600')];
    const keyed = { method: 'POST', headers: { 'idempotency-key': 'order-4' } };
    expect((await buyer.fetch(url, keyed)).status).toBe(503);
    expect([await (await buyer.fetch(url, keyed)).text(), runs]).toEqual(['run 4', 4]);
    await buyer.close();
  });
});

it('the receipt says the price of a stream, so that no request is sent to learn it', async () => {
  const unpaid: unknown[] = [];
  const quote = market.pay.http({ msat: 250n }, (_, response) => response.end('42'));
  const live = market.pay.http({ msatPerSecond: 100n }, (_, response) => tick(response, 2, 10));
  const url = await market.listen((request, response) => {
    if (request.headers.authorization === undefined) unpaid.push(request.url);
    void (request.url === '/quote' ? quote : live)(request, response);
  });
  const buyer = payer({ node: market.buyer.url, token: await market.token(), creditSat: 5n });
  await buyer.fetch(`${url}/quote`);
  const answer = await buyer.fetch(`${url}/live`);
  expect([await answer.text(), answer.payment?.msatPerSecond, unpaid]).toEqual(['01', 100n, ['/quote']]);
  await buyer.close();
});

it('a node on the route of a payment can neither spend nor close its credit with the preimage', async () => {
  const url = await market.listen(market.pay.http({ msat: 250n }, (_, response) => response.end('42')));
  const buyer = await payerOf('credit', url, { creditSat: 5n });
  const { paymentHash: sessionId = '' } = (await buyer.fetch(url)).payment ?? {};
  const { preimage } = await market.buyer.payment({ paymentHash: sessionId });
  const challenge = offerOf(await fetch(url))!.keys.session!;
  for (const action of ['bearer', 'close']) {
    const payload = { action, sessionId, preimage, returnInvoice: 'lnbcrt1thief' };
    const answer = await fetch(url, { headers: { authorization: formatPaymentCredential({ challenge, payload }) } });
    expect(await answer.json()).toMatchObject({ title: 'Invalid challenge' });
  }
  expect((await buyer.fetch(url)).payment?.leftMsat).toBe(4_500n);
  await buyer.close();
});

it('a payment after a stream that was topped up is shown to the server', async () => {
  const quote = market.pay.http({ msat: 250n }, (_, response) => response.end('42'));
  const file = market.pay.http({ msatPerByte: 1n, creditMsat: 2_000n }, (_, response) =>
    response.end('x'.repeat(4_000)),
  );
  const dear = market.pay.http({ msat: 9_000n }, (_, response) => response.end('dear'));
  const url = await market.listen((request, response) =>
    (request.url === '/file' ? file : request.url === '/dear' ? dear : quote)(request, response),
  );
  const buyer = await payerOf('credit', url);
  const lengths = [];
  for (const path of ['/quote', '/file', '/dear']) lengths.push((await (await buyer.fetch(url + path)).text()).length);
  expect(lengths).toEqual([2, 4_000, 4]);
  await buyer.close();
});

it('a late refund does not place an order again at a route that has become free', async () => {
  const orders: string[] = [];
  const order = async (request: IncomingMessage, response: ServerResponse) =>
    response.end(String(orders.push(await text(request))));
  let listener: RequestListener = market.pay.http({ msat: 1_000n }, order);
  const url = await market.listen((request, response) =>
    request.method === 'POST' ? listener(request, response) : response.writeHead(405).end(),
  );
  const buyer = await payerOf('credit', url, { creditSat: 5n });
  await buyer.fetch(url, { method: 'POST', body: 'an order' });
  listener = order;
  const { now } = Date;
  const later = vi.spyOn(Date, 'now').mockImplementation(() => now() + 61_000);
  await expect(buyer.refund(url).finally(() => later.mockRestore())).rejects.toMatchObject({ code: 'refund_failed' });
  expect(orders.filter((body) => body !== '')).toEqual(['an order']);
  await buyer.close();
});
