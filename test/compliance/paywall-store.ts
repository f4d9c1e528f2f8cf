/** What every store of a paywall must do. Two instances of an app share it, and a buyer goes from one to the other. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { FetchHandler, Paywall, Price } from '../../src/sdk/paywall/paywall.ts';
import { exampleOutput } from '../harness/api/fake-node.ts';
import { Instances, latch, paysBack, sellAt, type Place } from '../harness/paywall/instances.ts';
import { sessionOf, type Session } from '../harness/paywall/session.ts';
import { payFor, receiptOf, type Ask } from '../harness/paywall/shop.ts';
import { openStream, problemOf, StreamPayer } from '../harness/paywall/stream-payer.ts';

const PRICE = { msat: 250n, creditMsat: 5_000n };
const key = (text: string): Record<string, string> => ({ 'idempotency-key': text });
const countOf = (answers: readonly Response[], status: number): number =>
  answers.filter((answer) => answer.status === status).length;

/** Returns a body that has one part and then stays open. */
const endless = (text: string): ReadableStream<Uint8Array> =>
  new ReadableStream({ start: (controller) => controller.enqueue(Buffer.from(text)) });

/** Declares the tests. `create` makes an empty store for each. */
export function paywallStoreCompliance(create: () => Promise<Place>): void {
  const instances = new Instances();
  const { shop } = instances;
  let place: Place;
  let pays: [Paywall, Paywall];
  let a: Ask;
  let b: Ask;

  const sellBoth = (price: Price, handler?: FetchHandler): [Ask, Ask] => [
    sellAt(pays[0], price, handler),
    sellAt(pays[1], price, handler),
  ];
  function start(): void {
    pays = [instances.start(place), instances.start(place)];
    [a, b] = sellBoth(PRICE);
  }
  async function restart(): Promise<void> {
    await instances.close();
    start();
  }
  const atBoth = (count: number, ask: (at: Ask, index: number) => Promise<Response>): Promise<Response[]> =>
    Promise.all(Array.from({ length: count }, (_, index) => ask(index % 2 === 0 ? a : b, index)));
  const buy = async (): Promise<Session> => sessionOf(shop, await a());
  const leftOf = async (session: Session): Promise<unknown> => receiptOf(await b(session.act('balance'))).leftMsat;

  beforeAll(() => shop.startNode());
  afterAll(() => shop.end());
  beforeEach(async () => {
    place = await create();
    start();
  });
  afterEach(async () => {
    await instances.close();
    const problems = shop.problems.filter(({ code }) => code === 'paywall_store' || code === 'paywall_disk');
    await instances.reset();
    expect(problems).toEqual([]);
  });

  describe('a credit', () => {
    it('is good at any instance, and after a restart', async () => {
      const authorization = payFor(shop, await a());
      expect(receiptOf(await b(authorization)).leftMsat).toBe('4750');
      expect(receiptOf(await a(authorization)).leftMsat).toBe('4500');
      await restart();
      expect(receiptOf(await b(authorization)).leftMsat).toBe('4250');
    });

    it('runs exactly as many handlers as were paid for, and the node counts each sale once', async () => {
      let runs = 0;
      [a, b] = sellBoth(PRICE, () => new Response(String(++runs)));
      const authorization = payFor(shop, await a());
      const answers = await atBoth(60, (at) => at(authorization));
      expect([countOf(answers, 200), countOf(answers, 402), runs]).toEqual([20, 40, 20]);
      await Promise.all([...pays, ...pays].map((pay) => pay.runChores()));
      expect(instances.sold).toEqual({ requests: 20, amountMsat: 5_000n });
    });

    it('gets a top-up once, though both instances hear of it together', async () => {
      const session = await buy();
      await a(session.act('bearer'));
      const { credential, preimage } = await buy();
      await atBoth(8, (at) =>
        at(credential({ action: 'topUp', sessionId: session.sessionId, topUpPreimage: preimage })),
      );
      expect(await leftOf(session)).toBe('9750');
    });

    it('cannot be spent while a handler elsewhere has it, and is free again when that fails', async () => {
      const [entered, failed] = [latch(), latch()];
      const authorization = payFor(shop, await a());
      const slow = sellAt(pays[0], { msat: 5_000n }, async () => {
        entered.open();
        await failed.opened;
        return new Response('no', { status: 500 });
      })(authorization);
      await entered.opened;
      expect((await b(authorization)).status).toBe(402);
      failed.open();
      expect((await slow).status).toBe(500);
      expect(receiptOf(await b(authorization)).leftMsat).toBe('4750');
    });

    it('pays what a handler charges, and gets back the rest of the maximum', async () => {
      const session = await buy();
      const [open] = sellBoth({ maxMsat: 3_000n }, (_request, meter) => {
        meter.charge(700n);
        return new Response('42');
      });
      expect(await (await open(session.act('bearer'))).text()).toBe('42');
      expect((await b(session.act('bearer'))).status).toBe(200);
      const [all] = sellBoth({ msat: 4_050n });
      expect(receiptOf(await all(session.act('bearer'))).leftMsat).toBe('0');
    });

    it('lets a paused answer go on after a payment to another instance', async () => {
      const session = await buy();
      const [bytes] = sellBoth({ msatPerByte: 1n }, () => new Response('x'.repeat(8_000)));
      const reader = (await bytes(session.act('bearer'))).body!.getReader();
      expect((await reader.read()).value).toHaveLength(5_000);
      const { credential, preimage } = await buy();
      await b(credential({ action: 'topUp', sessionId: session.sessionId, topUpPreimage: preimage }));
      expect((await reader.read()).value).toHaveLength(3_000);
      expect((await reader.read()).done).toBe(true);
      expect(await leftOf(session)).toBe('2000');
    });

    it('pays by the second until it is used up', async () => {
      const session = await buy();
      const [radio] = sellBoth({ msatPerSecond: 2_000n }, () => new Response(endless('music')));
      const reader = (await radio(session.act('bearer'))).body!.getReader();
      await reader.read();
      await expect.poll(() => leftOf(session)).toBe('1000');
      await reader.cancel();
      expect(await leftOf(session)).toBe('1000');
    });
  });

  describe('an idempotency key', () => {
    it('is charged once, wherever and whenever it comes', async () => {
      let runs = 0;
      [a, b] = sellBoth(PRICE, () => new Response(Uint8Array.of(0, 255, ++runs), { headers: { 'x-run': `${runs}` } }));
      const session = await buy();
      const answers = await atBoth(12, (at) => at(session.act('bearer'), key('ä')));
      await restart();
      for (const answer of [...answers, await b(session.act('bearer'), key('ä'))]) {
        expect([answer.headers.get('x-run'), ...new Uint8Array(await answer.arrayBuffer())]).toEqual(['1', 0, 255, 1]);
      }
      expect((await a(session.act('bearer'), key('ä'), 'DELETE')).status).toBe(422);
      expect([runs, await leftOf(session)]).toEqual([1, '4750']);
    });

    it('is free for another attempt after an error', async () => {
      const session = await buy();
      const [failing] = sellBoth(PRICE, () => new Response('no', { status: 500 }));
      expect((await failing(session.act('bearer'), key('k'))).status).toBe(500);
      expect(receiptOf(await b(session.act('bearer'), key('k'))).leftMsat).toBe('4750');
    });

    it('runs a handler ten more times in all if its answer is too large to keep', async () => {
      [a, b] = sellBoth(PRICE, () => new Response('x'.repeat(100_000)));
      const session = await buy();
      const answers = await atBoth(16, (at) => at(session.act('bearer'), key('k')));
      expect([countOf(answers, 200), countOf(answers, 409), await leftOf(session)]).toEqual([11, 5, '4750']);
    });

    it('ends an answer that flows elsewhere, which is charged first', async () => {
      const session = await buy();
      const more = latch();
      const first = sellAt(pays[0], { maxMsat: 1_000n }, (_request, meter) => {
        void more.opened.then(() => meter.charge(800n));
        return new Response(endless('word'));
      });
      const reader = (await first(session.act('bearer'), key('k'))).body!.getReader();
      await reader.read();
      more.open();
      const second = sellAt(pays[1], { maxMsat: 1_000n }, (_request, meter) => {
        meter.charge(100n);
        return new Response('again');
      });
      expect(await (await second(session.act('bearer'), key('k'))).text()).toBe('again');
      expect(await leftOf(session)).toBe('4200');
      await reader.cancel();
    });
  });

  describe('a refund', () => {
    const close = (session: Session, returnInvoice = 'lnbcrt1mine'): string => session.act('close', { returnInvoice });

    it('and the requests that race with it take no more than was paid', async () => {
      for (let round = 0; round < 4; round++) {
        instances.refunds = [];
        const session = await buy();
        await a(session.act('bearer'));
        const answers = await atBoth(24, (at, index) =>
          at(index % 7 === round ? close(session, `lnbcrt1r${round}n${index}`) : session.act('bearer')),
        );
        const bodies = await Promise.all(answers.map((answer) => answer.text()));
        const spentMsat = 250n * BigInt(1 + bodies.filter((body) => body === '42').length);
        const refundedMsat = instances.refunds.reduce((sum, { amountMsat = 0n }) => sum + amountMsat, 0n);
        expect(await leftOf(session)).toBe(String(5_000n - spentMsat - refundedMsat));
      }
    });

    it('leaves what a handler elsewhere has reserved', async () => {
      const [entered, done] = [latch(), latch()];
      const session = await buy();
      const slow = sellAt(pays[0], { msat: 2_000n }, async () => {
        entered.open();
        await done.opened;
        return new Response('42');
      })(session.act('bearer'));
      await entered.opened;
      expect(receiptOf(await b(close(session))).refundStatus).toBe('succeeded');
      done.open();
      expect(receiptOf(await slow).leftMsat).toBe('0');
      expect(instances.refunds).toMatchObject([{ amountMsat: 3_000n }]);
    });

    it('keeps its amount from all requests until it ends, and is paid once', async () => {
      const paid = latch();
      instances.refund = (input) => paid.opened.then(() => paysBack(input));
      const session = await buy();
      const closing = a(close(session));
      await expect.poll(() => instances.refunds).toHaveLength(1);
      expect((await b(session.act('bearer'))).status).toBe(402);
      paid.open();
      const paidBack = { refundStatus: 'succeeded', refundSats: 4, leftMsat: '0' };
      expect([receiptOf(await closing), receiptOf(await b(close(session)))]).toMatchObject([paidBack, paidBack]);
      expect(instances.refunds).toHaveLength(1);
    });

    it('that fails leaves the credit as it was', async () => {
      instances.refund = async () => ({ ...exampleOutput('refund'), status: 'failed' });
      const session = await buy();
      expect(receiptOf(await a(close(session))).refundStatus).toBe('failed');
      expect(receiptOf(await b(session.act('bearer'))).leftMsat).toBe('4750');
    });

    it('goes to the invoice that the payer named first', async () => {
      const session = await buy();
      await a(session.credential({ action: 'open', preimage: session.preimage, returnInvoice: 'lnbcrt1first' }));
      await b(session.credential({ action: 'open', preimage: session.preimage, returnInvoice: 'lnbcrt1thief' }));
      await b(close(session, 'lnbcrt1thief'));
      expect(instances.refunds).toMatchObject([{ invoice: 'lnbcrt1first', amountMsat: 4_500n }]);
    });
  });

  describe('a stream channel', () => {
    it('buys exactly what is signed, and the node gets the lowest total that covers it', async () => {
      const payer = await openStream(a, 250n);
      const voucher = payer.pay(2_500n);
      expect(countOf(await atBoth(30, (at) => at(voucher)), 200)).toBe(9);
      await a(payer.pay(2_750n, { ahead: true }));
      await b(payer.pay(9_000n, { ahead: true }));
      expect(receiptOf(await a(payer.pay(250n)))).toMatchObject({ authorizedMsat: '9000', leftMsat: '6250' });
      await Promise.all(pays.map((pay) => pay.runChores()));
      expect(shop.streams.channels.get(payer.channel)).toMatchObject({ paidMsat: 2_750n, spentMsat: 2_750n });
    });

    it('opens once, though both instances get the opening together', async () => {
      const payer = new StreamPayer(await a());
      expect(countOf(await atBoth(6, (at) => at(payer.open(750n))), 200)).toBe(3);
    });

    it('closes with what was spent, not while a handler elsewhere has it, and pays nothing afterwards', async () => {
      const [entered, done] = [latch(), latch()];
      const payer = await openStream(a, 250n);
      const slow = sellAt(pays[0], { msat: 2_000n }, async () => {
        entered.open();
        await done.opened;
        return new Response('42');
      })(payer.pay(9_000n));
      await entered.opened;
      expect((await b(payer.close(250n))).status).toBe(409);
      done.open();
      await slow;
      expect(await problemOf(await b(payer.close(250n)))).toMatchObject({ spentMsat: '2250' });
      expect((await b(payer.close(2_250n))).status).toBe(200);
      expect(shop.streams.closed.get(payer.channel)).toBe(2_250n);
      expect((await problemOf(await a(payer.pay(9_000n)))).name).toBe('session/closing');
    });

    it('demands a key proof everywhere once its payer has sent one', async () => {
      const payer = await openStream(a, 250n);
      payer.keyProof = undefined;
      expect((await problemOf(await b(payer.pay(500n)))).name).toBe('verification-failed');
    });

    it('catches up with a node that knows of more than the store, and is forgotten when it has ended', async () => {
      const payer = await openStream(a, 250n);
      await a(payer.pay(1_000n));
      await instances.close();
      shop.streams.set(payer.channel, { spentMsat: 1_000n });
      start();
      expect(await problemOf(await b(payer.pay(1_000n)))).toMatchObject({ spentMsat: '1000' });
      await instances.close();
      shop.streams.set(payer.channel, { state: 'settled' });
      start();
      expect((await problemOf(await b(payer.pay(2_000n)))).name).toBe('session/channel-not-found');
    });
  });

  it('keeps to an exchange rate that another instance has stated', async () => {
    [a, b] = sellBoth({ price: '1usd' });
    instances.rate = '100000.00';
    const authorization = payFor(shop, await a());
    instances.rate = '50000.00';
    expect(receiptOf(await b(authorization))).toMatchObject({ spentMsat: '1000000', leftMsat: '0' });
  });
}
