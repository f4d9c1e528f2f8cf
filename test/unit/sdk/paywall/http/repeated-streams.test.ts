import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Meter, Price } from '../../../../../src/sdk/paywall/paywall.ts';
import { payFor, receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

const shop = new Shop();
let server: Server | undefined;
let url: string;
let authorization: string;

beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => void shop.open());
afterEach(async () => {
  server?.closeAllConnections();
  server?.close();
  await shop.close();
});

type Stream = (response: ServerResponse, meter: Meter, run: number) => Promise<void> | void;

/** Serves a stream, and pays 10,000 msat for it. The handler hears how often it ran before. */
async function serve(price: Price, stream: Stream): Promise<void> {
  let run = 0;
  const paid = shop.pay.http({ ...price, creditMsat: 10_000n }, (_request, response, meter) =>
    stream(response, meter, run++),
  );
  server = createServer((request, response) => void paid(request, response)).listen(0);
  await once(server, 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  authorization = payFor(shop, await fetch(url));
}

const ask = (key: string, signal?: AbortSignal): Promise<Response> =>
  fetch(url, { headers: { authorization, 'idempotency-key': key }, ...(signal && { signal }) });

/** Reads the first part of a stream, and hangs up. */
async function hangUp(key: string): Promise<void> {
  const abort = new AbortController();
  const answer = await ask(key, abort.signal);
  await answer.body!.getReader().read();
  abort.abort();
}

/** Asks for something else until all that was charged for the stream is on disk. */
const leftMsat = async (): Promise<number> => Number(receiptOf(await ask(crypto.randomUUID())).leftMsat);

const pause = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Charges 100 msat for each of so many words. */
async function words(response: ServerResponse, meter: Meter, count: number): Promise<void> {
  for (let word = 0; word < count; word++) {
    meter.charge(100n);
    response.write('word ');
    await pause();
  }
}

describe('a repeated request for a stream', () => {
  it('is charged only for what the first answer did not cost', async () => {
    await serve({ maxMsat: 1_000n }, async (response, meter, run) => {
      // The first answer never ends: its client hangs up.
      await words(response, meter, run === 0 ? 3 : run === 1 ? 5 : 0);
      if (run > 0) response.end();
    });
    await hangUp('a');
    expect(await (await ask('a')).text()).toBe('word '.repeat(5));
    expect(await leftMsat()).toBe(9_500);
  });

  it('is not free because the first one was given up at once', async () => {
    await serve({ maxMsat: 1_000n }, async (response, meter, run) => {
      response.flushHeaders();
      if (run === 0) response.write('nothing was charged yet');
      else {
        await words(response, meter, run === 1 ? 7 : 0);
        response.end();
      }
    });
    await hangUp('a');
    await (await ask('a')).text();
    expect(await leftMsat()).toBe(9_300);
  });

  it('ends the first answer, so that nobody hears both for one price', async () => {
    let first: ServerResponse | undefined;
    await serve({ maxMsat: 1_000n }, async (response, meter, run) => {
      first ??= response;
      await words(response, meter, 2);
      if (run > 0) response.end();
    });
    const reader = (await ask('a')).body!.getReader();
    await reader.read();
    await (await ask('a')).text();
    first?.write('more');
    await expect(
      (async () => {
        while (!(await reader.read()).done);
      })(),
    ).rejects.toThrow('terminated');
  });

  it('runs its handler three times more, and then no longer', async () => {
    await serve({ maxMsat: 1_000n }, async (response, meter, run) => {
      await words(response, meter, run < 4 ? 2 : 0);
      response.end();
    });
    const statuses: number[] = [];
    for (let i = 0; i < 5; i++) {
      const answer = await ask('a');
      await answer.text();
      statuses.push(answer.status);
    }
    expect(statuses).toEqual([200, 200, 200, 200, 409]);
    expect(await leftMsat()).toBe(9_800);
  });

  it('costs nothing more by the byte until it is longer than the first', async () => {
    await serve({ msatPerByte: 1n }, (response, _meter, run) => {
      response.write('x'.repeat(run === 0 ? 3_000 : 4_000));
      if (run > 0) response.end();
    });
    await hangUp('a');
    expect(await (await ask('a')).text()).toHaveLength(4_000);
    expect(Number(receiptOf(await ask('b')).leftMsat)).toBe(6_000);
  });
});
