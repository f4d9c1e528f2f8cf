import { Readable } from 'node:stream';
import Fastify, { type FastifyInstance } from 'fastify';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
let app: FastifyInstance;

beforeAll(async () => {
  await shop.startNode();
  shop.open();
});
afterAll(() => shop.end());
beforeEach(() => void (app = Fastify()));
afterEach(() => app.close());

/** Buys the first answer of a path with a payment. */
async function buy(path: string): Promise<Response> {
  const url = (await app.listen({ port: 0 })) + path;
  const refused = await fetch(url);
  expect(refused.status).toBe(402);
  return fetch(url, { headers: { authorization: payFor(shop, refused) } });
}

describe('a Fastify route behind a paywall', () => {
  it('asks for a payment, and serves for it', async () => {
    app.get(
      '/quote/:symbol',
      shop.pay.fastify({ msat: 250n }, async (request) => ({ of: request.params })),
    );
    const answer = await buy('/quote/btc');
    expect(await answer.json()).toEqual({ of: { symbol: 'btc' } });
    expect(answer.headers.get('cache-control')).toBe('private');
    expect(receiptOf(answer)).toMatchObject({ spentMsat: '250', leftMsat: '750' });
  });

  it('may send its answer by itself, with headers and a stream', async () => {
    app.get(
      '/',
      shop.pay.fastify({ msat: 250n }, (_request, reply) => {
        void reply.header('cache-control', 'public, max-age=60').send(Readable.from(['a'.repeat(100_000), 'b']));
      }),
    );
    const answer = await buy('/');
    expect(await answer.text()).toHaveLength(100_001);
    expect(answer.headers.get('cache-control')).toBe('private, max-age=60');
    expect(receiptOf(answer).leftMsat).toBe('750');
  });

  it('is free if it fails, and its error reaches the client', async () => {
    app.get(
      '/',
      shop.pay.fastify({ msat: 250n }, async () => {
        throw new Error('no quote');
      }),
    );
    const answer = await buy('/');
    expect(answer.status).toBe(500);
    expect(await answer.json()).toMatchObject({ message: 'no quote' });
    expect(answer.headers.has('payment-receipt')).toBe(false);
  });

  it('keeps the hooks of the app', async () => {
    app.addHook('onSend', async (_request, reply, payload) => {
      reply.header('x-hook', 'seen');
      return payload;
    });
    app.get(
      '/',
      shop.pay.fastify({ msat: 250n }, async () => 'quote'),
    );
    const answer = await buy('/');
    expect(answer.headers.get('x-hook')).toBe('seen');
    expect(await answer.text()).toBe('quote');
  });
});
