/** Runnel's payer buys from other people's servers. */
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { payer } from '../../src/sdk/pay/payer.ts';
import { Mppx, Transport } from '../extras/mppx-server.mjs';
import { ApertureLike } from '../harness/http402/aperture-like.ts';
import { startAperture } from '../harness/http402/aperture.ts';
import { lightningSeller } from '../harness/http402/mppx.ts';
import { clientOf, textResult } from '../harness/mcp/tools.ts';
import { FakeWallet, sell } from '../harness/pay/fake-wallet.ts';

const SECRET = 'a secret of 32 bytes or somewhat more';
const program = process.env.RUNNEL_APERTURE;

/** One payment buys a token, which serves this program and those after it. */
async function buysOnce(wallet: FakeWallet, url: string): Promise<void> {
  const { fetch, close } = payer({ node: wallet });
  const first = await fetch(url);
  expect(await first.json()).toEqual({ price: 42 });
  expect(first.payment).toMatchObject({ paidMsat: 3_000n, leftMsat: undefined });
  const second = await fetch(url);
  expect(await second.json()).toEqual({ price: 42 });
  await close();
  const later = await payer({ node: wallet }).fetch(url);
  expect(await later.json()).toEqual({ price: 42 });
  expect(wallet.paidMsat).toBe(3_000n);
}

describe('an answer is bought', () => {
  it("from a server of aperture's kind", async () => {
    const wallet = new FakeWallet();
    const aperture = await ApertureLike.start({
      sell: () => sell(3_000n),
      isPaid: (paymentHash) => wallet.bought.has(paymentHash),
    });
    onTestFinished(() => aperture.close());
    await buysOnce(wallet, `${aperture.url}/quotes`);
    // The server's challenge has both names of the scheme, the old one first. A later program first asks for the price.
    expect(aperture.seen.map((authorization) => authorization?.split(' ', 1)[0])).toEqual([
      undefined,
      'L402',
      'L402',
      undefined,
      'L402',
    ]);
  });

  it('from mppx, each for a payment', async () => {
    const { charge } = Mppx.create({
      methods: [lightningSeller(() => sell(3_000n))],
      realm: 'shop',
      secretKey: SECRET,
    });
    const answer = async (request: Request): Promise<Response> => {
      const paid = await charge({ amount: '3', currency: 'sat' })(request);
      return paid.status === 402 ? paid.challenge : paid.withReceipt(Response.json({ price: 42 }));
    };
    const wallet = new FakeWallet();
    const { fetch } = payer({ node: wallet, fetch: (...request) => answer(new Request(...request)) });
    for (const paidMsat of [3_000n, 6_000n]) {
      expect(await (await fetch('https://api.example/quote')).json()).toEqual({ price: 42 });
      expect(wallet.paidMsat).toBe(paidMsat);
    }
  });

  it('from a tool of mppx', async () => {
    const { charge } = Mppx.create({
      methods: [lightningSeller(() => sell(3_000n))],
      realm: 'shop',
      secretKey: SECRET,
      transport: Transport.mcpSdk(),
    });
    const server = new McpServer({ name: 'quotes', version: '1' });
    server.registerTool('quote', { inputSchema: {} }, async (_args, extra) => {
      const paid = await charge({ amount: '3', currency: 'sat' })(extra as never);
      if (paid.status === 402) throw paid.challenge;
      return paid.withReceipt(textResult('42'));
    });
    const wallet = new FakeWallet();
    const callTool = payer({ node: wallet }).tools(await clientOf(server), 'http://localhost');
    expect(await callTool({ name: 'quote' })).toMatchObject({ ...textResult('42'), payment: { paidMsat: 3_000n } });
    expect(wallet.paidMsat).toBe(3_000n);
  });

  // With `mpp` alone, aperture 0.5.0 asks for L402 too, and refuses it once it is paid.
  it.skipIf(program === undefined).each(['l402', 'l402+mpp'])('from aperture with %s', async (scheme) => {
    const aperture = await startAperture(program ?? '', scheme, () => sell(3_000n));
    onTestFinished(() => aperture.stop());
    await buysOnce(new FakeWallet(), `${aperture.url}/quotes`);
  });
});
