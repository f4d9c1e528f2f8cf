// @module-tag long
import { expect, it } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import { feedEvents } from '../../../../src/api/answers/events/feed-events.ts';
import { invoiceView } from '../../../../src/api/answers/payments/payment-views.ts';
import { bookFaults, entriesOf, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { lie, withholdFundings } from '../../../harness/liquidity/cheats.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

it('books the prices of channels as fees of the buyer, and as income of the provider', async () => {
  const street = await Street.create();
  const { mesh, shop, provider } = street;
  const first = await street.invoice(100_000n);
  expect(await street.pay(first)).toEqual(['succeeded']);
  await street.mine(3);
  expect(await street.pay(await street.invoice(1_000n))).toEqual(['succeeded']);
  const order = await street.buy();
  await street.reaches('confirming');
  await mesh.runFor(2_000);
  await street.mine(3);

  const pricesMsat = [first.jit!.priceMsat, order.priceMsat] as const;
  expect(netsOf(await summaryOf(mesh, shop))).toEqual({
    receipt: 101_000_000n,
    liquidityFee: -pricesMsat[0] - pricesMsat[1],
  });
  const earned = await entriesOf(mesh, provider);
  expect(earned.filter(({ kind }) => kind === 'liquidityIncome')).toMatchObject(
    pricesMsat.map((amountMsat) => ({ amountMsat, counterparty: shop.nodeId })),
  );
  expect(earned.filter(({ kind }) => kind === 'forwardFee' || kind === 'receipt')).toHaveLength(1);
  expect(await bookFaults(mesh, 3)).toEqual([]);

  // Earlier versions stored the copy in an event without `paidMsat`.
  const { paidMsat: _paidMsat, ...copy } = invoiceView(shop.node.payments.getInvoice(bytesOf(first.paymentHash)));
  const snapshot = encodeJson({ ...copy, reversedMsat: 1n, receivedMsat: 5n, liquidityFeeMsat: 2n });
  const stored = { id: 1, timeMs: 0, type: 'invoice.reversed', subject: bytesOf(first.paymentHash), snapshot };
  expect(feedEvents(shop.node)([stored])).toMatchObject([{ data: { receivedMsat: 5n, paidMsat: 7n } }]);
});

it("takes a provider's funding out of its wallet when the channel first pays, before any block", async () => {
  const street = await Street.create();
  const { mesh, shop, provider } = street;
  const before = await summaryOf(mesh, provider);
  const sale = await street.invoice(100_000n);
  expect(await street.pay(sale)).toEqual(['succeeded']);
  const until = mesh.clock.now();
  const expected = [before.accounts[0]!.closingMsat - 500_000_000n, 500_000_000n - street.receivedMsat(sale)!];
  const balances = async () => {
    const { accounts } = await summaryOf(mesh, provider, { until });
    return [accounts[0], accounts.find(({ counterparty }) => counterparty === shop.nodeId)].map(
      (each) => each?.closingMsat,
    );
  };
  expect(await balances()).toEqual(expected);
  expect(await bookFaults(mesh, 3)).toEqual([]);
  await mesh.runFor(60_000);
  await street.mine(3);
  expect(await balances()).toEqual(expected);
  expect(await bookFaults(mesh, 6)).toEqual([]);
});

it('books the balance of a channel whose funding never came as a loss, when the node gives it up', async () => {
  const street = await Street.create();
  const { mesh, shop, provider } = street;
  withholdFundings(provider);
  lie(provider, /"client_trusts_lsp":false/, '"client_trusts_lsp":true');
  const sale = await street.invoice(200_000n);
  expect(await street.pay(sale)).toEqual(['succeeded']);
  const [{ priceMsat }, receivedMsat] = [sale.jit!, street.receivedMsat(sale)!];
  const unfunded = (await summaryOf(mesh, provider)).accounts.find(({ counterparty }) => counterparty === shop.nodeId);
  expect(unfunded?.notes).toEqual([expect.stringContaining('sent payments before its funding transaction confirmed')]);
  for (const node of mesh.nodes) if (node !== shop) node.crash();
  await mesh.outcome(street.api.close({ channel: provider.nodeId, force: true }));
  const until = mesh.clock.now();
  await street.mine(2_020);

  const whole = await summaryOf(mesh, shop);
  expect(netsOf(whole)).toEqual({ receipt: 200_000_000n, liquidityFee: -priceMsat, fundingLost: -receivedMsat });
  expect(whole).toMatchObject({ closingMsat: 0n, isBalanced: true });
  expect(await summaryOf(mesh, shop, { until })).toMatchObject({ closingMsat: receivedMsat, isBalanced: true });
  expect((await mesh.outcome(street.api.feed({}))).events).toMatchObject([{ type: 'invoice.paid' }]);
  expect((await mesh.outcome(street.api.feed({ types: ['channel.lost'] }))).events).toMatchObject([
    { data: { channelId: whole.accounts[1]!.account, nodeId: provider.nodeId, lostMsat: receivedMsat } },
  ]);
  expect(await bookFaults(mesh, 6)).toEqual([]);
});
