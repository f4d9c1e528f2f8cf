/** Servers that lie or fail, and answers that are lost: what a payer signs then. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { payer } from '../../../../../src/sdk/pay/payer.ts';
import { FakePayee, makePurse } from '../../../../harness/pay/fake-payee.ts';
import { errorOf } from '../../../../harness/pay/market.ts';

const QUOTE = 'https://api.example/quote';

function stall() {
  const server = new FakePayee({ priceMsat: 250n });
  return { server, ...payer({ purse: makePurse(), fetch: server.fetch }) };
}

describe('a total that the payer has not signed', () => {
  it.each([
    ['with the signature of another total', { totalMsat: '19000000', spentMsat: '19000000' }],
    ['with a signature that is none', { totalMsat: '19000000', signature: '11'.repeat(64), spentMsat: '19000000' }],
    ['above the capacity', { totalMsat: '9000000000', spentMsat: '9000000000' }],
    ['of another channel', { channel: `${'cd'.repeat(32)}:0` }],
  ])('is not adopted: %s', async (_, forged) => {
    const { server, fetch } = stall();
    await fetch(QUOTE);
    server.forge = (state) => ({ ...state, ...forged });
    server.disturb = (request) =>
      server.short(request, [...server.channels.keys()][0]!, [...server.channels.values()][0]!);
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'overcharged' });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'overcharged' });
    expect(server.sums.signedMsat).toBe(250n);
  });
});

describe('a server that takes payments and serves nothing', () => {
  it.each([
    ['says that all of it is spent', (total: string) => total],
    ['says that nothing is spent', () => '0'],
  ])('gets 3 prices at most if it %s', async (_, spent) => {
    const { server, fetch } = stall();
    for (let count = 0; count < 4; count++) await fetch(QUOTE);
    let highestMsat = 0n;
    server.forge = (state) => ({ ...state, spentMsat: spent(state.totalMsat) });
    server.disturb = (request, answer) => {
      answer();
      const [[name, channel] = ['', undefined]] = server.channels;
      if (channel === undefined) return answer();
      if (channel.best.totalMsat > highestMsat) highestMsat = channel.best.totalMsat;
      return server.short(request, name, channel);
    };
    await errorOf(fetch(QUOTE));
    await errorOf(fetch(QUOTE));
    expect(highestMsat).toBeLessThanOrEqual(1_750n);
  });

  it('is not paid again if it took more than it had said', async () => {
    const { server, fetch } = stall();
    server.forgeReceipt = (receipt) => ({ ...receipt, spentMsat: '251' });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'overcharged', money: 'paid', paidMsat: 250n });
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'overcharged' });
    expect(server.sums.signedMsat).toBe(250n);
  });
});

describe('a channel that the server does not know any more', () => {
  it('is shown to it again', async () => {
    const { server, fetch } = stall();
    await fetch(QUOTE);
    server.channels.clear();
    expect((await fetch(QUOTE)).status).toBe(200);
  });

  it.each(['session/channel-not-found', 'session/closing', 'verification-failed'] as const)(
    'is forgotten if it is not taken: %s',
    async (problem) => {
      const { server, fetch } = stall();
      await fetch(QUOTE);
      server.refuses = problem;
      expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'channel_unusable', money: 'nothing' });
      const asked = server.requests.length;
      expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'channel_unusable' });
      // The second request only finds out whether it costs something.
      expect(server.requests.length).toBe(asked + 1);
    },
  );
});

describe('a lost answer', () => {
  it('is asked for again, and paid once', async () => {
    const { server, fetch } = stall();
    let isLost = false;
    server.disturb = (request, answer) => {
      const response = answer();
      if (isLost || !request.headers.has('authorization')) return response;
      isLost = true;
      throw new TypeError('fetch failed');
    };
    expect((await fetch(QUOTE)).payment).toMatchObject({ msat: 250n });
    expect([server.served, server.sums.signedMsat]).toEqual([1, 250n]);
  });

  it.each([
    ['that was served', true],
    ['that was not served', false],
  ])('of a request %s leaves no gap once the server answers again', async (_, isServed) => {
    const { server, fetch } = stall();
    await fetch(QUOTE);
    server.disturb = (request, answer) => {
      if (isServed && request.headers.has('authorization')) answer();
      throw new TypeError('fetch failed');
    };
    expect(await errorOf(fetch(QUOTE))).toMatchObject({ code: 'answer_lost', paidMsat: 250n });
    server.disturb = (_, answer) => answer();
    for (let count = 0; count < 3; count++) await fetch(QUOTE);
    const spentMsat = isServed ? 1_250n : 1_000n;
    expect(server.sums).toEqual({ signedMsat: spentMsat, spentMsat });
  });
});

it('follows a price that has changed, and signs no more than the server said', async () => {
  const { server, fetch } = stall();
  await fetch(QUOTE);
  server.options = { priceMsat: 700n };
  expect((await fetch(QUOTE)).payment).toMatchObject({ msat: 700n });
  server.options = { priceMsat: 100n };
  expect((await fetch(QUOTE)).payment).toMatchObject({ msat: 100n });
  expect(server.sums).toEqual({ signedMsat: 1_650n, spentMsat: 1_050n });
});
