import { cpSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sell, Shop } from '../../../harness/paywall/shop.ts';
import { openStream } from '../../../harness/paywall/stream-payer.ts';

const PRICE_MSAT = 1_000n;
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());

it('a paywall with an old copy of its folder serves again for what it has forgotten, and for no more', async () => {
  const ask = (authorization?: string): Promise<Response> => sell(shop, { msat: PRICE_MSAT })(authorization);
  shop.open();
  const payer = await openStream(ask, PRICE_MSAT);
  await shop.close();
  const copy = `${shop.folder}-old`;
  cpSync(shop.folder, copy, { recursive: true });
  shop.reopen();
  for (const count of [2n, 3n]) expect((await ask(payer.pay(count * PRICE_MSAT))).status).toBe(200);
  await shop.close();

  rmSync(shop.folder, { recursive: true });
  cpSync(copy, shop.folder, { recursive: true });
  shop.reopen();
  for (const status of [200, 200, 402]) expect((await ask(payer.pay(3n * PRICE_MSAT))).status).toBe(status);
  expect((await ask(payer.pay(4n * PRICE_MSAT))).status).toBe(200);
  await shop.close();
  expect(shop.streams.channels.get(payer.channel)?.paidMsat).toBe(4n * PRICE_MSAT);
});
