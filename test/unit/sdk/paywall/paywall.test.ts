// @module-tag long
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { hmacSha256 } from '../../../../protocols/crypto/hash.ts';
import { fromBase64, toBase64 } from '../../../../protocols/http402/base64.ts';
import { decodeMacaroon, encodeMacaroon } from '../../../../protocols/http402/macaroon.ts';
import type { PriceOf } from '../../../../src/sdk/paywall/paywall.ts';
import { exampleOutput } from '../../../harness/api/fake-node.ts';
import { sessionOf } from '../../../harness/paywall/session.ts';
import { challengesOf, invoiceOf, payFor, receiptOf, Shop } from '../../../harness/paywall/shop.ts';

const URL = 'http://localhost/quote';
const shop = new Shop();
let served: number;

beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => {
  served = 0;
  shop.open();
});
afterEach(() => shop.close());

type Headers = Readonly<Record<string, string>>;

/** Sells `42`, and returns how to ask for it. */
function sell(
  price: PriceOf<Request> = { msat: 250n },
): (authorization?: string, headers?: Headers) => Promise<Response> {
  const quote = shop.pay.fetch(price, () => {
    served++;
    return new Response('42');
  });
  return (authorization, headers) =>
    quote(new Request(URL, { headers: { ...headers, ...(authorization !== undefined && { authorization }) } }));
}

const titleOf = async (response: Response): Promise<unknown> => ((await response.json()) as { title: unknown }).title;

describe('a request without payment', () => {
  it('gets L402 first, and then the Payment scheme, for one invoice and credit', async () => {
    const refused = await sell()();
    expect(refused.status).toBe(402);
    expect(refused.headers.get('cache-control')).toBe('no-store');
    const challenges = challengesOf(refused);
    expect(challenges.map(({ scheme, parameters }) => [scheme, parameters.get('intent')])).toEqual([
      ['l402', undefined],
      // This one is for a stream channel.
      ['payment', 'session'],
      ['payment', 'charge'],
      ['payment', 'session'],
    ]);
    expect(await refused.json()).toMatchObject({ status: 402, priceMsat: '250', per: 'request', creditMsat: '1000' });
    expect(served).toBe(0);
  });

  it('gets the Payment scheme first if it asks for that', async () => {
    const refused = await sell()(undefined, { 'accept-payment': 'lightning/charge' });
    expect(challengesOf(refused).map(({ scheme, parameters }) => [scheme, parameters.get('intent')])).toEqual([
      ['payment', 'charge'],
      ['l402', undefined],
    ]);
  });

  it('chooses how much credit to buy, up to the shop’s limit', async () => {
    shop.open({ maxCreditMsat: 50_000n });
    const ask = sell({ msat: 250n, creditMsat: 3_000n });
    expect(shop.amountOf(invoiceOf(await ask()))).toBe(3_000n);
    expect(shop.amountOf(invoiceOf(await ask(undefined, { prefer: 'credit-msat=7500' })))).toBe(8_000n);
    expect(shop.amountOf(invoiceOf(await ask(undefined, { prefer: 'credit-msat=999999999' })))).toBe(50_000n);
    expect(shop.amountOf(invoiceOf(await ask(undefined, { prefer: 'credit-msat=1' })))).toBe(1_000n);
  });

  it('is served if the price is 0', async () => {
    const answer = await sell((request) => ({ msat: request.headers.has('x-friend') ? 0n : 250n }))(undefined, {
      'x-friend': 'yes',
    });
    expect(await answer.text()).toBe('42');
    expect(answer.headers.has('payment-receipt')).toBe(false);
  });

  it('is refused where others could read the credential', async () => {
    const quote = shop.pay.fetch({ msat: 250n }, () => new Response('42'));
    expect((await quote(new Request('http://shop.example/quote'))).status).toBe(403);
    shop.open({ behindProxy: true });
    const behind = shop.pay.fetch({ msat: 250n }, () => new Response('42'));
    expect((await behind(new Request('http://shop.example/quote'))).status).toBe(402);
  });

  it('is not for sale with a token that may make no invoices, and the developer hears at once', async () => {
    const pays = new Shop({ showtoken: async () => ({ all: false, token: exampleOutput('showtoken').token }) });
    await pays.startNode();
    pays.open();
    await expect
      .poll(() => pays.problems.map(({ message }) => message))
      .toEqual([expect.stringContaining('runnel token create --can invoice,refund')]);
    await pays.end();
  });

  it('gets no more invoices than the limit', async () => {
    shop.open({ challengesPerMinute: { inAll: 3 } });
    const ask = sell();
    const answers = await Promise.all([1, 2, 3, 4].map(() => ask()));
    expect(answers.map(({ status }) => status)).toEqual([402, 402, 402, 429]);
  });

  it('gets invoices without a limit if it pays them', async () => {
    shop.open({ challengesPerMinute: { inAll: 2 } });
    const ask = sell({ msat: 1_000n });
    for (let i = 0; i < 6; i++) expect((await ask(payFor(shop, await ask()))).status).toBe(200);
  });

  it('may come from a page of another site', async () => {
    const quote = shop.pay.fetch({ msat: 250n }, () => new Response('42'));
    const preflight = await quote(new Request(URL, { method: 'OPTIONS' }));
    expect(preflight.status).toBe(204);
    expect(preflight.headers.get('access-control-allow-headers')).toContain('Authorization');
    const refused = await sell()();
    expect(refused.headers.get('access-control-allow-origin')).toBe('*');
    expect(refused.headers.get('access-control-expose-headers')).toBe('WWW-Authenticate, Payment-Receipt');
  });
});

