import { cpSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hexOf } from '../../../../../protocols/hex.ts';
import { sell, Shop } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf, type StreamPayer } from '../../../../harness/paywall/stream-payer.ts';

const PRICE_MSAT = 1_000n;
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());

const ask = (authorization?: string): Promise<Response> => sell(shop, { msat: PRICE_MSAT })(authorization);

async function copyFolder(): Promise<void> {
  await shop.close();
  cpSync(shop.folder, `${shop.folder}-old`, { recursive: true });
  shop.reopen();
}

/** Has a payer buy three requests and sign for a fourth. Then the paywall starts with a copy of its folder. */
async function forget(
  copied: 'before the opening' | 'after the first request',
  keepsSpent = true,
): Promise<StreamPayer> {
  shop.open();
  shop.streams.keepsSpent = keepsSpent;
  if (copied === 'before the opening') await copyFolder();
  const payer = await openStream(ask, PRICE_MSAT);
  if (copied === 'after the first request') await copyFolder();
  for (let count = 0; count < 2; count++) expect((await ask(payer.pay(4n * PRICE_MSAT))).status).toBe(200);
  await shop.close();
  rmSync(shop.folder, { recursive: true });
  cpSync(`${shop.folder}-old`, shop.folder, { recursive: true });
  shop.reopen();
  return payer;
}

describe('a paywall with an old copy of its folder', () => {
  it.each(['before the opening', 'after the first request'] as const)(
    'serves what was signed ahead, and nothing again, if the copy was made %s',
    async (copied) => {
      const payer = await forget(copied);
      expect((await ask(payer.open(PRICE_MSAT))).status).toBe(200);
      expect(await problemOf(await ask(payer.pay(4n * PRICE_MSAT)))).toMatchObject({
        name: 'payment-insufficient',
        totalMsat: '4000',
        spentMsat: '4000',
        signature: hexOf(payer.sign(4n * PRICE_MSAT).signature),
      });
      expect((await ask(payer.pay(5n * PRICE_MSAT))).status).toBe(200);
      await shop.close();
      expect(shop.streams.channels.get(payer.channel)).toMatchObject({ paidMsat: 5_000n, spentMsat: 5_000n });
    },
  );

  it('does not close for what it remembers', async () => {
    const payer = await forget('after the first request');
    expect(await problemOf(await ask(payer.close(PRICE_MSAT)))).toMatchObject({ spentMsat: '3000' });
    expect((await ask(payer.close(3n * PRICE_MSAT))).status).toBe(200);
    await shop.close();
    expect(shop.streams.closed.get(payer.channel)).toBe(3n * PRICE_MSAT);
  });

  it('is paid on with an older node, and serves again only what it has forgotten', async () => {
    const payer = await forget('after the first request', false);
    for (const status of [200, 200, 200, 402]) expect((await ask(payer.pay(4n * PRICE_MSAT))).status).toBe(status);
    expect((await ask(payer.pay(5n * PRICE_MSAT))).status).toBe(200);
    await shop.close();
    expect(shop.streams.channels.get(payer.channel)?.paidMsat).toBe(5n * PRICE_MSAT);
  });
});
