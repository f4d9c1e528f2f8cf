import { randomBytes } from 'node:crypto';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import { sell, Shop, type Ask } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf, StreamPayer } from '../../../../harness/paywall/stream-payer.ts';

const PRICE = 1_000n;
const shop = new Shop();
let ask: Ask;
let served: number;
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => {
  shop.open();
  served = 0;
  ask = sell(shop, { msat: PRICE }, () => new Response(String(++served)));
});
afterEach(() => shop.close());

/** The answer to a lie names the problem, and shows no signature that the liar could use. */
async function expectRefused(authorization: string, name: string): Promise<void> {
  const before = served;
  const problem = await problemOf(await ask(authorization));
  expect(problem).toMatchObject({ name });
  expect(problem).not.toHaveProperty('signature');
  expect(served).toBe(before);
}

describe('a payer that lies gets nothing', () => {
  it('for a signature by another key, or of another channel', async () => {
    const [payer, other] = [await openStream(ask, PRICE), await openStream(ask, PRICE)];
    await expectRefused(payer.present(other.sign(2_000n)), 'verification-failed');
    await expectRefused(payer.present({ totalMsat: 2_000n, signature: randomBytes(64) }), 'verification-failed');
  });

  it('for a signature over a lower total', async () => {
    const payer = await openStream(ask, PRICE);
    const { signature } = payer.sign(2_000n);
    await expectRefused(payer.present({ totalMsat: 3_000n, signature }), 'verification-failed');
    await expectRefused(payer.present({ totalMsat: 1_000n, signature }), 'verification-failed');
  });

  it('for more than the channel has', async () => {
    const payer = await openStream(ask, PRICE);
    const { signature } = payer.sign(19_646_000n);
    await expectRefused(payer.present({ totalMsat: 19_646_001n, signature }), 'verification-failed');
    await expectRefused(payer.present({ totalMsat: 9_999_999_999_999_999_999n, signature }), 'verification-failed');
    expect((await ask(payer.present({ totalMsat: 19_646_000n, signature }))).status).toBe(200);
  });

  it('for a channel that pays a key of its own, or another shop of the same node', async () => {
    const own = new StreamPayer(await ask(), 20_000n, undefined, secp256k1.publicKey(randomBytes(32)));
    await expectRefused(own.open(PRICE), 'verification-failed');
    const salted = new StreamPayer(await ask(), 20_000n, '00'.repeat(16));
    await expectRefused(salted.open(PRICE), 'session/channel-not-found');
    const payer = await openStream(ask, PRICE);
    shop.open();
    ask = sell(shop, { msat: PRICE });
    await expectRefused(payer.open(2_000n), 'session/channel-not-found');
    expect(shop.streams.channels.size).toBe(0);
  });

  it('for a malformed payload', async () => {
    const payer = new StreamPayer(await ask());
    await expectRefused(payer.open(PRICE, { payerKey: 'ab' }), 'malformed-credential');
    await expectRefused(payer.open(PRICE, { payerKey: `02${'ff'.repeat(32)}` }), 'verification-failed');
    await expectRefused(payer.open(PRICE, { expiryHeight: 0 }), 'malformed-credential');
    await expectRefused(payer.open(PRICE, { capacitySat: '-1' }), 'malformed-credential');
    await expectRefused(payer.open(PRICE, { capacitySat: '1' }), 'verification-failed');
  });
});
