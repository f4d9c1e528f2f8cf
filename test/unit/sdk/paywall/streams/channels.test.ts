// @module-tag long
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { hexOf } from '../../../../../protocols/hex.ts';
import type { Input } from '../../../../../src/features/all/contract.ts';
import { receiptOf, sell, Shop } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf, StreamPayer } from '../../../../harness/paywall/stream-payer.ts';

const PRICE = 1_000n;
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(() => shop.close());

/** What the node heard of a channel since the test began, the latest last. */
const reportsOf = ({ channel }: StreamPayer): readonly object[] =>
  shop.node.calls
    .filter(({ name }) => name === 'reportstreams')
    .flatMap(({ input }) => (input as Input<'reportstreams'>).streams)
    .filter((stream) => stream.channel === channel);

describe('a new stream channel', () => {
  it('pays once its funding is deep enough, and leaves nothing on the disk before', async () => {
    shop.streams.firstState = 'funding';
    const ask = sell(shop, { msat: PRICE });
    const payer = new StreamPayer(await ask());
    const refused = await ask(payer.open(PRICE));
    expect(refused.headers.get('retry-after')).toBe('1');
    expect(await problemOf(refused)).toMatchObject({ name: 'session/unconfirmed' });
    expect(await problemOf(await ask(payer.pay(PRICE)))).toMatchObject({ name: 'session/channel-not-found' });
    shop.streams.set(payer.channel, { state: 'open' });
    expect((await ask(payer.open(PRICE))).status).toBe(200);
    expect((await ask(payer.open(2_000n))).status).toBe(200);
  });

  it('is opened by several requests at once', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = new StreamPayer(await ask());
    const answers = await Promise.all([3_000n, 1_000n, 2_000n, 2_000n].map((total) => ask(payer.open(total))));
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 200, 200, 402]);
  });

  it('is refused with the reason that the node gives', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = new StreamPayer(await ask(), 500n);
    expect(await problemOf(await ask(payer.open(PRICE)))).toMatchObject({
      name: 'verification-failed',
      detail: 'This server does not accept the channel: too few coins',
    });
  });
});

