/** The proof of a channel has a signed total. Whoever reads it is not the payer. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { receiptOf, sell, Shop } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf, StreamPayer } from '../../../../harness/paywall/stream-payer.ts';

const PRICE = 1_000n;
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(() => shop.close());

const ask = (authorization?: string): Promise<Response> => sell(shop, { msat: PRICE })(authorization);

async function expectRefused(authorization: string): Promise<void> {
  const problem = await problemOf(await ask(authorization));
  expect(problem).toMatchObject({ name: 'verification-failed', detail: expect.stringContaining('keyProof') });
  expect(problem).not.toHaveProperty('signature');
}

it('a signed total alone neither spends what is signed ahead, nor shows it, nor closes, also after a crash', async () => {
  const [payer, other] = [await openStream(ask, PRICE), await openStream(ask, PRICE)];
  await ask(payer.pay(5n * PRICE, { ahead: true }));
  for (const keyProof of [undefined, other.keyProof, 'ff'.repeat(64), '00'.repeat(64), undefined]) {
    payer.keyProof = keyProof;
    for (const credential of [payer.pay(PRICE), payer.open(PRICE), payer.close(0n), payer.close(PRICE)]) {
      await expectRefused(credential);
    }
    await shop.crash();
  }
  expect(shop.streams.closed.size).toBe(0);
});

it.each(['GET', 'POST', 'PUT'])('a total that is signed ahead in a %s request buys nothing', async (method) => {
  const payer = await openStream(ask, PRICE);
  let served = 0;
  const metered = sell(shop, { msatPerSecond: PRICE }, () => new Response(String(++served)));
  const answer = await metered(payer.pay(4n * PRICE, { ahead: true }), {}, method);
  expect([served, receiptOf(answer).leftMsat]).toEqual([0, '3000']);
});

it('a total that is signed ahead runs no handler of a route that has become free', async () => {
  const payer = await openStream(ask, PRICE);
  const free = sell(shop, { msat: 0n }, () => new Response('handled'));
  expect(await (await free(payer.pay(2n * PRICE, { ahead: true }), {}, 'POST')).text()).toBe('');
  expect(await (await free(payer.pay(2n * PRICE), {}, 'POST')).text()).toBe('handled');
});

describe('a payer without key proofs', () => {
  async function open(): Promise<StreamPayer> {
    const payer = new StreamPayer(await ask());
    payer.keyProof = undefined;
    expect((await ask(payer.open(PRICE))).status).toBe(200);
    return payer;
  }

  it('pays, and hears after its restart how far it was', async () => {
    const payer = await open();
    expect((await ask(payer.pay(2n * PRICE))).status).toBe(200);
    expect(await problemOf(await ask(payer.open(PRICE)))).toMatchObject({ totalMsat: '2000', spentMsat: '2000' });
  });

  it('closes only after it has signed a total of 0, which no proof has', async () => {
    const payer = await open();
    await expectRefused(payer.close(PRICE));
    expect(await problemOf(await ask(payer.close(0n)))).toMatchObject({ spentMsat: '1000' });
    expect((await ask(payer.close(PRICE))).status).toBe(200);
  });

  it('signs ahead by an empty POST, which no handler sees', async () => {
    const payer = await open();
    let served = 0;
    const metered = sell(shop, { msatPerSecond: PRICE }, () => new Response(String(++served)));
    const answer = await metered(payer.pay(4n * PRICE), { 'content-length': '0' }, 'POST');
    expect([served, receiptOf(answer).leftMsat]).toEqual([0, '3000']);
  });
});
