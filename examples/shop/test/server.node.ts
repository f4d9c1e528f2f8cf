/** Tests the server with `node:test`. The server gets a URL and a token, as an app in any language would. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { meshFixture } from 'runnel/node-test';
import { meshOptions } from './mesh.ts';
import { startShop } from './start-shop.ts';

const meshOf = meshFixture(meshOptions);

test('the shop delivers an order that is paid', { timeout: 120_000 }, async (t) => {
  const mesh = await meshOf(t);
  const shop = await startShop(mesh);
  t.after(shop.close);

  const { invoice, label } = await shop.buy();
  assert.equal((await mesh.customer.pay({ invoice })).status, 'succeeded');
  while (shop.deliveries.length === 0) await sleep(50, undefined, { signal: t.signal });
  assert.deepEqual(shop.deliveries, [label]);
});
