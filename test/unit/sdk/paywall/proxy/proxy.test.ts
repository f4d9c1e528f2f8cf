/** The proxy in this process, before a server that notes what reaches it. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { PriceTable, ruleOf } from '../../../../../src/sdk/paywall/proxy/price-table.ts';
import { PaidProxy } from '../../../../../src/sdk/paywall/proxy/proxy.ts';
import { sessionOf } from '../../../../harness/paywall/session.ts';
import { receiptOf, Shop } from '../../../../harness/paywall/shop.ts';

async function listen(server: Server): Promise<string> {
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('a copy of a request that is only about credit does not reach the server at a route that is free now', async () => {
  const shop = new Shop();
  await shop.startNode();
  onTestFinished(() => shop.end());
  const seen: unknown[] = [];
  const to = new URL(await listen(createServer(({ url }, response) => void response.end(String(seen.push(url))))));
  const table = new PriceTable([ruleOf('/*', { msat: 1_000n }), ruleOf('/order', { msat: 0n })]);
  const url = await listen(new PaidProxy({ pay: shop.open(), to, table, proxies: 0, onProblem: () => {} }).server);
  const session = sessionOf(shop, await fetch(url, { headers: { prefer: 'credit-msat=5000' } }));
  const order = (authorization: string): Promise<Response> =>
    fetch(`${url}/order`, { method: 'POST', headers: { authorization }, body: 'an order' });
  const answer = await order(session.act('balance'));
  expect(seen).toEqual([]);
  expect(receiptOf(answer).leftMsat).toBe('5000');
  await order(session.act('bearer'));
  expect(seen).toEqual(['/order']);
});
