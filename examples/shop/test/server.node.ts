/** Tests the server with `node:test`. The server gets a URL and a token, as an app in any language would. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { meshFixture } from 'runnel/node-test';
import { startServer } from '../src/server.ts';
import { meshOptions } from './mesh.ts';

const meshOf = meshFixture(meshOptions);

test('the page of an order shows its invoice until that is paid', { timeout: 120_000 }, async (t) => {
  const mesh = await meshOf(t);
  const { token } = await mesh.reliable('shop').createtoken({ can: ['invoice', 'refund'] });
  const server = await startServer({ url: mesh.shop.url, token });
  t.after(() => server.close());

  const order = await fetch(`${server.url}/orders`, { method: 'POST' });
  const [invoice = ''] = /lnbcrt\w+/.exec(await order.text()) ?? [];
  const { status } = await mesh.customer.pay({ invoice });
  assert.equal(status, 'succeeded');

  const page = async (): Promise<string> => (await fetch(order.url)).text();
  while ((await page()).includes(invoice)) await sleep(50, undefined, { signal: t.signal });
  assert.match(await page(), /Your coffee is on its way/);
});
