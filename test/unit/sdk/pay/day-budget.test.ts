/** The limits of a day bound all money that leaves, by credit and through stream channels together. */
// @module-tag long
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { ApiError } from '../../../../src/api/api-error.ts';
import { createClient } from '../../../../src/sdk/client/client.ts';
import { connectNode, type PayerNode } from '../../../../src/sdk/pay/node.ts';
import { payer, type Budget, type Payer } from '../../../../src/sdk/pay/payer.ts';
import { eventually } from '../../../harness/patience.ts';
import { FakePayee, makePurse } from '../../../harness/pay/fake-payee.ts';
import { FakeSeller } from '../../../harness/pay/fake-seller.ts';
import { FakeWallet } from '../../../harness/pay/fake-wallet.ts';
import { errorOf } from '../../../harness/pay/market.ts';
import { RealMarket } from '../../../harness/pay/real-market.ts';

const QUOTE = 'https://api.example/quote';
let market: RealMarket;
beforeAll(async () => void (market = await RealMarket.start()));
afterAll(() => market.stop());
afterEach(() => void vi.useRealTimers());

/** Resolves with what so many requests have cost, one after another. */
async function buy(buyer: Payer, url: string, requests = 20): Promise<bigint> {
  let paidMsat = 0n;
  for (let request = 0; request < requests; request++)
    paidMsat += (await buyer.fetch(url).catch(() => undefined))?.payment?.msat ?? 0n;
  return paidMsat;
}

const shop = (): Promise<string> => market.listen(market.pay.http({ msat: 10_000n }, (_, answer) => answer.end('42')));

/** Resolves with a shop, and with how to start programs that have the same token and a channel to it. */
async function withChannel(budget: Budget) {
  const [url, token] = await Promise.all([shop(), market.token()]);
  await market.fund(url, await fetch(url), token);
  return { url, start: () => payer({ node: market.buyer.url, token, budget }) };
}

describe('the node keeps count', () => {
  it('the budget of a day holds for payments through a stream channel', async () => {
    const { url, start } = await withChannel({ perDaySat: 20n });
    const buyer = start();
    const paidMsat = await buy(buyer, url);
    await buyer.close();
    expect(paidMsat).toBeLessThanOrEqual(20_000n);
    expect(paidMsat).toBe(20_000n);
    expect(await errorOf(start().fetch(url))).toMatchObject({ code: 'budget_exceeded', money: 'nothing' });
  });

  it('over restarts, and gets back what a program has not signed', async () => {
    const { url, start } = await withChannel({ perDaySat: 10_000n, perHostDaySat: 400n });
    let paidMsat = 0n;
    for (let program = 0; program < 9; program++) {
      const buyer = start();
      paidMsat += await buy(buyer, url, 5);
      await buyer.close();
    }
    expect(paidMsat).toBe(400_000n);
  });

  it('for programs at the same time that are never closed', async () => {
    const { url, start } = await withChannel({ perDaySat: 100n });
    const paid = await Promise.all([1, 2, 3].map(() => buy(start(), url, 6)));
    const paidMsat = paid.reduce((sum, msat) => sum + msat);
    expect(paidMsat).toBeGreaterThan(0n);
    expect(paidMsat).toBeLessThanOrEqual(100_000n);
  });

  it('of credit and channels together', async () => {
    const { url, start } = await withChannel({ perDaySat: 65n });
    const [other, buyer] = [await shop(), start()];
    expect(await buy(buyer, other, 2)).toBe(20_000n);
    expect(await buy(buyer, url, 6)).toBe(40_000n);
    expect(await errorOf(buyer.fetch(other))).toMatchObject({ code: 'budget_exceeded' });
    await buyer.close();
  });

  it('and is asked for few of the payments', async () => {
    const node = connectNode(market.buyer.url, await market.token());
    const allowance = vi.spyOn(node, 'allowance');
    const { fetch } = new FakePayee({ priceMsat: 250n });
    expect(await buy(payer({ node, purse: makePurse(), fetch }), QUOTE, 200)).toBe(50_000n);
    expect(allowance.mock.calls.length).toBeLessThanOrEqual(8);
  });

  it('of what a server has not served, so that a restart gives it nothing new', async () => {
    const server = new FakePayee({ priceMsat: 1_000n });
    server.disturb = (request, answer) => {
      const response = answer();
      const [[name, channel] = []] = server.channels;
      return response.ok && name !== undefined && channel !== undefined
        ? server.short(request, name, channel)
        : response;
    };
    const options = { node: market.buyer.url, token: await market.token(), purse: makePurse(), fetch: server.fetch };
    for (let program = 0; program < 5; program++) {
      const buyer = payer(options);
      await buy(buyer, QUOTE, 1);
      await buyer.close();
    }
    expect(server.sums.signedMsat).toBeGreaterThan(0n);
    expect(server.sums.signedMsat).toBeLessThanOrEqual(3_000n);
  });

  it.each([
    [1_000n, 1],
    [100n, 0],
  ])('of the fees of a channel that `streamSat` opens: %s sat a day allow %s', async (perDaySat, channels) => {
    const [url, token] = await Promise.all([shop(), market.token()]);
    const real = connectNode(market.buyer.url, token);
    const funded: Promise<unknown>[] = [];
    const node: PayerNode = {
      ...real,
      purchases: async (input) =>
        input.by === 'host'
          ? { purchases: [], sums: [{ amountMsat: 10_000_000n, leftMsat: 0n }] }
          : real.purchases(input),
      fundstream: (input) => {
        const funding = createClient({ url: market.buyer.url, token }).fundstream({ ...input, feeratePerKw: 500 });
        funded.push(funding);
        return funding;
      },
    };
    const buyer = payer({ node, streamSat: 20_000n, budget: { perDaySat } });
    await buyer.fetch(url);
    await eventually(() => expect(funded).toHaveLength(1));
    await Promise.allSettled(funded);
    await buyer.close();
    expect((await market.buyer.streams({})).streams.filter(({ peer }) => peer?.startsWith(url))).toHaveLength(channels);
    const perDayMsat = perDaySat * 1_000n;
    const rest = { id: 'rest', url, amountMsat: perDayMsat, leastMsat: 0n, perDayMsat, perHostDayMsat: perDayMsat };
    const takenMsat = perDayMsat - (await real.allowance!(rest)).amountMsat;
    expect(takenMsat > 500_000n).toBe(channels === 1);
  });

  it('until 24 hours after an allowance could last be used', async () => {
    const node = connectNode(market.buyer.url, await market.token());
    const limits = { url: QUOTE, amountMsat: 9_000n, leastMsat: 0n, perDayMsat: 5_000n, perHostDayMsat: 5_000n };
    const take = async (id: string): Promise<bigint> => (await node.allowance!({ id, ...limits })).amountMsat;
    expect([await take('a'), await take('a'), await take('b')]).toEqual([5_000n, 5_000n, 0n]);
    await market.mesh.wait(86_400_000 + 300_000);
    expect(await take('c')).toBe(0n);
    await market.mesh.wait(301_000);
    expect(await take('d')).toBe(5_000n);
  });
});

