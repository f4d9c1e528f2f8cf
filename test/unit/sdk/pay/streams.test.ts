// @module-tag long
import { describe, expect, it } from 'vitest';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import { market } from '../../../harness/pay/market.ts';

const FILE = 'https://api.example/file';

describe('an answer that costs by the byte', () => {
  it('is topped up while it flows', async () => {
    const { wallet, server, fetch, close } = market(
      { priceMsat: 10n, bytes: 20_000, creditMsat: 30_000n },
      { budget: { perRequestMsat: 500_000n } },
    );
    const response = await fetch(FILE);
    expect(response.payment).toMatchObject({ msat: 0n, paidMsat: 30_000n });
    expect((await response.arrayBuffer()).byteLength).toBe(20_000);
    expect(response.payment?.msat).toBe(200_000n);
    await close();
    expect(response.payment?.paidMsat).toBe(wallet.paidMsat);
    const [leftMsat] = server.credits.values();
    expect(wallet.paidMsat - 200_000n).toBe(leftMsat);
    // A later program finds what is left, whichever payment it is from.
    const later = payer({ node: wallet, fetch: server.fetch });
    expect((await later.credits())[0]?.leftMsat).toBe(leftMsat);
  });

  it('ends when it has cost as much as a request may', async () => {
    const { wallet, server, fetch, close } = market({ priceMsat: 5n, bytes: 20_000, creditMsat: 10_000n });
    const response = await fetch(FILE, {});
    await expect(response.arrayBuffer()).rejects.toThrow(
      /has cost .* sat so far, and the limit per request is 10 sat. 10 sat was paid./,
    );
    await close();
    expect(wallet.paidMsat).toBe(10_000n);
    expect([response.payment?.msat, ...server.credits.values()]).toEqual([10_000n, 0n]);
  });

  it('uses up its credit if no more may be paid', async () => {
    const { wallet, fetch, close } = market(
      { priceMsat: 10n, bytes: 20_000, creditMsat: 30_000n },
      { budget: { perRequestMsat: 500_000n, perDayMsat: 70_000n } },
    );
    const response = await fetch(FILE);
    await expect(response.arrayBuffer()).rejects.toMatchObject({ code: 'budget_exceeded' });
    await close();
    expect([wallet.paidMsat, response.payment?.msat]).toEqual([60_000n, 60_000n]);
  });

  it('is known as such on a route whose price the server has not stated', async () => {
    const { server, fetch, close } = market(
      { priceMsat: 10n, bytes: 5_000, creditMsat: 100_000n },
      { budget: { perRequestMsat: 500_000n } },
    );
    await (await fetch(FILE)).arrayBuffer();
    const response = await fetch('https://api.example/other');
    await response.arrayBuffer();
    await close();
    expect(response.payment?.msat).toBe(50_000n);
    expect(server.served).toBe(2);
  });

  it('costs nothing more when the reader leaves', async () => {
    const { wallet, server, fetch, close } = market(
      { priceMsat: 10n, bytes: 20_000, creditMsat: 30_000n },
      { budget: { perRequestMsat: 500_000n } },
    );
    const response = await fetch(FILE);
    const reader = response.body?.getReader();
    await reader?.read();
    await reader?.cancel();
    await close();
    const [leftMsat = 0n] = server.credits.values();
    expect([wallet.paidMsat, response.payment?.msat]).toEqual([30_000n, 30_000n - leftMsat]);
    expect(leftMsat).toBeGreaterThan(25_000n);
  });

  it('costs no more than a request may, whatever the server says at its end', async () => {
    const { server, fetch } = market({ priceMsat: 1n, bytes: 1_000 }, { creditMsat: 50_000n });
    server.forge = (receipt) => ({ ...receipt, leftMsat: '0' });
    const response = await fetch(FILE);
    await response.arrayBuffer();
    expect([response.payment?.msat, response.payment?.leftMsat]).toEqual([1_000n, 49_000n]);
  });
});
