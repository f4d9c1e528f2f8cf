/** The command line sells at prices in other currencies, before a whole node. */
// @module-tag long
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parseCsv } from '../../harness/cli/csv.ts';
import { makeFolder, runnel, start, stop } from '../../harness/cli/in-process.ts';
import { meshFor } from '../../harness/mesh/test-meshes.ts';

beforeEach(makeFolder);
afterEach(stop);

async function openShop() {
  const channel = ['buyer', 'shop', 100_000n] as const;
  const { buyer, shop } = await meshFor({ channels: [channel, channel], rates: { sources: ['fixed:100000usd'] } });
  await start({
    invoice: (input) => shop.invoice(input),
    invoices: (input) => shop.invoices(input),
    offer: (input) => shop.offer(input),
    books: (input) => shop.books(input),
    bookentries: (input) => shop.bookentries(input),
  });
  return { buyer, shop };
}

it('takes a price in place of the amount, also as two words', async () => {
  await openShop();
  for (const line of ['invoice 2.50usd', 'invoice 2,50 USD', 'invoice --price 2.5usd', 'offer 2.50 usd tea'])
    expect((await runnel(...line.split(' '))).stdout).toMatch(/price:? +2\.50 USD/);
  expect((await runnel('offer', '1000', 'cup')).stdout).toMatch(/description:? +cup/);
  expect((await runnel('offer', '2.50', 'USD')).stderr).toContain('needs a description');
  expect((await runnel('invoice', '$2.50')).stderr).toContain('stands for several currencies');
  expect((await runnel('invoice', '1usd', '--price', '2usd')).stderr).toContain('expected one price');
});

it('exports the rate with each part of a payment, and the price once', async () => {
  const { buyer, shop } = await openShop();
  const { invoice } = await shop.invoice({ price: '70usd' });
  expect((await buyer.pay({ invoice })).status).toBe('succeeded');
  const priced = async (...args: string[]): Promise<string[][]> => {
    const [titles = [], ...lines] = parseCsv((await runnel(...args, '--csv')).stdout);
    const first = titles.indexOf('price');
    return lines.filter((line) => line.includes('USD')).map((line) => line.slice(first, first + 5));
  };
  const rate = ['USD', '100000.00', 'fixed', expect.stringMatching(/^20\d\d-.*T/)];
  expect(await priced('invoices')).toEqual([['70.00', ...rate]]);
  const [first, ...others] = await priced('audit', 'report');
  expect(first).toEqual(['70.00', ...rate]);
  expect(others.length).toBeGreaterThan(0);
  expect(others).toEqual(others.map(() => ['', ...rate]));
});