describe('a credit', () => {
  it('serves requests until it is used up, and says what is left', async () => {
    const ask = sell();
    const authorization = payFor(shop, await ask());
    const left: unknown[] = [];
    for (let i = 0; i < 4; i++) left.push(receiptOf(await ask(authorization)).leftMsat);
    expect(left).toEqual(['750', '500', '250', '0']);
    expect(await (await ask(authorization)).json()).toMatchObject({ title: 'Insufficient balance', leftMsat: '0' });
  });

  it('never serves for a millisatoshi less than the price, and keeps its rest for the next payment', async () => {
    const ask = sell({ msat: 501n });
    const first = payFor(shop, await ask());
    await ask(first);
    const refused = await ask(first);
    expect(await refused.clone().json()).toMatchObject({ leftMsat: '499', creditMsat: '1000' });
    expect(served).toBe(1);
    const second = payFor(shop, refused);
    expect(receiptOf(await ask(second)).leftMsat).toBe('998');
    expect(receiptOf(await ask(first)).leftMsat).toBe('497');
  });

  it('is spent to the last millisatoshi, and no further, by hundreds of requests at once', async () => {
    const ask = sell({ msat: 100n, creditMsat: 20_000n });
    const authorization = payFor(shop, await ask());
    const answers = await Promise.all(Array.from({ length: 300 }, () => ask(authorization)));
    expect(answers.filter(({ status }) => status === 200)).toHaveLength(200);
    expect(served).toBe(200);
  });

  it('is not charged if the handler fails', async () => {
    const ask = sell();
    const authorization = payFor(shop, await ask());
    const request = (): Request => new Request(URL, { headers: { authorization } });
    const throws = shop.pay.fetch({ msat: 1_000n }, () => {
      throw new Error('no quote');
    });
    await expect(throws(request())).rejects.toThrow('no quote');
    const missing = shop.pay.fetch({ msat: 1_000n }, () => new Response('none', { status: 404 }));
    expect((await missing(request())).headers.has('payment-receipt')).toBe(false);
    expect(receiptOf(await ask(authorization)).leftMsat).toBe('750');
  });

  it('survives restarts of the app and of the node', async () => {
    const authorization = payFor(shop, await sell()());
    await sell()(authorization);
    await shop.close();
    await shop.stopNode();
    shop.reopen();
    const answer = await sell()(authorization);
    expect(receiptOf(answer).leftMsat).toBe('500');
    expect((await sell()()).status).toBe(503);
    expect(new Set(shop.problems.map(({ code }) => code))).toEqual(new Set(['paywall_node']));
    await shop.startNode();
    expect((await sell()()).status).toBe(402);
  });

  it('can be used only by its payer', async () => {
    const ask = sell();
    const [mine, theirs] = [await ask(), await ask()];
    const myCredential = payFor(shop, mine);
    const theirPreimage = payFor(shop, theirs).split(':')[1];
    const mixed = await ask(`${myCredential.split(':')[0]}:${theirPreimage}`);
    expect(await titleOf(mixed)).toBe('Invalid preimage');
    shop.open();
    expect(await titleOf(await sell()(myCredential))).toBe('Invalid challenge');
    expect(await titleOf(await sell()('L402 nonsense'))).toBe('Malformed credential');
    expect(served).toBe(0);
  });
});

