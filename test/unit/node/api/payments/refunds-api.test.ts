import { afterEach, beforeEach, expect, it } from 'vitest';
import { hexOf } from '../../../../../protocols/hex.ts';
import { payApi } from '../../../../../src/api/answers/payments/pay-api.ts';
import { paymentsApi } from '../../../../../src/api/answers/payments/payments-api.ts';
import type { ApiNode } from '../../../../../src/api/core-parts.ts';
import { FakeNet, finish } from '../../../../harness/payments/fixtures.ts';
import { after } from '../../../../harness/payments/nets.ts';

let net: FakeNet;
beforeEach(() => {
  net = new FakeNet();
  net.open('shop', 'payer', 100_000_000n, 100_000_000n);
  net.boot();
});
afterEach(() => finish(net));

it('a token refunds an invoice that it made by its first digits, and not that of another', async () => {
  const [shop, payer] = [net.node('shop'), net.node('payer')];
  const parts = {
    payments: shop.hub,
    slots: { inbound: shop.hub },
    gossip: { store: { alias: () => undefined } },
    channels: { get: () => undefined },
    channelStore: { loadIfSound: () => undefined },
  };
  const api = { ...paymentsApi(parts as unknown as ApiNode), ...payApi(parts as unknown as ApiNode) };
  const limits = { budget: undefined, expiresAtMs: undefined };
  const [one, two] = ['one', 'two'].map(
    (name) => shop.tokens.create({ name, can: ['invoice', 'refund'], ...limits }).token,
  );
  const sold = await after(net, api.invoice({ amountMsat: 1_000n, temporary: true }, one));
  expect(sold).toMatchObject({ temporary: true });
  await after(net, payer.hub.pay({ invoice: sold.invoice! }));
  const { invoice = '', paymentHash } = await after(net, payer.hub.createInvoice({}));
  const request = { paymentHash: sold.paymentHash.slice(0, 8), invoice };
  await expect(after(net, api.refund(request, two))).rejects.toMatchObject({ code: 'invoice_unknown' });
  expect(await after(net, api.refund({ ...request, amountMsat: 400n }, one))).toMatchObject({
    paymentHash: hexOf(paymentHash),
    refundOf: sold.paymentHash,
    refundedMsat: 400n,
    leftMsat: 600n,
  });
  const { invoices } = await api.invoices({ paymentHash: sold.paymentHash });
  expect(invoices).toMatchObject([{ receivedMsat: 1_000n, refundedMsat: 400n, tokenId: one?.id }]);
});
