// @module-tag long
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { hexOf } from '../../../../../protocols/hex.ts';
import { readStreamRequest } from '../../../../../protocols/http402/stream-method.ts';
import { ApiError } from '../../../../../src/api/errors.ts';
import { challengesOf, invoiceOf, receiptOf, sell, Shop } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf, streamChallengeOf, StreamPayer } from '../../../../harness/paywall/stream-payer.ts';

const PRICE = 1_000n;
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(() => shop.close());

describe('the offer of a stream channel', () => {
  it('comes between L402 and the other challenges, each with a key of its own', async () => {
    const ask = sell(shop, { msat: PRICE });
    const answers = [await ask(), await ask()];
    expect(challengesOf(answers[0]!).map(({ scheme, parameters }) => [scheme, parameters.get('method')])).toEqual([
      ['l402', undefined],
      ['payment', 'runnel'],
      ['payment', 'lightning'],
      ['payment', 'lightning'],
    ]);
    const [one, other] = answers.map((answer) => readStreamRequest(streamChallengeOf(answer)!.request));
    expect(one).toMatchObject({ amountMsat: '1000', unitType: 'request', network: 'regtest', leastBlocks: 432 });
    expect(one?.payeeKey).not.toBe(other?.payeeKey);
  });

  it('is made without asking the node each time, and not if the shop wants none', async () => {
    const ask = sell(shop, { msat: PRICE });
    await ask();
    shop.node.calls.length = 0;
    await ask();
    expect(shop.node.calls.map(({ name }) => name)).toEqual(['invoice']);
    shop.open({ streams: false });
    expect(streamChallengeOf(await sell(shop, { msat: PRICE })())).toBeUndefined();
  });

  it('is not made by an older node, and the developer hears nothing of it', async () => {
    const older = new Shop({
      streamterms: () => Promise.reject(new ApiError('notFound', 'route_unknown', 'no such route')),
    });
    await older.startNode();
    older.open();
    expect(streamChallengeOf(await sell(older, { msat: PRICE })())).toBeUndefined();
    expect(older.problems).toEqual([]);
    await older.end();
  });
});

describe('a stream channel', () => {
  it('pays for a request with each signature, and the receipt says what is left', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    expect(receiptOf(await ask(payer.pay(2_500n)))).toMatchObject({
      method: 'runnel',
      reference: payer.channel,
      spentMsat: '1000',
      leftMsat: '500',
      authorizedMsat: '2500',
    });
  });

  it('never serves for a millisatoshi less than the price, and shows the payer its own signature', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    const refused = await ask(payer.pay(1_999n));
    expect(await problemOf(refused)).toMatchObject({
      name: 'payment-insufficient',
      channel: payer.channel,
      totalMsat: '1999',
      signature: hexOf(payer.sign(1_999n).signature),
      spentMsat: '1000',
    });
  });

  it('takes a lower total while authorized credit is left', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    const totals = [4_000n, 2_000n, 3_000n, 3_000n];
    const answers = await Promise.all(totals.map((totalMsat) => ask(payer.pay(totalMsat))));
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 402]);
  });

  it('pays small prices with one signature a satoshi', async () => {
    const ask = sell(shop, { msat: 10n });
    const payer = await openStream(ask, 10n);
    const { signature } = payer.sign(1_000n);
    for (let totalMsat = 20n; totalMsat <= 1_000n; totalMsat += 10n) {
      expect((await ask(payer.present({ totalMsat, signature }))).status).toBe(200);
    }
    expect((await ask(payer.present({ totalMsat: 1_010n, signature }))).status).toBe(402);
  });

  it('is not charged again for a request with the same key', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    const voucher = payer.pay(2_000n);
    for (let i = 0; i < 3; i++) {
      const answer = await ask(voucher, { 'idempotency-key': 'a' });
      expect([answer.status, receiptOf(answer).spentMsat, receiptOf(answer).leftMsat]).toEqual([200, '1000', '0']);
    }
  });

  it('pays what the handler charges, up to the maximum', async () => {
    const ask = sell(shop, { maxMsat: 5_000n }, (_request, meter) => {
      meter.charge(1_200n);
      return new Response('42');
    });
    const payer = new StreamPayer(await ask());
    const first = await ask(payer.open(5_000n));
    await first.text();
    // The next request can cost as much as the first.
    const second = await ask(payer.pay(6_200n));
    await second.text();
    expect(receiptOf(second)).toMatchObject({ spentMsat: '1200', authorizedMsat: '6200' });
  });

  it('lets a stream go on when its payer signs more in a HEAD to the same address', async () => {
    const ask = sell(shop, { msatPerByte: 1n }, () => new Response('x'.repeat(3_000)));
    const payer = new StreamPayer(await ask());
    const reader = (await ask(payer.open(2_000n))).body!.getReader();
    expect((await reader.read()).value).toHaveLength(2_000);
    const next = reader.read();
    const ahead = await ask(payer.pay(3_000n), {}, 'HEAD');
    expect([ahead.status, receiptOf(ahead).spentMsat]).toEqual([200, '0']);
    expect((await next).value).toHaveLength(1_000);
  });

  it('tells readers of events which total they must sign', async () => {
    const event = `data: ${'x'.repeat(1_992)}\n\n`;
    const headers = { 'content-type': 'text/event-stream' };
    const ask = sell(shop, { msatPerByte: 1n }, () => new Response(event + event, { headers }));
    const payer = new StreamPayer(await ask());
    const reader = (await ask(payer.open(2_000n))).body!.getReader();
    await reader.read();
    const notice = Buffer.from((await reader.read()).value!).toString();
    const data = {
      channelId: payer.channel,
      requiredCumulative: '2001',
      acceptedCumulative: '2000',
      deposit: '20000000',
    };
    expect(notice).toBe(`event: payment-need-voucher\ndata: ${JSON.stringify(data)}\n\n`);
    await reader.cancel();
  });

  it('costs nothing where the handler fails', async () => {
    const ask = sell(shop, { msat: PRICE }, () => new Response('none', { status: 404 }));
    const payer = new StreamPayer(await ask());
    await ask(payer.open(PRICE));
    expect(receiptOf(await sell(shop, { msat: PRICE })(payer.pay(PRICE))).leftMsat).toBe('0');
  });
});

it('pays by Lightning in the same 402, for a credit of its own', async () => {
  const ask = sell(shop, { msat: PRICE });
  const payer = await openStream(ask, PRICE);
  const refused = await ask(payer.pay(PRICE));
  expect(shop.amountOf(invoiceOf(refused))).toBe(PRICE);
});
