import { describe, expect, it } from 'vitest';
import { ApiError } from '../../../../src/api/api-error.ts';
import { payer, type Budget, type PayerOptions } from '../../../../src/sdk/pay/payer.ts';
import { errorOf, market } from '../../../harness/pay/market.ts';

const QUOTE = 'https://api.example/quote';

describe('a request that costs money', () => {
  it('is paid, and says what it cost', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    const response = await fetch(QUOTE);
    expect(await response.json()).toEqual({ price: 42 });
    expect(response.payment).toMatchObject({ msat: 250n, leftMsat: 750n, paidMsat: 1_000n });
    expect(wallet.paidMsat).toBe(1_000n);
    expect(server.served).toBe(1);
  });

  it('uses the credit that an earlier request left', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 300n });
    for (let count = 0; count < 3; count++) await fetch(QUOTE);
    expect([wallet.paidMsat, server.served, server.requests.length]).toEqual([1_000n, 3, 4]);
    // The rest of 100 msat is not lost: the payment tops it up.
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 1_000n, leftMsat: 800n });
  });

  it('shares one payment with others at the same time', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n }, { creditMsat: 10_000n });
    await Promise.all(Array.from({ length: 40 }, () => fetch(QUOTE)));
    expect([wallet.paidMsat, server.served]).toEqual([10_000n, 40]);
  });

  it('waits for the payment of another one if the server tells no more prices', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n }, { creditMsat: 25_000n });
    let asked = 0;
    server.disturb = (request, answer) =>
      request.headers.has('authorization') || asked++ < 5 ? answer() : new Response('', { status: 429 });
    const responses = await Promise.all(Array.from({ length: 100 }, () => fetch(QUOTE)));
    expect(responses.every(({ ok }) => ok)).toBe(true);
    expect([wallet.paidMsat, server.served]).toEqual([25_000n, 100]);
  });

  it('is sent again with its body', async () => {
    const { server, fetch } = market({ priceMsat: 250n });
    const bodies: string[] = [];
    server.disturb = async (request, answer) => {
      bodies.push(await request.clone().text());
      return answer();
    };
    const stream = new Blob(['a', 'b']).stream();
    await fetch(new Request(QUOTE, { method: 'POST', body: stream, duplex: 'half' }));
    expect(bodies).toEqual(['ab', 'ab']);
  });

  it('finds the credit that an earlier program left', async () => {
    const { wallet, server, fetch, close } = market({ priceMsat: 250n });
    await fetch(QUOTE);
    await close();
    const later = payer({ node: wallet, fetch: server.fetch });
    expect((await later.fetch(QUOTE)).payment).toMatchObject({ msat: 250n, leftMsat: 500n, paidMsat: 0n });
    expect(wallet.paidMsat).toBe(1_000n);
  });
});

