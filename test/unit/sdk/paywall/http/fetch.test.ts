import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Meter } from '../../../../../src/sdk/paywall/paywall.ts';
import { payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
beforeAll(async () => {
  await shop.startNode();
  shop.open();
});
afterAll(() => shop.end());

/** Buys credit and asks with it. */
async function buy(handler: (request: Request) => Promise<Response>): Promise<Response> {
  const ask = (headers: Record<string, string>): Request => new Request('http://localhost/', { headers });
  return handler(ask({ authorization: payFor(shop, await handler(ask({}))) }));
}

describe('a handler that charges by itself', () => {
  it('takes what it charged, and frees the rest', async () => {
    const answer = await buy(
      shop.pay.fetch({ maxMsat: 5_000n }, (_request, meter) => {
        meter.charge(300n);
        meter.charge(20n);
        return new Response('done');
      }),
    );
    expect(await answer.text()).toBe('done');
    expect(receiptOf(answer)).toMatchObject({ spentMsat: '320', leftMsat: '4680' });
  });

  it('cannot charge more than the maximum, nor where the price is fixed', async () => {
    const charge = (amountMsat: bigint) => (_request: Request, meter: Meter) => {
      meter.charge(amountMsat);
      return new Response();
    };
    await expect(buy(shop.pay.fetch({ maxMsat: 5_000n }, charge(5_001n)))).rejects.toThrow('maxMsat is 5000');
    await expect(buy(shop.pay.fetch({ maxMsat: 5_000n }, charge(-1n)))).rejects.toThrow('a bigint of 0n or more');
    await expect(buy(shop.pay.fetch({ msat: 5_000n }, charge(1n)))).rejects.toThrow('only a price with maxMsat');
  });

  it('pays for what it streams before the stream ends', async () => {
    const answer = await buy(
      shop.pay.fetch({ maxMsat: 5_000n }, (_request, meter) => {
        const words = ['one ', 'two ', 'three'];
        return new Response(
          new ReadableStream({
            pull(controller) {
              const word = words.shift();
              if (word === undefined) return controller.close();
              meter.charge(100n);
              controller.enqueue(new TextEncoder().encode(word));
            },
          }),
        );
      }),
    );
    expect(await answer.text()).toBe('one two three');
    await shop.close();
    const sold = shop.node.calls.filter(({ name }) => name === 'reportsales').at(-1)?.input as {
      rows: { msat: bigint }[];
    };
    shop.reopen();
    expect(sold.rows.reduce((sum, { msat }) => sum + msat, 0n)).toBe(620n);
  });
});

describe('an answer to a request with an Idempotency-Key', () => {
  async function twice(handler: (request: Request) => Promise<Response>): Promise<readonly Response[]> {
    const authorization = payFor(shop, await handler(new Request('http://localhost/')));
    const ask = () =>
      handler(new Request('http://localhost/', { headers: { authorization, 'idempotency-key': 'once' } }));
    return [await ask(), await ask()];
  }

  it('is kept if it is there at once', async () => {
    let served = 0;
    const answers = await twice(
      shop.pay.fetch({ maxMsat: 5_000n }, (_request, meter) => {
        meter.charge(700n);
        return Response.json({ served: ++served });
      }),
    );
    for (const answer of answers) {
      expect(await answer.json()).toEqual({ served: 1 });
      expect(receiptOf(answer)).toMatchObject({ spentMsat: '700', leftMsat: '4300' });
    }
  });

  it('is made again if it takes longer, at no charge', async () => {
    const answers = await twice(
      shop.pay.fetch({ msat: 700n }, () => {
        const slow = new ReadableStream({
          async start(controller) {
            await new Promise((resolve) => setTimeout(resolve, 20));
            controller.enqueue(new TextEncoder().encode('slow'));
            controller.close();
          },
        });
        return new Response(slow);
      }),
    );
    for (const answer of answers) {
      expect(await answer.text()).toBe('slow');
      expect(receiptOf(answer).leftMsat).toBe('300');
    }
  });
});
