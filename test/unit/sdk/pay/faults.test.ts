/** Servers that lie or fail, and a node that does not answer in time. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { encodeJson, formatPaymentChallenge } from '../../../../protocols/http402/payment-scheme.ts';
import { ApiError, ConnectionError } from '../../../../src/api/api-error.ts';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import { sell } from '../../../harness/pay/fake-wallet.ts';
import { errorOf, market } from '../../../harness/pay/market.ts';

const QUOTE = 'https://api.example/quote';
const lost = (): never => {
  throw new ConnectionError('unreachable', 'http://127.0.0.1:9737', 'the connection ended before the node answered');
};

describe('the payer does not pay twice after a lost answer', () => {
  it('of the node, after the payment', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n });
    wallet.disturb = (settle) => (settle(), lost());
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 1_000n });
    expect([wallet.paidMsat, wallet.calls.slice(0, 3)]).toEqual([1_000n, ['purchases', 'pay', 'payment']]);
  });

  it('of the node, before the payment', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n });
    wallet.disturb = () => {
      wallet.disturb = undefined;
      return lost();
    };
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 1_000n });
    expect(wallet.calls.slice(0, 4)).toEqual(['purchases', 'pay', 'payment', 'pay']);
  });

  it('of the server, for a paid request', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    let isLost = false;
    server.disturb = (request, answer) => {
      const response = answer();
      if (isLost || !request.headers.has('authorization')) return response;
      isLost = true;
      throw new TypeError('fetch failed');
    };
    expect((await fetch(QUOTE)).payment).toMatchObject({ msat: 250n, leftMsat: 750n });
    expect([wallet.paidMsat, server.served]).toEqual([1_000n, 1]);
  });

  it('of a server that stays away', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = (request, answer) => {
      if (request.headers.has('authorization')) throw new TypeError('fetch failed');
      return answer();
    };
    const error = await errorOf(fetch(QUOTE));
    expect(error).toMatchObject({ code: 'answer_lost', money: 'paid', paidMsat: 1_000n });
    // The money is not lost: the next request takes the same credit.
    server.disturb = (_, answer) => answer();
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 0n });
    expect(wallet.paidMsat).toBe(1_000n);
  });
});

it('finds what it paid for after a crash between the payment and the request', async () => {
  const { wallet, server, fetch } = market({ priceMsat: 250n });
  server.disturb = (request, answer) => {
    if (request.headers.has('authorization')) throw new TypeError('the program ended');
    return answer();
  };
  await errorOf(fetch(QUOTE));
  server.disturb = (_, answer) => answer();
  const later = payer({ node: wallet, fetch: server.fetch });
  expect((await later.fetch(QUOTE)).payment).toMatchObject({ paidMsat: 0n, leftMsat: 750n });
  expect(wallet.paidMsat).toBe(1_000n);
});

describe('a payment whose end is unknown', () => {
  it('keeps all others back, and is credit once it has succeeded', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n }, { timeoutSeconds: 0.2 });
    wallet.disturb = (settle) => {
      settle();
      for (const bought of wallet.bought.values()) bought.status = 'inFlight';
      return { status: 'inFlight', feeMsat: 0n };
    };
    const error = await errorOf(fetch(QUOTE));
    expect(error).toMatchObject({ code: 'payment_unknown', money: 'unknown', paidMsat: 1_000n });
    expect(error.message).toMatch(/1 sat may have been paid\.$/);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'payment_unknown' });
    for (const bought of wallet.bought.values()) bought.status = 'succeeded';
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 0n });
    expect([wallet.bought.size, wallet.calls.filter((name) => name === 'pay')]).toEqual([1, ['pay']]);
  });

  it('stays unknown if the node then refuses to show it', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n });
    wallet.disturb = (settle) => {
      settle();
      return { status: 'inFlight', feeMsat: 0n };
    };
    wallet.payment = () => Promise.reject(new ApiError('unauthorized', 'token_expired', 'the token has expired'));
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'payment_unknown', money: 'unknown' });
  });

  it('keeps others back also after a restart', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n }, { timeoutSeconds: 0.1 });
    wallet.disturb = (settle) => {
      settle();
      for (const bought of wallet.bought.values()) bought.status = 'inFlight';
      return { status: 'inFlight', feeMsat: 0n };
    };
    await errorOf(fetch(QUOTE));
    const later = payer({ node: wallet, fetch: server.fetch, timeoutSeconds: 0.1 });
    expect(await errorOf(later.fetch(QUOTE))).toMatchObject({ code: 'payment_unknown' });
    for (const bought of wallet.bought.values()) bought.status = 'succeeded';
    expect((await later.fetch(QUOTE)).payment).toMatchObject({ paidMsat: 0n });
    expect(wallet.paidMsat).toBe(1_000n);
  });

  it('makes room for another one once it has failed', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n }, { timeoutSeconds: 0.1 });
    wallet.disturb = (settle) => {
      settle();
      for (const bought of wallet.bought.values()) bought.status = 'inFlight';
      return { status: 'inFlight', feeMsat: 0n };
    };
    await errorOf(fetch(QUOTE));
    for (const bought of wallet.bought.values()) bought.status = 'failed';
    wallet.disturb = undefined;
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 1_000n });
  });

  it('goes on when the request is aborted', async () => {
    const { wallet, fetch } = market({ priceMsat: 250n });
    const controller = new AbortController();
    wallet.disturb = async (settle) => {
      controller.abort();
      return settle();
    };
    await expect(fetch(QUOTE, { signal: controller.signal })).rejects.toThrow('aborted');
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 0n });
    expect(wallet.paidMsat).toBe(1_000n);
  });
});

describe('a server that', () => {
  it('asks again after it was paid gets no more', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = (request) => server.challenge(request);
    const error = await errorOf(fetch(QUOTE));
    expect(error).toMatchObject({ code: 'paid_but_refused', money: 'paid', paidMsat: 1_000n });
    expect(error.response?.status).toBe(402);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'paid_but_refused', money: 'nothing' });
    expect(wallet.paidMsat).toBe(1_000n);
  });

  it('asks for more when it is asked for an invoice of another size is not paid', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n }, { creditMsat: 5_000n });
    server.disturb = (request, answer) =>
      request.headers.has('prefer') ? server.challengeFor(sell(6_000_000n), 5_000n) : answer();
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'too_dear' });
    expect(wallet.paidMsat).toBe(0n);
  });

  it('takes more than it said is paid no more', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.forge = (receipt) => ({ ...receipt, spentMsat: '251' });
    const error = await errorOf(fetch(QUOTE));
    expect(error).toMatchObject({ code: 'overcharged', money: 'paid' });
    expect(await error.response?.json()).toEqual({ price: 42 });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'overcharged', money: 'nothing' });
    expect(wallet.paidMsat).toBe(1_000n);
  });

  it('charges for errors is paid once more, and no further', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 2_000n });
    server.disturb = (_, answer) => {
      const response = answer();
      return response.ok ? new Response('failed', { status: 500, headers: response.headers }) : response;
    };
    expect([(await fetch(QUOTE)).status, (await fetch(QUOTE)).status]).toEqual([500, 500]);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'overcharged', money: 'nothing' });
    expect(wallet.paidMsat).toBe(4_000n);
  });

  it('says that less is left than is makes nobody pay early', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.forge = (receipt) => ({ ...receipt, leftMsat: '0' });
    for (let count = 0; count < 4; count++) await fetch(QUOTE);
    expect(wallet.paidMsat).toBe(1_000n);
  });

  it('forgets credit whenever it has served a little of it is paid no more', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n }, { creditMsat: 10_000n });
    for (let count = 0; count < 20; count++) {
      if (count % 3 === 0) server.credits.clear();
      await fetch(QUOTE).catch(() => undefined);
    }
    expect(wallet.paidMsat).toBe(20_000n);
  });

  it('forgets credit again and again is paid no more', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n }, { creditMsat: 10_000n });
    let last: unknown;
    for (let count = 0; count < 10 && last === undefined; count++) {
      server.credits.clear();
      last = await fetch(QUOTE).then(
        () => undefined,
        (error: unknown) => error,
      );
    }
    expect(last).toMatchObject({ code: 'overcharged' });
    expect(wallet.paidMsat).toBe(20_000n);
  });

  it.each([
    ['for another network', sell(1_000n, { currency: 'bc' })],
    ['that has expired', sell(1_000n, { ageSeconds: 3_601 })],
    ['without an amount', sell(undefined)],
    ['that is none', { invoice: 'lnbcrt1qqq', paymentHash: '00'.repeat(32) }],
  ])('gives an invoice %s is not paid', async (_, invoice) => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = () => server.challengeFor(invoice, 1_000n);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'challenge_unusable', money: 'nothing' });
    expect(wallet.paidMsat).toBe(0n);
  });

  it('states a low price and gives a dear invoice is not paid', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = () => server.challengeFor(sell(11_000n), 1_000n);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'too_dear', money: 'nothing' });
    expect(wallet.paidMsat).toBe(0n);
  });

  it.each([
    ['charge', { amount: '1', methodDetails: { paymentHash: '00'.repeat(32) } }, /payment hash/],
    ['charge', { amount: '2', methodDetails: {} }, /names 2 sat, and its invoice is for 1 sat/],
    ['session', { amount: '1', paymentHash: '00'.repeat(32) }, /payment hash/],
    ['session', { amount: '1', depositAmount: '2' }, /names 2 sat/],
  ])('describes another invoice than it gives is not paid: %s %o', async (intent, stated, message) => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    const { invoice, paymentHash } = sell(1_000n);
    const methodDetails = { ...('methodDetails' in stated && stated.methodDetails), invoice };
    const request = encodeJson({ currency: 'sat', depositInvoice: invoice, paymentHash, ...stated, methodDetails });
    const { headers } = server.challengeFor({ invoice, paymentHash }, 1_000n, undefined, false);
    headers.append(
      'www-authenticate',
      formatPaymentChallenge({ id: 'x', realm: 'shop', method: 'lightning', intent, request }),
    );
    server.disturb = () => new Response('', { status: 402, headers });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({
      code: 'challenge_unusable',
      message: expect.stringMatching(message),
    });
    expect(wallet.paidMsat).toBe(0n);
  });

  it('allows no credential to a page is not paid', async () => {
    const { wallet, server, fetch } = market({ priceMsat: 250n });
    server.disturb = (request, answer) => {
      if (request.headers.has('authorization')) throw new TypeError('Failed to fetch');
      return Object.defineProperty(answer(), 'type', { value: 'cors' });
    };
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ money: 'nothing', hint: expect.stringContaining('OPTIONS') });
    expect(wallet.paidMsat).toBe(0n);
  });

  it('sends a huge header is refused', async () => {
    const { server, fetch } = market({ priceMsat: 250n });
    const header = `L402 macaroon="${'A'.repeat(20_000)}", invoice="lnbcrt1"`;
    server.disturb = () => new Response('', { status: 402, headers: { 'www-authenticate': header } });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'challenge_unusable', money: 'nothing' });
  });
});

describe('a 402 with several invoices', () => {
  /** The server puts a challenge with each of these invoices before its own. */
  function offering(...invoices: string[]) {
    const found = market({ priceMsat: 1_000n, keepsCredit: false });
    found.server.disturb = async (_, answer) => {
      const response = await answer();
      if (response.status !== 402) return response;
      const others = invoices.map((invoice) => `L402 macaroon="AAAA", invoice="${invoice}"`);
      const header = [...others, response.headers.get('www-authenticate')].join(', ');
      return new Response('', { status: 402, headers: { 'www-authenticate': header } });
    };
    return found;
  }

  it('is paid once, by the first invoice that works', async () => {
    const { wallet, fetch } = offering(
      sell(1_000n, { ageSeconds: 3_601 }).invoice,
      sell(1_000n, { currency: 'bc' }).invoice,
    );
    expect([(await fetch(QUOTE)).status, wallet.paidMsat]).toEqual([200, 1_000n]);
  });

  it('is not paid another amount than that of its first invoice', async () => {
    const { wallet, fetch } = offering(sell(500n, { currency: 'bc' }).invoice);
    expect([(await errorOf(fetch(QUOTE))).code, wallet.paidMsat]).toEqual(['challenge_unusable', 0n]);
  });

  it('names the cause of each failure', async () => {
    const { wallet, fetch } = offering(sell(1_000n, { currency: 'bc' }).invoice);
    wallet.disturb = () => ({ status: 'failed', feeMsat: 0n, failure: { code: 'no_route', message: 'no route' } });
    expect((await errorOf(fetch(QUOTE))).message).toMatch(/\(1\).*expected lnbcrt.*\(2\).*no route/);
  });

  it('gets no second payment while the first may still succeed', async () => {
    const { wallet, server } = offering(sell(1_000n).invoice);
    wallet.payment = wallet.disturb = async () => ({ status: 'inFlight', feeMsat: 0n }) as const;
    const error = await errorOf(payer({ node: wallet, fetch: server.fetch, timeoutSeconds: 1 }).fetch(QUOTE));
    expect([error.code, wallet.calls.filter((call) => call === 'pay')]).toEqual(['payment_unknown', ['pay']]);
  });
});

it('an L402 server that counts nothing is paid once for many requests, also at the same time', async () => {
  const { wallet, server, fetch } = market({ priceMsat: 1_000n, keepsCredit: false });
  await Promise.all(Array.from({ length: 10 }, () => fetch(QUOTE)));
  await fetch('https://api.example/other');
  expect(wallet.paidMsat).toBe(1_000n);
  expect(server.requests.some(({ headers }) => headers.has('idempotency-key') || headers.has('prefer'))).toBe(false);
  const later = payer({ node: wallet, fetch: server.fetch });
  await later.fetch(QUOTE);
});

it('L402 servers that redirect to each other get no more than a request may cost', async () => {
  const { wallet, server, fetch } = market({ priceMsat: 4_000n, keepsCredit: false });
  server.disturb = ({ headers, url }, answer) =>
    headers.has('authorization') ? Response.redirect(url.replace('//', '//next.'), 302) : answer();
  const error = await fetch(QUOTE).catch((thrown: unknown) => thrown);
  expect(wallet.paidMsat).toBe(8_000n);
  expect(error).toMatchObject({ code: 'too_dear', money: 'paid', paidMsat: 8_000n });
});
