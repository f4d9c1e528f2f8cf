// @module-tag long
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { invoiceOf, payFor, receiptOf, Shop } from '../../../harness/paywall/shop.ts';
import '../../../harness/property-seed.ts';

const PRICE = 300n;
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());

/** A payer with one credit, who repeats with the same key what it got no answer to. */
class Payer {
  paidMsat = 0n;
  /** The requests that were sent, and those that were answered. */
  readonly sent = new Set<string>();
  readonly answered = new Set<string>();
  #authorization: string | undefined;

  /** Sends requests at once. `isAlive` says whether an answer still reaches the payer. Pays when the credit is used up. */
  async ask(keys: readonly string[], isAlive: () => boolean): Promise<void> {
    let unpaid: Response | undefined;
    const requests = keys.map(async (key) => {
      const answer = await this.#send(key);
      if (!isAlive()) return;
      if (answer.status === 200) this.answered.add(key);
      if (answer.status === 402) unpaid = answer;
    });
    await Promise.allSettled(requests);
    if (unpaid !== undefined) this.#pay(unpaid);
  }

  /** What the shop says of the credit. */
  async leftMsat(): Promise<bigint> {
    const answer = await this.#send('last');
    if (answer.status === 402) return BigInt(((await answer.json()) as { leftMsat: string }).leftMsat);
    this.sent.add('last');
    this.answered.add('last');
    return BigInt(receiptOf(answer).leftMsat ?? -1);
  }

  async open(): Promise<void> {
    this.#pay(await this.#send('first'));
  }

  #pay(unpaid: Response): void {
    this.#authorization = payFor(shop, unpaid);
    this.paidMsat += shop.amountOf(invoiceOf(unpaid));
  }

  #send(key: string): Promise<Response> {
    const quote = shop.pay.fetch({ msat: PRICE, creditMsat: 2_000n }, async () => {
      await Promise.resolve();
      return new Response('quote', { status: isBroken(key) ? 500 : 200 });
    });
    const authorization = this.#authorization;
    const headers = { 'idempotency-key': key, ...(authorization !== undefined && { authorization }) };
    return quote(new Request('http://localhost/', { headers }));
  }
}

/** The handler fails for some requests. */
const isBroken = (key: string): boolean => key.endsWith('7');

/** The numbers of requests that are sent at once. A number that comes again repeats a request. */
const batch = fc.array(fc.integer({ min: 0, max: 30 }), { minLength: 1, maxLength: 12 });
/** After so many turns of the event loop the app crashes. */
const step = fc.record({ batch, crashAfter: fc.option(fc.integer({ min: 0, max: 6 })) });

describe('a payer and a shop that crashes', () => {
  it('agree: all answers were paid for, and no request twice', async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(step, { minLength: 3, maxLength: 10 }), async (steps) => {
        shop.open();
        const payer = new Payer();
        await payer.open();
        for (const { batch: numbers, crashAfter } of steps) {
          let hasCrashed = false;
          const keys = numbers.map(String);
          for (const key of keys) if (!isBroken(key)) payer.sent.add(key);
          const answers = payer.ask(keys, () => !hasCrashed);
          if (crashAfter !== null) {
            for (let turn = 0; turn < crashAfter; turn++) await new Promise((resolve) => setImmediate(resolve));
            hasCrashed = true;
            await shop.crash();
          }
          await answers;
        }
        const spentMsat = payer.paidMsat - (await payer.leftMsat());
        expect(spentMsat).toBeLessThanOrEqual(payer.paidMsat);
        expect(spentMsat).toBeGreaterThanOrEqual(PRICE * BigInt(payer.answered.size));
        expect(spentMsat).toBeLessThanOrEqual(PRICE * BigInt(payer.sent.size));
        await shop.close();
      }),
      { numRuns: 15 },
    );
  });
});
