/** Other people's clients buy from a paywall. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fetch402, fetchWithL402, fetchWithMpp } from '@getalby/lightning-tools/402';
import axios from 'axios';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parseReceipt } from '../../protocols/http402/payment-scheme.ts';
import { MemoryTokenStore, PaymentResult, setupL402Interceptor, Wallet } from '../extras/l402.mjs';
import { Mppx } from '../extras/mppx-client.mjs';
import { CountingWallet } from '../harness/http402/counting-wallet.ts';
import { lightningCharge, lightningSession } from '../harness/http402/mppx.ts';
import { Shop } from '../harness/paywall/shop.ts';

let shop: Shop;
let server: Server;
let url: string;
let served = 0;
let wallet: CountingWallet;

beforeAll(async () => {
  shop = new Shop();
  await shop.startNode();
  const listener = shop.open().http({ msat: 400n }, (_request, response) => {
    served++;
    response.end('42');
  });
  server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/quote`;
});
afterAll(async () => {
  server.close();
  server.closeAllConnections();
  await shop.end();
});
beforeEach(() => {
  wallet = new CountingWallet(shop);
  served = 0;
});

/** One payment of 1 sat has served two requests of 400 msat. */
function expectCreditUsed(receipt: unknown): void {
  expect(parseReceipt(String(receipt)).leftMsat).toBe('200');
  expect([wallet.paidMsat, served]).toEqual([[1_000n], 2]);
}

describe('a paywall is paid once, and serves the next request from the credit', () => {
  it.each([
    ['fetch402', fetch402, {}],
    ['fetchWithL402', fetchWithL402, {}],
    // This client reads only the first challenge of a 402. Whoever names the scheme gets that one first.
    ['fetchWithMpp', fetchWithMpp, { 'accept-payment': 'lightning/charge' }],
  ] as const)('by %s of @getalby/lightning-tools', async (_name, pay, headers) => {
    const alby = { payInvoice: async ({ invoice }: { invoice: string }) => ({ preimage: await wallet.pay(invoice) }) };
    const first = await pay(url, { headers }, { wallet: alby });
    expect(await first.text()).toBe('42');
    const { credentials } = first.payment!;
    const second = await pay(url, {}, { wallet: alby, credentials });
    expect(await second.text()).toBe('42');
    expectCreditUsed(second.headers.get('payment-receipt'));
  });

  it('by l402, which finds the credit by itself', async () => {
    class AxiosWallet extends Wallet {
      async payInvoice(invoice: string): Promise<PaymentResult> {
        return new PaymentResult(await wallet.pay(invoice), true);
      }
    }
    const client = axios.create();
    // Its types are those of axios for CommonJS, which TypeScript holds for others.
    setupL402Interceptor(client as never, new AxiosWallet(), new MemoryTokenStore());
    expect((await client.get(url)).data).toBe(42);
    const second = await client.get(url);
    expect(second.data).toBe(42);
    expectCreditUsed(second.headers['payment-receipt']);
  });

  it('by mppx with the intent charge', async () => {
    const credentials: string[] = [];
    const client = Mppx.create({ methods: [lightningCharge(wallet)], polyfill: false });
    client.on('credential.created', ({ credential }) => void credentials.push(credential));
    expect(await (await client.fetch(url)).text()).toBe('42');
    const second = await client.fetch(url, { headers: { authorization: credentials[0]! } });
    expect(await second.text()).toBe('42');
    expectCreditUsed(second.headers.get('payment-receipt'));
  });

  it('by mppx with the intent session, which finds the credit by itself', async () => {
    const client = Mppx.create({ methods: [lightningSession(wallet)], polyfill: false });
    expect(await (await client.fetch(url)).text()).toBe('42');
    const second = await client.fetch(url);
    expect(await second.text()).toBe('42');
    expectCreditUsed(second.headers.get('payment-receipt'));
  });
});
