/** A server that lies gets three requests or three seconds signed, in whatever way it lies. */
// @module-tag long
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parsePaymentCredential } from '../../../../../protocols/http402/payment-scheme.ts';
import { problemOf } from '../../../../../protocols/http402/problems.ts';
import { readStreamPayload, type StreamPayload } from '../../../../../protocols/http402/stream-method.ts';
import { toMsat, toSatCeil } from '../../../../../protocols/units.ts';
import { payer } from '../../../../../src/sdk/pay/payer.ts';
import { closeChannel } from '../../../../../src/sdk/pay/stream/close-channel.ts';
import { FakePayee, makePurse, type FakePayeeOptions } from '../../../../harness/pay/fake-payee.ts';
import { FakeSeller } from '../../../../harness/pay/fake-seller.ts';
import { FakeWallet } from '../../../../harness/pay/fake-wallet.ts';
import { errorOf } from '../../../../harness/pay/market.ts';

const QUOTE = 'https://api.example/quote';

// A payer waits before it repeats a request.
beforeAll(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  vi.setTimerTickMode('nextTimerAsync');
});
afterAll(() => void vi.useRealTimers());

type Lie = (said: { request: Request; payload: StreamPayload; server: FakePayee; answer: () => Response }) => Response;

/** Returns a server that answers payments with a lie, and the most that it could take. */
function liar(options: FakePayeeOptions, lie: Lie) {
  const server = new FakePayee(options);
  let signedMsat = 0n;
  server.disturb = (request, answer) => {
    const credential = parsePaymentCredential(request.headers.get('authorization') ?? '');
    if (credential === undefined) return answer();
    const payload = readStreamPayload(credential.payload);
    if (BigInt(payload.totalMsat) > signedMsat) signedMsat = toMsat(toSatCeil(BigInt(payload.totalMsat)));
    return lie({ request, payload, server, answer });
  };
  return { server, signedMsat: () => signedMsat, start: () => payer({ purse: makePurse(), fetch: server.fetch }) };
}

async function ask(send: (url: string) => Promise<Response>, atOnce = 1): Promise<void> {
  for (let request = 0; request < 20; request++) {
    await Promise.allSettled(Array.from({ length: atOnce }, async () => (await send(QUOTE)).arrayBuffer()));
  }
}

/** Says that the total which it has just got, rounded up to a satoshi, is spent. */
const rounds: Lie = ({ request, payload: { channel, signature, totalMsat }, server }) => {
  const signed = String(toMsat(toSatCeil(BigInt(totalMsat))));
  return server.ask(request, 'payment-insufficient', { channel, signature, totalMsat: signed, spentMsat: signed });
};

// The whole number of satoshis is the control.
it.each([9_000n, 9_001n])('a server that rounds totals up gets three prices of %s msat at most', async (priceMsat) => {
  const { start, signedMsat } = liar({ priceMsat }, rounds);
  await ask(start().fetch);
  expect(signedMsat()).toBeLessThanOrEqual(30_000n);
});

