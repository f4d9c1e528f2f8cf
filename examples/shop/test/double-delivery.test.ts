/** Shows what `unreliable` is for: a shop that passes on a good day, and delivers twice on a bad one. */
import { ConnectionError, type Client } from 'runnel/client';
import { expect, onTestFinished } from 'vitest';
import { shopTest } from './fixtures.ts';

// Streams break as often as they can, so that every seed shows the bug.
const test = shopTest({ faults: ['brokenStream'], percent: 100 });

const ORDERS = ['espresso', 'latte', 'mocha', 'ristretto'];

/** Starts a shop with a bug: when its stream of events breaks, it forgets what it has delivered. */
function forgetfulShop(node: Client): string[] {
  const deliveries: string[] = [];
  let isOpen = true;
  let close = (): void => {};
  const listen = async (): Promise<void> => {
    const delivered = new Set<string>();
    const heard = ({ label = '', status }: { label?: string; status: string }): void => {
      if (status === 'paid' && !delivered.has(label)) deliveries.push(label);
      if (status === 'paid') delivered.add(label);
    };
    const events = await node.events(['invoice']);
    close = () => events.close();
    (await node.invoices({ status: 'paid' })).invoices.forEach(heard);
    for await (const event of events) if (event.type === 'invoice') heard(event);
  };
  const again = (error: unknown): void => {
    close();
    // A call that outlasts its test may meet a node that starts for the next one.
    if (!isOpen) return;
    if (!(error instanceof ConnectionError)) throw error;
    listen().catch(again);
  };
  listen().catch(again);
  onTestFinished(() => {
    isOpen = false;
    close();
  });
  return deliveries;
}

/** Buys each coffee once the one before has come. */
async function buyAll(customer: Client, invoiceOf: (order: string) => Promise<string>, deliveries: string[]) {
  for (const order of ORDERS) {
    await customer.pay({ invoice: await invoiceOf(order) });
    await expect.poll(() => deliveries, { interval: 10 }).toContain(order);
  }
}

const invoiceBy = (node: Client) => async (label: string) =>
  (await node.invoice({ price: '2.50usd', label })).invoice ?? '';

test('a forgetful shop looks right on a reliable node', async ({ mesh }) => {
  const deliveries = forgetfulShop(mesh.reliable('shop'));
  await buyAll(mesh.customer, invoiceBy(mesh.reliable('shop')), deliveries);
  expect(deliveries).toEqual(ORDERS);
});

test('a forgetful shop delivers twice on an unreliable node', async ({ mesh }) => {
  const deliveries = forgetfulShop(mesh.shop);
  await buyAll(mesh.customer, invoiceBy(mesh.reliable('shop')), deliveries);
  expect(mesh.story()).toContain('unreliable: shop loses a stream of events');
  expect(deliveries.length).toBeGreaterThan(ORDERS.length);
});

test('a shop that follows the feed delivers once on an unreliable node', async ({ mesh }) => {
  const deliveries: string[] = [];
  const following = (async () => {
    for await (const { data } of mesh.shop.follow({ types: ['invoice.paid'] })) {
      if (deliveries.push(data.label ?? '') === ORDERS.length) break;
    }
  })();
  await Promise.all([following, buyAll(mesh.customer, invoiceBy(mesh.reliable('shop')), deliveries)]);
  expect(deliveries).toEqual(ORDERS);
});
