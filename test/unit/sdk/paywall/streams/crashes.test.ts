// @module-tag long
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { spendableMsat } from '../../../../../machines/stream/terms.ts';
import { receiptOf, sell, Shop } from '../../../../harness/paywall/shop.ts';
import { openStream, problemOf } from '../../../../harness/paywall/stream-payer.ts';
import '../../../../harness/property-seed.ts';

const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());

/** What a payer sends at once: totals in any order, some of them again, and answers that it never hears. */
const batch = fc.array(fc.integer({ min: 0, max: 25 }), { minLength: 1, maxLength: 12 });

describe('payments at once, out of order, repeated and lost', () => {
  it('never buy more than is signed, and never sign more than the channel has', async () => {
    const PRICE = 1_000_000n;
    await fc.assert(
      fc.asyncProperty(fc.array(batch, { minLength: 1, maxLength: 5 }), async (batches) => {
        shop.open();
        const ask = sell(shop, { msat: PRICE });
        const payer = await openStream(ask, PRICE);
        const mostMsat = spendableMsat(payer.terms);
        const last = payer.sign(mostMsat);
        let signedMsat = PRICE;
        let answers = 1n;
        for (const totals of batches) {
          const responses = totals.map((units) => {
            const totalMsat = BigInt(units) * PRICE;
            if (totalMsat > mostMsat) return ask(payer.present({ ...last, totalMsat }));
            if (totalMsat > signedMsat) signedMsat = totalMsat;
            return ask(payer.pay(totalMsat));
          });
          for (const { status } of await Promise.all(responses)) if (status === 200) answers++;
          expect(answers * PRICE).toBeLessThanOrEqual(signedMsat);
        }
        // All that is signed can be spent.
        while (answers * PRICE < signedMsat) {
          const receipt = receiptOf(await ask(payer.pay(signedMsat)));
          answers++;
          expect(receipt).toMatchObject({
            authorizedMsat: String(signedMsat),
            leftMsat: String(signedMsat - answers * PRICE),
          });
        }
        expect((await ask(payer.pay(signedMsat))).status).toBe(402);
        await shop.close();
      }),
      { numRuns: 25 },
    );
  });
});

describe('a payer and a shop that crashes', () => {
  it('agree: the node can take what was answered for, and no request is paid twice', async () => {
    const PRICE = 700n;
    const step = fc.record({ batch, crashAfter: fc.option(fc.integer({ min: 0, max: 6 })) });
    await fc.assert(
      fc.asyncProperty(fc.array(step, { minLength: 3, maxLength: 8 }), async (steps) => {
        shop.open();
        const payer = await openStream(sell(shop, { msat: PRICE }), PRICE);
        const send = (authorization: string, key = 'last'): Promise<Response> =>
          sell(shop, { msat: PRICE })(authorization, { 'idempotency-key': key });
        const sent = new Set(['first']);
        const answered = new Set(['first']);
        for (const { batch: numbers, crashAfter } of steps) {
          let hasCrashed = false;
          const answers = numbers.map(String).map(async (key) => {
            sent.add(key);
            const { status } = await send(payer.pay(PRICE * BigInt(sent.size)), key);
            if (!hasCrashed && status === 200) answered.add(key);
          });
          if (crashAfter !== null) {
            for (let turn = 0; turn < crashAfter; turn++) await new Promise((resolve) => setImmediate(resolve));
            hasCrashed = true;
            await shop.crash();
          }
          await Promise.allSettled(answers);
        }
        const signedMsat = PRICE * BigInt(sent.size);
        // Requests whose answers were lost may have cost nothing. Then more can be bought.
        let status = 200;
        for (let more = 0; status === 200; more++) {
          const key = `more ${more}`;
          ({ status } = await send(payer.pay(signedMsat), key));
          if (status === 200) answered.add(key);
        }
        const { spentMsat } = await problemOf(await send(payer.pay(signedMsat)));
        expect(BigInt(String(spentMsat))).toBeGreaterThanOrEqual(PRICE * BigInt(answered.size));
        expect(BigInt(String(spentMsat))).toBeLessThanOrEqual(signedMsat);
        await shop.close();
        const { paidMsat = 0n } = shop.streams.channels.get(payer.channel) ?? {};
        expect(paidMsat).toBeGreaterThanOrEqual(BigInt(String(spentMsat)));
        expect(paidMsat).toBeLessThanOrEqual(signedMsat);
      }),
      { numRuns: 15 },
    );
  });
});
