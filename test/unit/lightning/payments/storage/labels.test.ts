import { afterEach, beforeEach, expect, it } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { FakeNet, finish, quietly, type FakeNode } from '../../../../harness/payments/fixtures.ts';
import { after } from '../../../../harness/payments/nets.ts';

let net: FakeNet;
let alice: FakeNode;
let bob: FakeNode;

beforeEach(() => {
  net = new FakeNet();
  net.open('alice', 'bob', 100_000_000n, 100_000_000n);
  net.boot();
  [alice, bob] = [net.node('alice'), net.node('bob')];
});
afterEach(() => finish(net));

const make = (label?: string) => after(net, bob.hub.createInvoice({ amountMsat: 1_000n, ...(label && { label }) }));

it('an invoice is found by its label, also after a restart, and tells of it when it is paid', async () => {
  const made = await make('order-17');
  expect(made.label).toBe('order-17');
  bob.restart();
  await net.settle();
  expect(bob.hub.invoiceLabelled('order-17')).toEqual(made);
  expect(bob.hub.listInvoices().invoices).toEqual([made]);
  await after(net, alice.hub.pay({ invoice: made.invoice! }));
  expect(bob.published.at(-1)).toMatchObject({ type: 'invoice', invoice: { label: 'order-17', status: 'paid' } });
});

it('no two invoices have the same label, and a refused one leaves nothing behind', async () => {
  const { paymentHash } = await make('order-17');
  await expect(make('order-17')).rejects.toMatchObject({ code: 'label_taken' });
  const other = await make();
  expect(bob.hub.listInvoices().total).toBe(2);
  await expect(after(net, bob.hub.setLabel(other.paymentHash, 'order-17'))).rejects.toMatchObject({
    code: 'label_taken',
  });
  await after(net, bob.hub.setLabel(paymentHash, 'order-17'));
  // Within one turn, the label goes from one invoice to the other.
  quietly(bob.hub.setLabel(paymentHash, undefined));
  await after(net, bob.hub.setLabel(other.paymentHash, 'order-17'));
  expect(bob.hub.getInvoice(paymentHash).label).toBeUndefined();
  expect(bob.hub.invoiceLabelled('order-17')?.paymentHash).toEqual(other.paymentHash);
});

it('payments may share a label, and keep it when they are tried again', async () => {
  const invoices = [await make(), await make()];
  bob.kill();
  for (const { invoice } of invoices) await after(net, alice.hub.pay({ invoice: invoice!, label: 'rent' }));
  expect(alice.hub.listPayments().payments).toMatchObject([
    { status: 'failed', label: 'rent' },
    { status: 'failed', label: 'rent' },
  ]);
  bob.restart();
  await net.settle();
  const { paymentHash } = await after(net, alice.hub.pay({ invoice: invoices[0]!.invoice! }));
  expect(alice.hub.getPayment(paymentHash)).toMatchObject({ status: 'succeeded', label: 'rent' });
  await after(net, alice.hub.setLabel(paymentHash, undefined));
  expect(alice.hub.getPayment(paymentHash).label).toBeUndefined();
});

it('nothing else has a label', async () => {
  const unknown = sha256(new Uint8Array());
  await expect(after(net, bob.hub.setLabel(unknown, 'x'))).rejects.toMatchObject({ code: 'payment_unknown' });
});
