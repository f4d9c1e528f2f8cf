// @module-tag long
import { describe, expect, it } from 'vitest';
import { payer } from '../../../../../src/sdk/pay/payer.ts';
import { FakePayee, makePurse, type FakePayeeOptions } from '../../../../harness/pay/fake-payee.ts';

const FILE = 'https://api.example/file';

function stall(options: Partial<FakePayeeOptions> = {}, perRequestMsat = 5_000_000n) {
  const server = new FakePayee({ priceMsat: 10n, unit: 'byte', bytes: 20_000, ...options });
  /** By how much the signed total was further ahead than 3 units of 1,024 bytes, and than what was spent so far. */
  let excessMsat = 0n;
  server.disturb = (_, answer) => {
    const response = answer();
    const { signedMsat, spentMsat } = server.sums;
    const mayMsat = spentMsat > 30_720n ? spentMsat : 30_720n;
    if (signedMsat - spentMsat - mayMsat > excessMsat) excessMsat = signedMsat - spentMsat - mayMsat;
    return response;
  };
  const purse = makePurse();
  return {
    server,
    excessMsat: () => excessMsat,
    ...payer({ purse, fetch: server.fetch, budget: { perRequestMsat } }),
  };
}

describe('an answer that costs by the byte, paid through a stream channel', () => {
  it('is paid ahead while it flows, and at its end for what it cost', async () => {
    const { server, fetch, excessMsat } = stall();
    const response = await fetch(FILE);
    expect((await response.arrayBuffer()).byteLength).toBe(20_000);
    expect(response.payment).toMatchObject({ msat: 200_000n, paidMsat: 200_000n });
    expect(server.sums.spentMsat).toBe(200_000n);
    expect(excessMsat()).toBe(0n);
  });

  it('is not paid ahead beyond its end, if the server says how long it is', async () => {
    const { server, fetch } = stall();
    const { disturb } = server;
    server.disturb = async (request, answer) => {
      const response = await disturb(request, answer);
      if (request.method === 'GET' && response.ok) response.headers.set('content-length', '20000');
      return response;
    };
    await (await fetch(FILE)).arrayBuffer();
    expect(server.sums).toEqual({ signedMsat: 200_000n, spentMsat: 200_000n });
  });

  it('leaves the channel in order for other requests', async () => {
    const { server, fetch } = stall({ bytes: 5_000 });
    await Promise.all([1, 2, 3].map(async () => (await fetch(FILE)).arrayBuffer()));
    server.options = { priceMsat: 250n };
    expect((await fetch('https://api.example/quote')).payment).toMatchObject({ msat: 250n });
    expect(server.sums.spentMsat).toBe(150_250n);
  });

  it('ends when it has cost as much as a request may', async () => {
    const { server, fetch } = stall({}, 50_000n);
    const response = await fetch(FILE);
    await expect(response.arrayBuffer()).rejects.toMatchObject({ code: 'too_dear', money: 'paid' });
    expect(server.sums.signedMsat).toBeLessThanOrEqual(50_000n);
  });

  it('costs nothing more when the reader leaves', async () => {
    const { server, fetch } = stall();
    const response = await fetch(FILE);
    const reader = response.body?.getReader();
    await reader?.read();
    await reader?.cancel();
    expect(response.payment?.msat).toBe(server.sums.spentMsat);
    expect(server.sums.signedMsat).toBeLessThanOrEqual(40_000n);
  });
});