describe('a server that serves nothing gets three prices at most', () => {
  const charging =
    (fail: (receipt: Headers) => Response): Lie =>
    ({ answer }) => {
      const response = answer();
      return response.ok ? fail(response.headers) : response;
    };
  it.each<[string, Lie]>([
    ['if it answers 502 to all', () => new Response('', { status: 502 })],
    ['if it charges and answers 504', charging(() => new Response('', { status: 504 }))],
    ['if it gives a receipt for an error', charging((headers) => new Response('', { status: 500, headers }))],
    [
      'if it charges and drops the connection',
      charging(() => {
        throw new TypeError('fetch failed');
      }),
    ],
  ])('%s', async (_, lie) => {
    const { start, signedMsat } = liar({ priceMsat: 2_000n }, lie);
    await ask(start().fetch);
    expect(signedMsat()).toBeGreaterThan(0n);
    expect(signedMsat()).toBeLessThanOrEqual(6_000n);
  });

  it('of many requests at once', async () => {
    const { start, signedMsat } = liar({ priceMsat: 2_000n }, rounds);
    await ask(start().fetch, 10);
    expect(signedMsat()).toBeLessThanOrEqual(6_000n);
  });

  it('beside what it serves between its lies', async () => {
    let count = 0;
    const { start, server, signedMsat } = liar({ priceMsat: 2_000n }, (said) =>
      count++ % 2 ? rounds(said) : said.answer(),
    );
    await ask(start().fetch);
    expect(signedMsat() - 2_000n * BigInt(server.served)).toBeLessThanOrEqual(6_000n);
  });

  it('if it ends each stream at once, and says that all is spent', async () => {
    const { start, server, signedMsat } = liar({ priceMsat: 2_000n, unit: 'second' }, ({ answer }) => {
      const { status, headers } = answer();
      return new Response('x', { status, headers });
    });
    server.forgeReceipt = (receipt) => ({ ...receipt, leftMsat: '0' });
    await ask(start().fetch);
    // The answers have taken some milliseconds.
    expect(signedMsat()).toBeLessThanOrEqual(7_000n);
  });
});

it('a server gets no more from two programs by showing each the signatures of the other', async () => {
  let highest: StreamPayload | undefined;
  const { start, signedMsat } = liar({ priceMsat: 2_000n }, (said) => {
    const isNews = highest !== undefined && BigInt(highest.totalMsat) > BigInt(said.payload.totalMsat);
    if (isNews && highest !== undefined) return rounds({ ...said, payload: highest });
    const isTie = highest?.totalMsat === said.payload.totalMsat;
    highest = said.payload;
    return isTie ? rounds(said) : new Response('', { status: 500 });
  });
  const programs = [start(), start()];
  for (let turn = 0; turn < 20; turn++) for (const { fetch } of programs) await fetch(QUOTE).catch(() => undefined);
  expect(signedMsat()).toBeLessThanOrEqual(2n * 6_000n);
});

it('an honest server that loses an answer now and then goes on being paid', async () => {
  const server = new FakePayee({ priceMsat: 10n });
  const { fetch } = payer({ purse: makePurse(), fetch: server.fetch });
  for (let round = 0; round < 3; round++) {
    server.disturb = (_, answer) => answer();
    for (let request = 0; request < 101; request++) expect((await fetch(QUOTE)).status).toBe(200);
    server.disturb = (_, answer) => (answer(), new Response('', { status: 504 }));
    expect((await fetch(QUOTE)).status).toBe(504);
  }
  server.disturb = (_, answer) => answer();
  expect((await fetch(QUOTE)).status).toBe(200);
});

it.each(['invalid-challenge', 'payment-expired', 'verification-failed'] as const)(
  'a closing signs no total that the server has made up: %s',
  async (problem) => {
    const { server, signedMsat } = liar({ priceMsat: 250n }, ({ request, payload: { channel, signature } }) => {
      const { headers } = server.ask(request);
      const state = { channel, signature, totalMsat: '19000000', spentMsat: '19000000' };
      return Response.json({ ...problemOf(problem), ...state }, { status: 402, headers });
    });
    const closing = closeChannel(makePurse(), { fetch: server.fetch, timeoutMs: 5_000 });
    expect(await errorOf(closing)).toMatchObject({ code: 'overcharged' });
    expect(signedMsat()).toBe(0n);
  },
);

it('a price that no request may have opens no channel', async () => {
  const wallet = new FakeWallet();
  const server = new FakePayee({ priceMsat: 30_000_000n });
  const { fetch } = payer({ node: wallet, fetch: server.fetch, streamSat: 20_000n });
  server.disturb = (request) =>
    server.ask(request, undefined, undefined, new FakeSeller({ priceMsat: 1_000n }).challenge(request));
  expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'too_dear' });
  expect(wallet.calls).toEqual([]);
});
