/** The payer before Runnel's own paywall, without sockets between them. */
// @module-tag long
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { payer, type Payer } from '../../../../../src/sdk/pay/payer.ts';
import { closeChannel } from '../../../../../src/sdk/pay/stream/close-channel.ts';
import { streamOfferOf } from '../../../../../src/sdk/pay/stream/stream-offer.ts';
import type { FetchHandler, PriceOf } from '../../../../../src/sdk/paywall/paywall.ts';
import { makePurse } from '../../../../harness/pay/fake-payee.ts';
import { Shop } from '../../../../harness/paywall/shop.ts';

const URL = 'http://localhost/quote';
const shop = new Shop();
beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(() => shop.close());

interface Visitors {
  readonly purse: string;
  readonly fetch: typeof globalThis.fetch;
  /** Returns another program with the same purse. */
  readonly visit: () => Payer;
}

/** Sells something, and returns payers with a channel to the shop. */
async function sell(price: PriceOf<Request>, handler: FetchHandler = () => new Response('42')): Promise<Visitors> {
  const paid = shop.pay.fetch(price, handler);
  const fetch: typeof globalThis.fetch = (input, init) => paid(new Request(input as string, init));
  const { payeeKey, payeeSalt } = streamOfferOf(await fetch(URL))!.terms;
  const purse = makePurse({ payee: URL, payeeKey, payeeSalt });
  return { purse, fetch, visit: () => payer({ purse, fetch, budget: { perRequestMsat: 5_000_000n } }) };
}

/** What the shop has to get of the only channel. */
const dueMsat = async (): Promise<bigint | undefined> => {
  await shop.close();
  return [...shop.streams.channels.values()][0]?.paidMsat;
};

describe('a paywall', () => {
  it('gets one signature a request, also from many at once and after a restart', async () => {
    const { visit } = await sell({ msat: 250n });
    for (const { fetch } of [visit(), visit(), visit()]) {
      const answers = await Promise.all(Array.from({ length: 12 }, () => fetch(URL)));
      expect(answers.map(({ status }) => status)).toEqual(Array.from({ length: 12 }, () => 200));
      expect((await fetch(URL)).payment).toMatchObject({ msat: 250n });
    }
    expect((await visit().fetch(URL)).payment?.leftMsat).toBe(19_646_000n - 40n * 250n);
    expect(await dueMsat()).toBe(10_000n);
  });

  it('gets what a request cost in the end, if that is less than it could have', async () => {
    const { visit } = await sell({ maxMsat: 5_000n }, (_, meter) => {
      meter.charge(700n);
      return new Response('42');
    });
    const { fetch } = visit();
    for (let count = 0; count < 10; count++) {
      const answer = await fetch(URL);
      expect([await answer.text(), answer.payment?.msat]).toEqual(['42', 700n]);
    }
    expect(await dueMsat()).toBeLessThanOrEqual(7_000n + 5_000n);
  });

  it('is paid ahead for an answer that costs by the byte', async () => {
    const { visit } = await sell({ msatPerByte: 2n }, () => new Response('x'.repeat(60_000)));
    const { fetch } = visit();
    const answer = await fetch(URL);
    expect((await answer.text()).length).toBe(60_000);
    expect(answer.payment).toMatchObject({ msat: 120_000n });
    expect((await (await fetch(URL)).text()).length).toBe(60_000);
    expect((await dueMsat())! - 240_000n).toBeLessThan(3n * 2_048n);
  });

  it('is paid ahead for an answer that costs by the second, until its reader leaves', async () => {
    const live = (): ReadableStream<Uint8Array> => {
      let timer: ReturnType<typeof setInterval>;
      return new ReadableStream({
        start: (controller) => void (timer = setInterval(() => controller.enqueue(new Uint8Array(10)), 50)),
        cancel: () => clearInterval(timer),
      });
    };
    const { visit } = await sell({ msatPerSecond: 1_000n }, () => new Response(live()));
    const answer = await visit().fetch(URL);
    const reader = answer.body!.getReader();
    while (answer.payment!.msat < 2_500n) await reader.read();
    await reader.cancel();
    const { msat } = answer.payment!;
    expect(msat).toBeLessThan(4_000n);
    expect((await dueMsat())! - msat).toBeLessThan(3_000n);
  });

  it('closes a channel for what was spent, and then takes no payments by it', async () => {
    const { purse, fetch, visit } = await sell({ msat: 1_500n });
    const program = visit();
    for (let count = 0; count < 3; count++) await program.fetch(URL);
    expect(await closeChannel(purse, { fetch, timeoutMs: 5_000 })).toEqual({ spentMsat: 4_500n });
    expect([...shop.streams.closed.values()]).toEqual([4_500n]);
    await expect(program.fetch(URL)).rejects.toMatchObject({ code: 'channel_unusable', money: 'nothing' });
  });
});