describe('a stream channel', () => {
  it('is reported within a second, and pays for nothing more when the node closes it', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    await ask(payer.pay(2_000n));
    const { signature } = payer.sign(2_000n);
    await expect
      .poll(() => reportsOf(payer).at(-1))
      .toEqual({ channel: payer.channel, totalMsat: 2_000n, spentMsat: 2_000n, signature: hexOf(signature) });
    shop.streams.set(payer.channel, { state: 'closing', reason: 'expiring' });
    let totalMsat = 2_000n;
    await expect.poll(async () => (await ask(payer.pay((totalMsat += PRICE)))).status).toBe(402);
    expect(await problemOf(await ask(payer.pay(totalMsat)))).toMatchObject({ name: 'session/closing' });
  });

  it('pays for no more of an answer that still flows when the node closes it', async () => {
    shop.open({ pauseSeconds: 1 });
    let goOn = (): void => {};
    const second = new Promise<void>((resolve) => (goOn = resolve));
    const parts = async function* (): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(1_000);
      await second;
      yield new Uint8Array(1_000);
    };
    const ask = sell(shop, { msatPerByte: 1n }, () => new Response(ReadableStream.from(parts())));
    const payer = new StreamPayer(await ask());
    const reader = (await ask(payer.open(2_000n))).body!.getReader();
    expect((await reader.read()).value).toHaveLength(1_000);
    shop.streams.set(payer.channel, { state: 'closing', reason: 'usedUp' });
    await expect.poll(async () => (await ask(payer.pay(2_000n), {}, 'HEAD')).status).toBe(402);
    goOn();
    // So much was reserved before.
    expect((await reader.read()).value).toHaveLength(24);
    await reader.read().catch(() => undefined);
    expect(await problemOf(await ask(payer.pay(2_000n)))).toMatchObject({ name: 'session/closing', spentMsat: '1024' });
  });

  it('pays for nothing more when its expiry is near', async () => {
    shop.streams.terms = { ...shop.streams.terms, blockHeight: 2_712 };
    const ask = sell(shop, { msat: PRICE });
    const payer = new StreamPayer(await ask());
    expect(await problemOf(await ask(payer.open(PRICE)))).toMatchObject({ name: 'session/closing' });
  });

  it('is reported with the lowest total that covers what was spent, also after a crash', async () => {
    const ask = sell(shop, { msatPerByte: 1n }, () => new Response('x'.repeat(1_500)));
    const payer = new StreamPayer(await ask());
    const flowing = await ask(payer.open(1_100n));
    // The payer signs ahead.
    for (const totalMsat of [2_000n, 3_000n]) await ask(payer.pay(totalMsat), {}, 'HEAD');
    await flowing.text();
    await shop.crash();
    await expect.poll(() => reportsOf(payer).at(-1)).toMatchObject({ totalMsat: 2_000n });
    const receipt = receiptOf(await sell(shop, { msat: PRICE })(payer.pay(3_000n)));
    expect(receipt).toMatchObject({ leftMsat: '500', authorizedMsat: '3000' });
  });

  it('goes on while the node is away for a while, but not in an app that has started since', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    await shop.stopNode();
    expect((await ask(payer.pay(2_000n))).status).toBe(200);
    await shop.close();
    shop.reopen();
    // Nobody can make an invoice either.
    expect((await sell(shop, { msat: PRICE })(payer.pay(3_000n))).status).toBe(503);
    await shop.startNode();
    await expect.poll(async () => (await sell(shop, { msat: PRICE })(payer.pay(3_000n))).status).toBe(200);
  });

  it('is offered again to a node that has forgotten it', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    shop.streams.channels.clear();
    await ask(payer.pay(2_000n));
    await expect.poll(() => shop.streams.channels.get(payer.channel)?.paidMsat).toBe(2_000n);
  });

  it('is forgotten when it has ended', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    shop.streams.channels.delete(payer.channel);
    shop.streams.spent.add(payer.channel);
    await shop.close();
    shop.reopen();
    const again = sell(shop, { msat: PRICE });
    await expect
      .poll(async () => (await problemOf(await again(payer.pay(2_000n))))['name'])
      .toBe('session/channel-not-found');
    expect(await problemOf(await again(payer.open(2_000n)))).toMatchObject({ name: 'session/unconfirmed' });
    expect(shop.problems).toEqual([]);
  });
});

describe('a payer that closes its channel', () => {
  it('pays what was spent, and not what it has signed', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    await ask(payer.pay(5_000n));
    const refused = await problemOf(await ask(payer.close(5_000n)));
    expect(refused).toMatchObject({ name: 'verification-failed', spentMsat: '2000' });
    const closed = await ask(payer.close(2_000n));
    expect(await closed.json()).toEqual({ channel: payer.channel, state: 'closing', spentMsat: '2000' });
    expect(shop.streams.closed.get(payer.channel)).toBe(2_000n);
    // A lost answer makes the payer repeat it.
    expect((await ask(payer.close(2_000n))).status).toBe(200);
    expect(await problemOf(await ask(payer.pay(6_000n)))).toMatchObject({ name: 'session/closing' });
  });

  it('has to end its streams first', async () => {
    const ask = sell(shop, { msatPerByte: 1n }, () => new Response('x'.repeat(3_000)));
    const payer = new StreamPayer(await ask());
    const slow = sell(shop, { msat: PRICE }, async () => {
      expect((await ask(payer.close(0n))).status).toBe(409);
      return new Response('42');
    });
    expect((await slow(payer.open(PRICE))).status).toBe(200);
  });

  it('is heard by a node that was away', async () => {
    const ask = sell(shop, { msat: PRICE });
    const payer = await openStream(ask, PRICE);
    await shop.stopNode();
    expect((await ask(payer.close(PRICE))).status).toBe(200);
    await shop.crash();
    await shop.startNode();
    await expect.poll(() => shop.streams.closed.get(payer.channel)).toBe(PRICE);
  });
});
