import { expect } from 'vitest';
import { shopTest } from './fixtures.ts';

const test = shopTest();

test('delivers an order that is paid, and no other', async ({ mesh, shop }) => {
  await shop.buy();
  const { invoice, label } = await shop.buy();
  expect(await mesh.customer.pay({ invoice })).toMatchObject({ status: 'succeeded', amountMsat: 2_500_000n });
  await expect.poll(() => shop.deliveries).toEqual([label]);
});

test('makes one order for a purchase, also where answers of the node get lost', async ({ mesh, shop }) => {
  for (let count = 0; count < 5; count++) await shop.buy();
  expect(await mesh.reliable('shop').invoices()).toMatchObject({ total: 5 });
});

test('delivers once when a webhook comes twice', async ({ mesh, shop }) => {
  const node = mesh.reliable('shop');
  const acknowledged = async () => (await node.webhooks()).webhooks[0]?.delivered;
  const { invoice, label } = await shop.buy();
  await mesh.customer.pay({ invoice });
  await expect.poll(acknowledged).toBe(1);

  const { events } = await node.feed({ types: ['invoice.paid'] });
  await node.replaywebhook({ id: shop.webhookId, event: events[0]?.id });
  await expect.poll(acknowledged).toBe(2);
  expect(shop.deliveries).toEqual([label]);
});

test('delivers nothing while the payment can still go back', async ({ mesh, shop }) => {
  // A hold invoice keeps its payment from becoming final.
  const node = mesh.reliable('shop');
  const { invoice, paymentHash } = await node.holdinvoice({ price: '2.50usd', label: 'coffee-held' });
  const paying = mesh.customer.pay({ invoice });
  await expect.poll(async () => (await node.webhooks()).webhooks[0]?.delivered).toBe(1);
  await node.cancelinvoice({ paymentHash });
  expect(await paying).toMatchObject({ status: 'failed' });
  expect(shop.deliveries).toEqual([]);
});

test('delivers nothing for a webhook that a buyer has written', async ({ shop }) => {
  const { label } = await shop.buy();
  const answer = await fetch(`${shop.url}/webhook`, {
    method: 'POST',
    headers: {
      'webhook-id': '1',
      'webhook-timestamp': String(Math.floor(Date.now() / 1_000)),
      'webhook-signature': `v1,${'A'.repeat(43)}=`,
    },
    body: JSON.stringify({ type: 'invoice.paid', data: { label } }),
  });
  expect([answer.ok, shop.deliveries]).toEqual([false, []]);
});
