import { describe, expect, it } from 'vitest';
import { payer } from '../../../../../src/sdk/pay/payer.ts';
import { FakePayee, makePurse, type FakePayeeOptions } from '../../../../harness/pay/fake-payee.ts';
import { errorOf } from '../../../../harness/pay/market.ts';

const QUOTE = 'https://api.example/quote';

/** A payer without a node, and the server that its purse is for. */
function stall(options: FakePayeeOptions = { priceMsat: 250n }, purse = makePurse()) {
  const server = new FakePayee(options);
  const more = { fetch: server.fetch, budget: { perRequestMsat: 500_000n } };
  return { server, ...payer({ purse, ...more }), later: () => payer({ purse, ...more }) };
}

describe('a purse', () => {
  it('pays for each request with one signature, and signs no more than was spent', async () => {
    const { server, fetch } = stall();
    for (let count = 1n; count <= 5n; count++) {
      const response = await fetch(QUOTE);
      expect(await response.json()).toEqual({ price: 42 });
      expect(response.payment).toMatchObject({ msat: 250n, paidMsat: 250n, leftMsat: 19_646_000n - 250n * count });
      expect(server.sums).toEqual({ signedMsat: 250n * count, spentMsat: 250n * count });
    }
    // Only the first request had to ask for the price.
    expect(server.requests.length).toBe(6);
  });

  it('pays for requests at the same time', async () => {
    const { server, fetch } = stall();
    const responses = await Promise.all(Array.from({ length: 40 }, () => fetch(QUOTE)));
    expect(responses.every(({ ok }) => ok)).toBe(true);
    expect(server.sums).toEqual({ signedMsat: 10_000n, spentMsat: 10_000n });
  });

  it('goes on after a restart, where the last program stopped', async () => {
    const { server, fetch, later } = stall();
    for (let count = 0; count < 10; count++) await fetch(QUOTE);
    const { fetch: again } = later();
    await Promise.all(Array.from({ length: 5 }, () => again(QUOTE)));
    for (let count = 0; count < 5; count++) await again(QUOTE);
    expect(server.served).toBe(20);
    expect(server.sums).toEqual({ signedMsat: 5_000n, spentMsat: 5_000n });
  });

  it('pays no more than it has', async () => {
    const { server, fetch } = stall({ priceMsat: 400_000n }, makePurse({ capacitySat: 1_000n }));
    await fetch(QUOTE);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'budget_exceeded', money: 'nothing' });
    expect(server.sums.signedMsat).toBe(400_000n);
  });

  it('pays no more for a request than the budget allows, and no other server', async () => {
    const { server, fetch } = stall({ priceMsat: 600_000n });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'too_dear' });
    expect(await errorOf(fetch('https://other.example/quote'))).toMatchObject({ code: 'host_not_allowed' });
    expect(server.channels.size).toBe(0);
  });

  it('costs nothing where nothing is asked for', async () => {
    const { server, fetch } = stall();
    server.disturb = () => new Response('free');
    expect((await fetch(QUOTE)).payment).toBeUndefined();
  });
});
