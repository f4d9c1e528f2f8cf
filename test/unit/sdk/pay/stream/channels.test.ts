/** Stream channels of the payer's node: found, opened, and left for credit where they do not work. */
import { describe, expect, it, vi } from 'vitest';
import { payer, type PayerOptions } from '../../../../../src/sdk/pay/payer.ts';
import { FakePayee, makePurse } from '../../../../harness/pay/fake-payee.ts';
import { FakeSeller } from '../../../../harness/pay/fake-seller.ts';
import { FakeWallet } from '../../../../harness/pay/fake-wallet.ts';

const QUOTE = 'https://api.example/quote';

/** A payer with a node, and a server that takes credit and stream channels. */
function market(more: Partial<PayerOptions> = {}) {
  const wallet = new FakeWallet();
  const seller = new FakeSeller({ priceMsat: 250n });
  const server = new FakePayee({ priceMsat: 250n, seller });
  return { wallet, seller, server, ...payer({ node: wallet, fetch: server.fetch, ...more }) };
}

describe('a payer with a node', () => {
  it('uses the channel that the node has, also for requests at the same time', async () => {
    const { wallet, server, fetch } = market();
    wallet.purse = makePurse();
    await Promise.all(Array.from({ length: 10 }, () => fetch(QUOTE)));
    const { payment } = await fetch(QUOTE);
    expect(payment).toMatchObject({ msat: 250n, channel: `${'ab'.repeat(32)}:0` });
    expect([wallet.paidMsat, server.sums.signedMsat]).toEqual([0n, 2_750n]);
    expect(wallet.calls).toEqual(['findstream']);
  });

  it('pays by credit where there is none, and while it is not confirmed', async () => {
    const { wallet, server, seller, fetch } = market();
    wallet.purse = makePurse();
    server.refuses = 'session/unconfirmed';
    for (let count = 0; count < 3; count++) expect((await fetch(QUOTE)).payment?.channel).toBeUndefined();
    expect([wallet.paidMsat, seller.served, server.sums.signedMsat]).toEqual([1_000n, 3, 0n]);
  });

  it.each(['session/channel-not-found', 'session/closing'] as const)(
    'forgets a channel that the server does not take, and pays by credit: %s',
    async (problem) => {
      const { wallet, server, fetch } = market();
      wallet.purse = makePurse();
      await fetch(QUOTE);
      server.refuses = problem;
      for (let count = 0; count < 3; count++) expect((await fetch(QUOTE)).status).toBe(200);
      expect([wallet.paidMsat, server.sums.signedMsat]).toEqual([1_000n, 250n]);
    },
  );

  it('pays the rest by credit when the channel is used up', async () => {
    const { wallet, server, seller, fetch } = market();
    wallet.purse = makePurse({ capacitySat: 355n });
    for (let count = 0; count < 6; count++) await fetch(QUOTE);
    expect([server.sums.signedMsat, seller.served, wallet.paidMsat]).toEqual([1_000n, 2, 1_000n]);
  });

  it('has the node open a channel once the server got 10,000 sat, if it may', async () => {
    const { wallet, server, fetch } = market({ streamSat: 20_000n, budget: { perDaySat: 50_000n } });
    await fetch(QUOTE);
    expect(wallet.funded).toEqual([]);
    vi.useFakeTimers({ now: Date.now() + 61_000, toFake: ['Date'] });
    try {
      for (const bought of wallet.bought.values()) {
        Object.assign(bought, { amountMsat: 10_000_000n, leftMsat: 0n });
      }
      for (let count = 0; count < 4; count++) await fetch(QUOTE);
      expect(wallet.funded).toEqual([
        expect.objectContaining({ payee: 'https://api.example/quote', blocks: 2_016, capacitySat: 20_000n }),
      ]);
      expect((await fetch(QUOTE)).payment).toMatchObject({ msat: 250n, channel: `${'ab'.repeat(32)}:0` });
      expect(server.sums.signedMsat).toBeGreaterThan(0n);
    } finally {
      vi.useRealTimers();
    }
  });

  it('has only one opened if the answer of the node is lost, and finds it later', async () => {
    const { wallet, fetch } = market({ streamSat: 20_000n, budget: { perDaySat: 50_000n } });
    const { fundstream } = wallet;
    wallet.fundstream = async (input) => {
      await fundstream.call(wallet, input);
      throw new TypeError('fetch failed');
    };
    await fetch(QUOTE);
    for (const bought of wallet.bought.values()) Object.assign(bought, { amountMsat: 10_000_000n, leftMsat: 0n });
    vi.useFakeTimers({ toFake: ['Date'] });
    try {
      for (let minutes = 0; minutes < 3; minutes++) {
        vi.setSystemTime(Date.now() + 61_000);
        for (let count = 0; count < 4; count++) await fetch(QUOTE);
      }
      expect((await fetch(QUOTE)).payment?.channel).toBeDefined();
      expect(wallet.funded.length).toBe(1);
    } finally {
      vi.useRealTimers();
    }
  });

  it('opens no channel unless its options ask for one', async () => {
    const { wallet, fetch } = market({ budget: { perDaySat: 50_000n } });
    await fetch(QUOTE);
    for (const bought of wallet.bought.values()) bought.amountMsat = 20_000_000n;
    for (let count = 0; count < 4; count++) await fetch(QUOTE);
    expect(wallet.funded).toEqual([]);
  });
});

it('two programs of one node share a channel, or pay by credit where they are in each other’s way', async () => {
  const { wallet, server, seller, fetch } = market();
  wallet.purse = makePurse();
  const programs = [fetch, payer({ node: wallet, fetch: server.fetch }).fetch];
  await Promise.all(
    programs.map(async (send) => {
      for (let count = 0; count < 20; count++) expect((await send(QUOTE)).status).toBe(200);
    }),
  );
  expect(server.served + seller.served).toBe(40);
  expect(server.sums.signedMsat - server.sums.spentMsat).toBeLessThanOrEqual(750n);
});

it('a payer with a purse and a node pays other servers from the node', async () => {
  const { wallet, server, fetch } = market({ purse: makePurse() });
  expect((await fetch(QUOTE)).payment).toMatchObject({ msat: 250n, paidMsat: 250n });
  expect((await fetch('https://other.example/quote')).payment).toMatchObject({ paidMsat: 1_000n });
  expect([wallet.paidMsat, server.sums.signedMsat]).toEqual([1_000n, 250n]);
});
