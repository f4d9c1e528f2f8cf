import type { FixtureMesh } from 'runnel/vitest';
import { expect } from 'vitest';
import { PRICE_MSAT, type Shop } from '../src/shop.ts';
import { shopTest } from './fixtures.ts';

const test = shopTest();

test('delivers an order that is paid, and no other', async ({ mesh, shop, deliveries }) => {
  await shop.invoice('unpaid');
  await mesh.customer.pay({ invoice: await shop.invoice('paid') });
  await expect.poll(() => deliveries).toEqual(['paid']);
});

test('makes one invoice for an order, however often it is asked', async ({ mesh, shop }) => {
  const invoices = [await shop.invoice('a'), await shop.invoice('a'), await shop.invoice('a')];
  expect(new Set(invoices).size).toBe(1);
  expect(await mesh.reliable('shop').invoices()).toMatchObject({ total: 1 });
});

// This shop misses no event once it has delivered, so it is sure to hear of the payment that is held.
const hearingAll = shopTest({ faults: ['repeatedEvent', 'lateEvent'] });
hearingAll('delivers nothing while the payment can still go back', async ({ mesh, shop, deliveries }) => {
  await mesh.customer.pay({ invoice: await shop.invoice('first') });
  await expect.poll(() => deliveries).toContain('first');

  // A hold invoice keeps its payment from becoming final.
  const node = mesh.reliable('shop');
  const { invoice = '', paymentHash } = await node.holdinvoice({ amountMsat: PRICE_MSAT, label: 'order-held' });
  const paying = mesh.customer.pay({ invoice });
  await expect.poll(async () => (await node.invoices({ paymentHash })).invoices[0]?.status).toBe('accepted');
  await node.cancelinvoice({ paymentHash });
  expect(await paying).toMatchObject({ status: 'failed' });

  await mesh.customer.pay({ invoice: await shop.invoice('next') });
  await expect.poll(() => deliveries).toContain('next');
  expect(deliveries).toEqual(['first', 'next']);
});

test('pays a refund once', refunds);

const onSlowNode = shopTest({ faults: ['stuckPayment'], percent: 100 });
onSlowNode('waits for a refund that is still in flight', refunds);

async function refunds({ mesh, shop }: { mesh: FixtureMesh<'customer'>; shop: Shop }): Promise<void> {
  await mesh.customer.pay({ invoice: await shop.invoice('cold') });
  await mesh.settle();
  const { invoice = '' } = await mesh.customer.invoice({ description: 'my money back' });
  expect(await shop.refund('cold', invoice)).toBe(true);
  expect(await mesh.reliable('shop').payments()).toMatchObject({ total: 1, payments: [{ status: 'succeeded' }] });
}