describe('a forged credential', () => {
  it('makes no more credit than was paid', async () => {
    const ask = sell();
    const [token = '', preimage] = payFor(shop, await ask())
      .slice('L402 '.length)
      .split(':');
    const macaroon = decodeMacaroon(fromBase64(token));
    const add = (condition: string): string => {
      const caveat = new TextEncoder().encode(condition);
      const longer = {
        ...macaroon,
        caveats: [...macaroon.caveats, caveat],
        signature: hmacSha256(macaroon.signature, caveat),
      };
      return `L402 ${toBase64(encodeMacaroon(longer))}:${preimage}`;
    };
    expect(await titleOf(await ask(add('expires=2030')))).toBe('Payment verification failed');
    expect(receiptOf(await ask(add('amount_msat=900000000'))).leftMsat).toBe('750');
  });
});

describe('a session of the Payment scheme', () => {
  it('is opened, used, topped up, and asked for its balance', async () => {
    const ask = sell({ msat: 250n, creditMsat: 2_000n });
    const session = sessionOf(shop, await ask());
    const { preimage, sessionId } = session;
    expect(receiptOf(await ask(session.credential({ action: 'open', preimage }))).leftMsat).toBe('1750');
    expect(receiptOf(await ask(session.act('bearer'))).leftMsat).toBe('1500');

    const more = sessionOf(shop, await ask());
    const topUp = more.credential({ action: 'topUp', sessionId, topUpPreimage: more.preimage });
    expect(receiptOf(await ask(topUp))).toMatchObject({ spentMsat: '0', leftMsat: '3500' });
    // A lost answer makes the payer repeat it.
    expect(receiptOf(await ask(topUp)).leftMsat).toBe('3500');
    expect(await (await ask(session.act('balance'))).json()).toEqual({ leftMsat: '3500' });
    expect(served).toBe(2);
    // What went to one credit cannot open another.
    const stolen = more.credential({ action: 'open', preimage: more.preimage });
    expect(await titleOf(await ask(stolen))).toBe('Invalid challenge');
  });

  it('is known by its first payment, whatever the latest challenge was for, if it named a return invoice', async () => {
    const ask = sell({ msat: 250n, creditMsat: 2_000n });
    const session = sessionOf(shop, await ask());
    const { preimage, sessionId } = session;
    const latest = sessionOf(shop, await ask());
    const bearer = latest.credential({ action: 'bearer', sessionId, preimage });
    await ask(session.credential({ action: 'open', preimage }));
    // Nodes that forwarded the payment know the preimage too.
    expect(await titleOf(await ask(bearer))).toBe('Invalid challenge');
    await ask(session.credential({ action: 'open', preimage, returnInvoice: 'lnbcrt1mine' }));
    expect(receiptOf(await ask(bearer)).leftMsat).toBe('1250');
    // Whoever pays into a credit of somebody else cannot spend it.
    const gift = sessionOf(shop, await ask());
    await ask(gift.credential({ action: 'topUp', sessionId, topUpPreimage: gift.preimage }));
    const stolen = latest.credential({ action: 'bearer', sessionId: gift.sessionId, preimage: gift.preimage });
    expect(await titleOf(await ask(stolen))).toBe('Invalid challenge');
  });
});

describe('what was sold', () => {
  it('is reported to the node, which counts it once', async () => {
    shop.open({ name: 'quotes' });
    const ask = sell();
    const authorization = payFor(shop, await ask());
    await Promise.all([ask(authorization), ask(authorization)]);
    shop.node.calls.length = 0;
    await shop.close();
    expect(shop.node.calls).toMatchObject([
      {
        name: 'reportsales',
        input: { shop: 'quotes', rows: [{ route: 'GET /quote', requests: 2, msat: 500n }] },
      },
    ]);
    shop.reopen();
    await shop.close();
    expect(shop.node.calls).toHaveLength(1);
  });
});
