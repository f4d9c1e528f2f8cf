// @module-tag long
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { payer, PayError } from '../../../../src/sdk/pay/payer.ts';
import type { Paywall } from '../../../../src/sdk/paywall/paywall.ts';
import { exampleOutput } from '../../../harness/api/fake-node.ts';
import { clientOf, textResult, toolServer } from '../../../harness/mcp/tools.ts';
import { FakeWallet, sell } from '../../../harness/pay/fake-wallet.ts';
import { errorOf } from '../../../harness/pay/market.ts';
import { Shop } from '../../../harness/paywall/shop.ts';

const SERVER = 'http://localhost';
const QUOTE = { name: 'quote', arguments: { symbol: 'btc' } };

let shop: Shop;
let pay: Paywall;
let wallet: FakeWallet;
let served: string[];

const refunded = { ...exampleOutput('refund'), feeMsat: 0n };

beforeAll(async () => {
  shop = new Shop({
    invoice: async ({ amountMsat = 0n }) => {
      const createdAt = Math.floor(Date.now() / 1_000);
      const { invoice, paymentHash } = sell(amountMsat);
      return { invoice, paymentHash, amountMsat, status: 'open', createdAt, expiresAt: createdAt + 900 };
    },
    refund: async ({ invoice, amountMsat = 0n }) => {
      wallet.receive(invoice, amountMsat);
      return { ...refunded, amountMsat };
    },
  });
  await shop.startNode();
});
afterAll(() => shop.end());
beforeEach(() => {
  pay = shop.open();
  wallet = new FakeWallet();
  served = [];
});
afterEach(() => shop.close());

describe('a tool that costs money', () => {
  it('is paid, and the next calls take the credit', async () => {
    const callTool = payer({ node: wallet }).tools(await clientOf(toolServer(pay)), `${SERVER}/mcp/`);
    const costs: unknown[] = [];
    for (let i = 0; i < 4; i++) {
      const { content, payment } = await callTool(QUOTE);
      expect(content).toEqual(textResult('42 btc').content);
      costs.push([payment?.paidMsat, payment?.leftMsat]);
    }
    expect(costs).toEqual([
      [1_000n, 600n],
      [0n, 200n],
      [1_000n, 800n],
      [0n, 400n],
    ]);
    expect([...wallet.bought.values()].map(({ url }) => url)).toEqual(Array(2).fill(`${SERVER}/mcp/quote`));
  });

  it('takes the credit that was bought from the same host by HTTP', async () => {
    const page = pay.fetch({ msat: 100n }, () => new Response('page'));
    const { fetch, tools } = payer({ node: wallet, fetch: async (...request) => page(new Request(...request)) });
    await fetch(`${SERVER}/page`);
    const { payment } = await tools(await clientOf(toolServer(pay)), SERVER)(QUOTE);
    expect(payment).toMatchObject({ msat: 400n, leftMsat: 500n, paidMsat: 0n });
  });

  it('is paid on a remote server too', async () => {
    const server = createServer((request, response) => {
      const transport = new StreamableHTTPServerTransport();
      void toolServer(pay)
        .connect(transport as never)
        .then(() => transport.handleRequest(request, response));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`);
    const client = new Client({ name: 'agent', version: '1' });
    await client.connect(new StreamableHTTPClientTransport(url) as never);
    const { payment } = await payer({ node: wallet }).tools(client, url)(QUOTE);
    expect(payment?.leftMsat).toBe(600n);
    await client.close();
    server.close();
    server.closeAllConnections();
  });

  it('is paid once though the first answer is lost', async () => {
    const client = await clientOf(toolServer(pay, served));
    let calls = 0;
    const lossy: Pick<Client, 'callTool'> = {
      callTool: async (...call) => {
        const result = await client.callTool(...call);
        if (++calls === 2) throw Object.assign(new Error('timed out'), { code: -32001 });
        return result;
      },
    };
    const { payment } = await payer({ node: wallet }).tools(lossy, SERVER)(QUOTE);
    expect(payment).toMatchObject({ msat: 400n, leftMsat: 600n });
    expect([served, calls, wallet.paidMsat]).toEqual([['btc'], 3, 1_000n]);
  });

  it('gives back what is left, and is not called for that', async () => {
    const { tools, refund, credits } = payer({
      node: wallet,
      creditMsat: 5_000n,
      fetch: () => Promise.reject(new Error('no HTTP server is there')),
    });
    const { signal } = new AbortController();
    await tools(await clientOf(toolServer(pay, served)), `${SERVER}/mcp`)(QUOTE, undefined, { signal });
    expect(await refund('localhost')).toEqual({ refundedMsat: 4_600n });
    expect([await credits(), served]).toEqual([[], ['btc']]);
  });

  it('is paid if the server asks with an error, as earlier ones do', async () => {
    const client = await clientOf(toolServer(pay));
    const earlier: Pick<Client, 'callTool'> = {
      callTool: async (...call) => {
        const result = await client.callTool(...call);
        const data = result._meta?.['org.paymentauth/payment-required'];
        if (data !== undefined) throw Object.assign(new Error('Payment Required'), { code: -32042, data });
        return result;
      },
    };
    expect((await payer({ node: wallet }).tools(earlier, SERVER)(QUOTE)).payment?.paidMsat).toBe(1_000n);
  });
});

describe('a call', () => {
  it('is refused within the same budget as requests are', async () => {
    const client = await clientOf(toolServer(pay));
    const { tools } = payer({ node: wallet, budget: { perRequestMsat: 300n } });
    const error = await errorOf(tools(client, SERVER)(QUOTE));
    expect(error).toMatchObject({ code: 'too_dear', money: 'nothing' });
    expect(wallet.calls).toEqual([]);
  });

  it('rejects with the error of the client, and is not repeated', async () => {
    const error = Object.assign(new Error('unknown tool'), { code: -32602 });
    let calls = 0;
    const callTool = async (): Promise<never> => {
      calls++;
      throw error;
    };
    await expect(payer({ node: wallet }).tools({ callTool }, SERVER)(QUOTE)).rejects.toBe(error);
    expect(calls).toBe(1);
  });

  it('needs the address of the server', async () => {
    const client = await clientOf(toolServer(pay));
    expect(() => payer({ node: wallet }).tools(client, 'api.example/mcp')).toThrow(PayError);
  });
});