describe('the program keeps count', () => {
  it.each([{ perDaySat: 5n }, { perHostDaySat: 5n }])('for a purse without a node: %o', async (budget) => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const server = new FakePayee({ priceMsat: 250n });
    const buyer = payer({ purse: makePurse(), fetch: server.fetch, budget });
    expect(await buy(buyer, QUOTE, 30)).toBe(5_000n);
    vi.setSystemTime(Date.now() + 86_400_000);
    expect(await errorOf(buyer.fetch(QUOTE))).toMatchObject({ code: 'budget_exceeded', money: 'nothing' });
    vi.setSystemTime(Date.now() + 601_000);
    expect(await buy(buyer, QUOTE, 30)).toBe(5_000n);
    expect(server.sums.signedMsat).toBe(10_000n);
  });

  it('while an answer flows', async () => {
    const server = new FakePayee({ priceMsat: 10n, unit: 'byte', bytes: 20_000 });
    const budget = { perRequestSat: 500n, perDaySat: 60n };
    const answer = await payer({ purse: makePurse(), fetch: server.fetch, budget }).fetch(QUOTE);
    await expect(answer.arrayBuffer()).rejects.toMatchObject({ code: 'budget_exceeded', money: 'paid' });
    expect(server.sums.signedMsat).toBeLessThanOrEqual(60_000n);
  });

  it('of credit and channels together, with a node that knows no allowances', async () => {
    const allowance = () => Promise.reject(new ApiError('notFound', 'unknown_route', 'the API has no such method'));
    const wallet = Object.assign(new FakeWallet(), { purse: makePurse(), allowance });
    const server = new FakePayee({ priceMsat: 1_000n, seller: new FakeSeller({ priceMsat: 1_000n }) });
    const buyer = payer({ node: wallet, fetch: server.fetch, budget: { perDaySat: 10n } });
    expect(await buy(buyer, QUOTE)).toBe(10_000n);
    await buyer.close();
    expect([server.sums.signedMsat, wallet.paidMsat]).toEqual([10_000n, 0n]);
  });
});
