// @module-tag long
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Paywall } from '../../../../src/sdk/paywall/paywall.ts';
import { McpClient } from '../../../extras/mppx-mcp-client.mjs';
import { CountingWallet } from '../../../harness/http402/counting-wallet.ts';
import { lightningCharge, lightningSession } from '../../../harness/http402/mppx.ts';
import { clientOf, textResult, toolServer } from '../../../harness/mcp/tools.ts';
import { Shop } from '../../../harness/paywall/shop.ts';

let shop: Shop;
let pay: Paywall;
let wallet: CountingWallet;
let served: string[];

beforeAll(async () => {
  shop = new Shop();
  await shop.startNode();
});
afterAll(() => shop.end());
beforeEach(() => {
  pay = shop.open();
  wallet = new CountingWallet(shop);
  served = [];
});
afterEach(() => shop.close());

const quote = (symbol: string) => ({ name: 'quote', arguments: { symbol } });

/** The amounts in a receipt. */
const costs = (spentMsat: bigint, leftMsat: bigint) => ({
  _meta: { 'org.paymentauth/receipt': { spentMsat: String(spentMsat), leftMsat: String(leftMsat) } },
});

describe('a paid tool', () => {
  it('asks for a payment in its result', async () => {
    const client = await clientOf(toolServer(pay, served));
    expect(await client.callTool(quote('btc'))).toMatchObject({
      isError: true,
      content: [{ type: 'text', text: 'Payment required: This request costs money.' }],
      _meta: {
        'org.paymentauth/payment-required': {
          challenges: [
            { method: 'runnel', intent: 'session', request: { amountMsat: '400' } },
            { method: 'lightning', intent: 'charge', request: { amount: '1' } },
            { method: 'lightning', intent: 'session', request: { amountMsat: '400' } },
          ],
          problem: { priceMsat: '400', status: 402 },
        },
      },
    });
    expect(served).toEqual([]);
  });

  it('is paid by mppx, whose session serves other tools too', async () => {
    const client = await clientOf(toolServer(pay));
    McpClient.wrap(client, { methods: [lightningSession(wallet)] });
    expect(await client.callTool(quote('btc'))).toMatchObject({ ...textResult('42 btc'), ...costs(400n, 600n) });
    expect(await client.callTool({ name: 'search' })).toMatchObject({ ...textResult('found'), ...costs(100n, 500n) });
    expect(wallet.paidMsat).toEqual([1_000n]);
  });

  it('costs nothing if it fails', async () => {
    const client = await clientOf(toolServer(pay, served));
    McpClient.wrap(client, { methods: [lightningSession(wallet)] });
    expect(await client.callTool(quote('unknown'))).toMatchObject({ ...textResult('no such symbol'), isError: true });
    expect(await client.callTool(quote('broken'))).toMatchObject(textResult('the exchange is closed'));
    expect(await client.callTool(quote('btc'))).toMatchObject(costs(400n, 600n));
    expect([served, wallet.paidMsat]).toEqual([['unknown', 'broken', 'btc'], [1_000n]]);
  });

  it('is not charged again for a call with the same key', async () => {
    const client = await clientOf(toolServer(pay, served));
    const credentials: unknown[] = [];
    const plain = client.callTool.bind(client);
    client.callTool = async (call, ...rest) => {
      credentials.push(call._meta?.['org.paymentauth/credential']);
      return plain(call, ...rest);
    };
    McpClient.wrap(client, { methods: [lightningCharge(wallet)] });
    await client.callTool(quote('btc'));
    const _meta = { 'org.paymentauth/credential': credentials.at(-1), 'runnel/idempotency-key': 'a key' };
    const first = await plain({ ...quote('eth'), _meta });
    expect(first).toMatchObject({ ...textResult('42 eth'), ...costs(400n, 200n) });
    expect(await plain({ ...quote('eth'), _meta })).toMatchObject({ ...textResult('42 eth'), ...costs(400n, 200n) });
    expect(await plain({ ...quote('btc'), _meta })).toMatchObject({ isError: true });
    expect(served).toEqual(['btc', 'eth']);
  });

  it('refuses a malformed credential, and says what is wrong', async () => {
    const client = await clientOf(toolServer(pay));
    const _meta = { 'org.paymentauth/credential': { challenge: 'stolen' } };
    expect(await client.callTool({ ...quote('btc'), _meta })).toMatchObject({
      isError: true,
      content: [{ text: expect.stringContaining('credential.challenge: ') }],
    });
  });

  it('says what is wrong with its own definition', async () => {
    const server = new McpServer({ name: 'wrong', version: '1' });
    const late = { msatPerSecond: 1n } as never;
    server.registerTool(
      'radio',
      { inputSchema: {} },
      pay.tool('radio', late, () => textResult('music')),
    );
    server.registerTool('time', {}, pay.tool('time', { msat: 1n }, () => textResult('noon')) as never);
    const client = await clientOf(server);
    expect(await client.callTool({ name: 'radio' })).toMatchObject(
      textResult('the price is wrong: a tool costs either msat or at most maxMsat'),
    );
    expect(await client.callTool({ name: 'time' })).toMatchObject(
      textResult('the tool time has no inputSchema: give it {}'),
    );
  });
});
