import { expect, it, vi } from 'vitest';
import { TEMPORARY_KEPT_MS } from '../../../../../src/lightning/payments/storage/invoice-store.ts';
import { FakeNet, quietly, run, type FakeNode } from '../../../../harness/payments/fixtures.ts';
import { after, newNet } from '../../../../harness/payments/nets.ts';

const EXPIRY_MS = 60_000;

function shopAndPayer(): { net: FakeNet; shop: FakeNode; payer: FakeNode } {
  const net = newNet();
  net.open('payer', 'shop', 100_000_000n, 100_000_000n);
  net.boot();
  return { net, shop: net.node('shop'), payer: net.node('payer') };
}

const invoiceOf = (net: FakeNet, { hub }: FakeNode, isTemporary = true, label?: string) =>
  after(
    net,
    hub.createInvoice({ amountMsat: 1_000n, expirySeconds: EXPIRY_MS / 1_000, isTemporary, ...(label && { label }) }),
  );

/** Lets time pass, with all that it brings. */
async function wait(net: FakeNet, ms: number): Promise<void> {
  net.clock.advance(ms);
  await net.settle();
  net.clock.advance(0);
  await net.settle();
}

it('is deleted an hour after it expired, with its label, and others are not', async () => {
  const { net, shop } = shopAndPayer();
  const { paymentHash } = await invoiceOf(net, shop, true, 'stranger');
  const lasting = await invoiceOf(net, shop, false);
  await wait(net, EXPIRY_MS + TEMPORARY_KEPT_MS - 1);
  expect(shop.hub.getInvoice(paymentHash)).toMatchObject({ status: 'expired', isTemporary: true });
  await wait(net, 1);
  expect(() => shop.hub.getInvoice(paymentHash)).toThrow('no invoice has the payment hash');
  expect(shop.hub.listInvoices().invoices.map(({ paymentHash: hash }) => hash)).toEqual([lasting.paymentHash]);
  expect(shop.hub.invoiceLabelled('stranger')).toBeUndefined();
  expect(net.clock.pending).toBe(0);
});

it('is deleted after a restart, and after a turn that could not be written', async () => {
  const { net, shop } = shopAndPayer();
  await invoiceOf(net, shop);
  shop.kill();
  await wait(net, EXPIRY_MS);
  shop.boot();
  await wait(net, 0);
  expect(shop.hub.listInvoices({ status: 'expired' }).total).toBe(1);
  shop.fate = 'discard';
  await wait(net, TEMPORARY_KEPT_MS);
  await wait(net, 0);
  expect(shop.hub.listInvoices().total).toBe(0);
});

it('is deleted after it was canceled', async () => {
  const { net, shop } = shopAndPayer();
  const { paymentHash } = await invoiceOf(net, shop);
  await after(net, shop.hub.cancelInvoice(paymentHash));
  await wait(net, EXPIRY_MS + TEMPORARY_KEPT_MS);
  expect(shop.hub.listInvoices().total).toBe(0);
});

it('stays if it is paid, also where its HTLC is under way for longer than that', async () => {
  const { net, shop, payer } = shopAndPayer();
  const [paid, slow] = [await invoiceOf(net, shop), await invoiceOf(net, shop)];
  await after(net, payer.hub.pay({ invoice: paid.invoice! }));
  quietly(payer.hub.pay({ invoice: slow.invoice! }));
  while (shop.hub.getInvoice(slow.paymentHash).status !== 'paid') run(net, 1);
  payer.kill();
  await wait(net, EXPIRY_MS + TEMPORARY_KEPT_MS);
  shop.restart();
  await wait(net, TEMPORARY_KEPT_MS);
  expect(shop.hub.listInvoices({ status: 'paid' }).total).toBe(2);
  payer.boot();
  await net.settle();
  expect(payer.hub.listPayments({ status: 'succeeded' }).total).toBe(2);
});

it('is found when it expires or is deleted without reading the others', async () => {
  const { net, shop } = shopAndPayer();
  await invoiceOf(net, shop);
  const { database, hub } = shop;
  const reads = [vi.spyOn(database, 'get'), vi.spyOn(database, 'all')];
  await wait(net, EXPIRY_MS + TEMPORARY_KEPT_MS);
  const queries = reads.flatMap(({ mock }) => mock.calls).filter(([sql]) => /expires_ms <=|MIN\(expires_ms/.test(sql));
  for (const read of reads) read.mockRestore();
  expect(hub.listInvoices().total).toBe(0);
  expect(new Set(queries.map(([sql]) => sql)).size).toBe(4);
  for (const [sql, ...parameters] of queries) {
    const [plan] = database.all<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, ...parameters);
    expect(plan?.detail).toMatch(/INDEX invoices_(open|to_delete)/);
  }
});