describe('nothing is paid', () => {
  it('for an answer that is free', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = () => new Response('free');
    const response = await fetch(QUOTE);
    expect([await response.text(), response.payment, wallet.calls]).toEqual(['free', undefined, []]);
  });

  it('for a 402 that asks for something else', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = () => new Response('', { status: 402, headers: { 'www-authenticate': 'Payment method="card"' } });
    expect([(await fetch(QUOTE)).status, wallet.calls]).toEqual([402, []]);
  });

  it('if the request is too dear', async () => {
    const { wallet, fetch } = market({ priceMsat: 12_000n });
    const error = await errorOf(fetch(QUOTE));
    expect(error).toMatchObject({ code: 'too_dear', money: 'nothing' });
    expect(error.message).toBe('api.example asks for 12 sat, but the limit per request is 10 sat. Nothing was paid.');
    expect(wallet.calls).toEqual([]);
  });

  it('if another route is too dear of a host that keeps much credit', async () => {
    const seller = { priceMsat: 250n };
    const { server, fetch } = market(seller, { creditMsat: 50_000n });
    await fetch(QUOTE);
    seller.priceMsat = 12_000n;
    expect(await errorOf(fetch('https://api.example/dear'))).toMatchObject({ code: 'too_dear', money: 'nothing' });
    seller.priceMsat = 300n;
    expect((await fetch('https://api.example/cheap')).payment).toMatchObject({ msat: 300n, paidMsat: 0n });
    expect([server.served, ...server.credits.values()]).toEqual([2, 49_450n]);
  });

  it.each([
    ['host_not_allowed', QUOTE, { budget: { hosts: ['other.example', '*.api.example'] } }],
    ['not_https', 'http://api.example/quote', {}],
    ['budget_exceeded', QUOTE, { budget: { perDayMsat: 999n } }],
    ['budget_exceeded', QUOTE, { budget: { perHostDayMsat: 999n } }],
  ])('but an error says why: %s', async (code, url, options) => {
    const { wallet, fetch } = market({ priceMsat: 250n }, options);
    expect(await errorOf(fetch(url))).toMatchObject({ code, money: 'nothing' });
    expect(wallet.paidMsat).toBe(0n);
  });

  it('for a request with an Authorization header of its own', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n });
    const headers = { authorization: 'Bearer mine' };
    expect(await errorOf(fetch(QUOTE, { headers }))).toMatchObject({ code: 'authorization_taken', money: 'nothing' });
    expect(wallet.paidMsat).toBe(0n);
  });

  it('for a body that cannot be sent again', async () => {
    const { server, fetch } = market({ priceMsat: 250n }, { maxBodyBytes: 3 });
    const error = await errorOf(fetch(QUOTE, { method: 'POST', body: new Blob(['four']).stream(), duplex: 'half' }));
    expect(error).toMatchObject({ code: 'body_too_long', money: 'nothing' });
    expect(server.requests).toEqual([]);
    expect((await fetch(QUOTE, { method: 'POST', body: 'four' })).status).toBe(200);
  });
});

describe('an option', () => {
  it.each([
    [{ token: 'abc' }, 'token: expected 64 hex digits from `runnel token create --can pay --budget-sat <sat>`; got 3'],
    [{ node: 'localhost' }, "node: expected the address of the node's API, such as http://127.0.0.1:9737; got local"],
    [{ budget: { perDaySat: 5 as unknown as bigint } }, 'perDaySat: expected a bigint such as 5n; got 5'],
    [{ budget: { perDay: 5n } as Budget }, 'budget: expected limits such as perDaySat; got perDay'],
    [{ budget: 5n as Budget }, 'budget: expected limits'],
    [{ budget: { hosts: 'api.example' as unknown as string[] } }, "hosts: expected a list such as ['api.example']"],
    [{ token: undefined }, 'got nothing'],
    [{ purse: 'runnel-purse-1.x' }, 'purse: expected the text from `runnel stream purse`'],
    [{ streamSat: 20_000 as unknown as bigint }, 'streamSat: expected a bigint such as 20000n'],
    [{ budget: { perDaySat: 5n, perDayMsat: 5n } }, 'perDay: expected either perDayMsat or perDaySat; got both'],
    [{ budget: { hosts: ['https://api.example/'] } }, 'hosts: expected hosts such as api.example or *.example'],
  ])('that is wrong is named: %o', (options, message) => {
    expect(() => payer({ node: 'http://127.0.0.1:9737', token: 'ab'.repeat(32), ...options })).toThrow(message);
  });

  it.each([undefined, null, 5])('is missing if %s stands for all of them', (options) => {
    expect(() => payer(options as unknown as PayerOptions)).toThrow(
      "options: expected an object such as { node: 'http",
    );
  });

  it('is named by an error of the budget, and not the flag of a verb', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n });
    wallet.disturb = () => {
      const hint = 'a lower --max-fee needs less';
      throw new ApiError('forbidden', 'budget_exceeded', 'the token has too little left', { hint });
    };
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ hint: 'a lower `budget.maxFeeSat` needs less' });
  });

  it('names hosts with a wildcard, a port, or in Unicode', async () => {
    const hosts = ['*.example', 'bücher.test', 'localhost:8080'];
    const { fetch } = market({ priceMsat: 250n }, { budget: { hosts } });
    for (const url of [QUOTE, 'https://a.b.example/', 'https://bücher.test/', 'http://localhost:8080/']) {
      expect((await fetch(url)).status).toBe(200);
    }
    for (const url of ['https://example/', 'https://badexample/', 'https://x.bücher.test/', 'http://localhost/']) {
      expect(await errorOf(fetch(url))).toMatchObject({ code: 'host_not_allowed' });
    }
  });
});
