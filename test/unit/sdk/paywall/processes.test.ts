/** Paywalls that share a folder. They talk over its socket, whether they are in one process or in several. */
// @module-tag long
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { FetchHandler, Paywall, PaywallOptions, Price } from '../../../../src/sdk/paywall/paywall.ts';
import { LocalServed } from '../../../../src/sdk/paywall/visit/local-served.ts';
import { payFor, receiptOf, sell, Shop, type Ask } from '../../../harness/paywall/shop.ts';
import { openStream } from '../../../harness/paywall/stream-payer.ts';

const shop = new Shop();
let paywalls: Paywall[];
let leader: Paywall;

beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(() => {
  leader = shop.open();
  paywalls = [leader];
});
afterEach(async () => {
  for (const pay of paywalls.toReversed()) await pay.close();
});

/** Opens one more paywall on the folder, and sells there. */
function follow(price: Price, handler?: FetchHandler, options?: Partial<PaywallOptions>): Ask {
  paywalls.push(shop.reopen(options));
  return sell(shop, price, handler);
}

/** Buys a credit of 10,000 msat. */
const buy = async (ask: Ask): Promise<string> => payFor(shop, await ask(undefined, { prefer: 'credit-msat=10000' }));

/** Asks for something that costs 1 msat, and says what was left before. */
const leftMsat = async (authorization: string): Promise<number> =>
  Number(receiptOf(await sell(shop, { msat: 1n })(authorization)).leftMsat) + 1;

/** An answer that a test writes part by part. */
function writtenAnswer() {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const writer = writable.getWriter();
  return {
    response: new Response(readable),
    write: (bytes: number) => void writer.write(new Uint8Array(bytes)),
    end: () => void writer.close(),
  };
}

function gate() {
  let open = (): void => {};
  return { opened: new Promise<void>((resolve) => (open = resolve)), open };
}

describe('paywalls on one folder', () => {
  it('run handlers for exactly as many requests as a credit pays for', async () => {
    let served = 0;
    const handler = () => new Response(String(++served));
    const asks = [
      sell(shop, { msat: 250n }, handler),
      follow({ msat: 250n }, handler),
      follow({ msat: 250n }, handler),
    ];
    const authorization = await buy(asks[1]!);
    const answers = await Promise.all(Array.from({ length: 60 }, (_, index) => asks[index % 3]!(authorization)));
    expect([answers.filter(({ ok }) => ok).length, served]).toEqual([40, 40]);
  });

  it('take each total of a stream channel once', async () => {
    const asks = [sell(shop, { msat: 1_000n }), follow({ msat: 1_000n })];
    const payer = await openStream(asks[1]!, 1_000n);
    const answers = await Promise.all(Array.from({ length: 8 }, (_, index) => asks[index % 2]!(payer.pay(4_000n))));
    expect(answers.filter(({ ok }) => ok)).toHaveLength(3);
  });

  it('give a repeated request the answer that another one gave', async () => {
    const first = follow({ msat: 250n }, () => new Response('first'));
    const second = follow({ msat: 250n }, () => new Response('second'));
    const authorization = await buy(first);
    await first(authorization, { 'idempotency-key': 'a' });
    expect(await (await second(authorization, { 'idempotency-key': 'a' })).text()).toBe('first');
    expect(await leftMsat(authorization)).toBe(9_750);
  });

  it('let a paused answer go on when another one is paid', async () => {
    const price = { msatPerByte: 1n };
    const atLeader = sell(shop, price);
    const payer = await openStream(sell(shop, { msat: 1_000n }), 1_000n);
    const answer = await follow(price, () => new Response(new Uint8Array(5_000)))(payer.pay(3_000n));
    const reader = answer.body!.getReader();
    expect((await reader.read()).value).toHaveLength(2_000);
    await atLeader(payer.pay(6_000n, { ahead: true }));
    expect((await reader.read()).value).toHaveLength(3_000);
  });

  it('charge nothing for a handler that fails, or charges above its maximum', async () => {
    const ask = follow({ maxMsat: 10_000n }, (_request, meter) => {
      meter.charge(6_000n);
      meter.charge(6_000n);
      return new Response('42');
    });
    const authorization = await buy(ask);
    await expect(ask(authorization)).rejects.toMatchObject({ code: 'paywall_charge' });
    expect(await leftMsat(authorization)).toBe(10_000);
  });

  it('free what a follower had reserved when it ends', async () => {
    const [atLeader, handling] = [sell(shop, { msat: 10_000n }), gate()];
    const ask = follow({ msat: 10_000n }, () => (handling.open(), new Promise<Response>(() => {})));
    const authorization = await buy(ask);
    void ask(authorization);
    await handling.opened;
    expect((await atLeader(authorization)).status).toBe(402);
    await shop.close();
    await expect.poll(async () => (await atLeader(authorization)).status).toBe(200);
  });

  it("tell the developer why a follower's answer could not be charged", async () => {
    const ask = follow({ msat: 250n });
    const authorization = await buy(ask);
    const begin = vi.spyOn(LocalServed.prototype, 'begin').mockRejectedValueOnce(new Error('the ledger broke'));
    const { status } = await ask(authorization).finally(() => begin.mockRestore());
    expect([status, shop.problems.map(({ message }) => message)]).toEqual([503, ['the ledger broke']]);
  });

  it('sell nothing for another shop, and say why', async () => {
    const ask = follow({ msat: 250n }, undefined, { name: 'other' });
    const waiting = ask();
    await expect.poll(() => shop.problems.map(({ code }) => code)).toEqual(['paywall_in_use']);
    expect(shop.problems[0]?.message).toMatch(/sells for the shop "paywall" .* this one for the shop "other"/);
    await leader.close();
    expect((await waiting).headers.get('www-authenticate')).toContain('realm="other"');
  });

  it.runIf(process.platform === 'linux')('find each other in a folder with a long path', async () => {
    const folder = join(shop.folder, 'deep'.repeat(40));
    const authorization = await buy(follow({ msat: 250n }, undefined, { folder }));
    expect((await follow({ msat: 250n }, undefined, { folder })(authorization)).status).toBe(200);
    expect(statSync(join(folder, 'paywall.sock')).mode & 0o777).toBe(0o600);
  });
});

describe.each([
  ['with', { 'idempotency-key': 'a' }],
  ['without', {}],
])('when the leader ends, a request %s a key at a follower', (_name, headers) => {
  it('gets its answer, and is charged once', async () => {
    const [handling, done] = [gate(), gate()];
    const ask = follow({ msat: 250n }, async () => (handling.open(), await done.opened, new Response('42')));
    const authorization = await buy(ask);
    const answer = ask(authorization, headers);
    await handling.opened;
    await leader.close();
    done.open();
    expect(await (await answer).text()).toBe('42');
    expect(await leftMsat(authorization)).toBe(9_750);
  });

  it('gets its answer though its handler has removed the credential', async () => {
    const [handling, done] = [gate(), gate()];
    const ask = follow({ msat: 250n }, async (request) => {
      request.headers.delete('authorization');
      handling.open();
      await done.opened;
      return new Response('42');
    });
    const answer = ask(await buy(ask), headers);
    await handling.opened;
    await leader.close();
    done.open();
    expect((await answer).status).toBe(200);
  });

  it.each([
    ['by the byte', { msatPerByte: 1n }],
    ['as its handler says', { maxMsat: 5_000n }],
  ])('goes on with an answer that costs %s, and pays for each part once', async (_unit, price) => {
    const { response, write, end } = writtenAnswer();
    let charge = (_amountMsat: bigint): void => {};
    const ask = follow(price, (_request, meter) => {
      if ('maxMsat' in price) charge = (amountMsat) => meter.charge(amountMsat);
      charge(1_000n);
      return response;
    });
    const authorization = await buy(ask);
    const reader = (await ask(authorization, headers)).body!.getReader();
    charge(500n);
    write(1_500);
    await reader.read();
    await leader.close();
    charge(700n);
    write(700);
    end();
    expect([(await reader.read()).value?.length, (await reader.read()).done]).toEqual([700, true]);
    expect(await leftMsat(authorization)).toBe(7_800);
  });

  it('goes on with an answer that costs by the second', async () => {
    const { response, write, end } = writtenAnswer();
    const ask = follow({ msatPerSecond: 100n }, () => response);
    const authorization = await buy(ask);
    const answer = await ask(authorization, headers);
    await leader.close();
    write(10);
    end();
    expect((await answer.arrayBuffer()).byteLength).toBe(10);
    // Nothing stays reserved.
    const rest = sell(shop, { msat: BigInt((await leftMsat(authorization)) - 1) });
    expect(receiptOf(await rest(authorization)).leftMsat).toBe('0');
  });
});
