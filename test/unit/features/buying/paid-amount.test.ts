/** The price of a channel is the cost of the node that bought it, and nowhere looks like a shortfall of the payer. */
// @module-tag long
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { sumOf } from '../../../../protocols/units.ts';
import { tables } from '../../../../src/cli/csv/tables.ts';
import { renderInvoice, renderInvoices } from '../../../../src/cli/render/payments.ts';
import type { TestNode } from '../../../../src/devnet/testing/testing.ts';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import { meshFor, pay } from '../../../harness/mesh/test-meshes.ts';
import { rawApp } from '../../../harness/nwc/apps.ts';
import { startRelay } from '../../../harness/nwc/relay.ts';
import { paywallFor } from '../../../harness/paywall/mesh-paywall.ts';

/** The shop has no channel, and buys one from the hub with its first payment. */
const newShop = () =>
  meshFor({
    nodes: [
      'alice',
      { name: 'hub', provider: { capitalSat: 20_000_000n } },
      { name: 'shop', empty: true, peers: ['alice'], liquidity: { maxPriceSat: 10_000n } },
    ],
    channels: [['alice', 'hub']],
  });

async function sellAt(seller: TestNode): Promise<string> {
  const { token } = await seller.createtoken({ can: ['invoice', 'refund'] });
  const wall = paywallFor({ url: seller.url, token }, { onProblem: () => {} });
  const server = createServer(wall.http({ msat: 10_000n }, (_, response) => void response.end('goods')));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function buyCredit(buyer: TestNode, host: string, creditSat: bigint) {
  const client = payer({
    node: buyer.url,
    token: buyer.token,
    creditSat,
    budget: { perRequestSat: creditSat, perDaySat: 50_000n },
  });
  onTestFinished(() => client.close());
  expect(await (await client.fetch(`http://${host}/`)).text()).toBe('goods');
  return client;
}

it("lets a paywall pay back all credit whose payment bought the shop's channel", async () => {
  const mesh = await newShop();
  const [alice, shop] = [mesh.node('alice'), mesh.node('shop')];
  const host = await sellAt(shop);
  const client = await buyCredit(alice, host, 10_000n);
  expect(await pay(alice, shop, 50_000_000n)).toBe('succeeded');
  await mesh.mine(6);
  expect((await client.refund(host)).refundedMsat).toBeGreaterThan(9_900_000n);
});

it("counts all of a refund that bought the payer's channel, and names the price", async () => {
  const mesh = await meshFor({
    nodes: [
      { name: 'buyer', liquidity: { maxPriceSat: 10_000n } },
      { name: 'hub', provider: { capitalSat: 20_000_000n } },
      'shop',
    ],
    channels: [{ from: 'buyer', to: 'hub', capacitySat: 2_000_000n, pushMsat: 0n }, ['hub', 'shop']],
  });
  const [buyer, shop] = [mesh.node('buyer'), mesh.node('shop')];
  const host = await sellAt(shop);
  const refunded = await (await buyCredit(buyer, host, 10_000n)).refund(host);
  const { payments } = await shop.payments({ status: 'succeeded' });
  expect(refunded).toEqual({
    refundedMsat: sumOf(payments.map(({ amountMsat }) => amountMsat)),
    liquidityFeeMsat: (await buyer.liquidityPurchases({})).purchases[0]!.feePaidMsat,
  });
});

it('tells wallet apps, the feed and the lists the whole payment, and refunds no more than that', async () => {
  const [mesh, relay] = [await newShop(), await startRelay()];
  const [alice, shop] = [mesh.node('alice'), mesh.node('shop')];
  const app = rawApp((await shop.createnwc({ relays: [relay.url] })).uri, relay);
  const { invoice, payment_hash: paymentHash } = (await app.call('make_invoice', { amount: 20_000_000 })).result;
  expect((await alice.pay({ invoice })).status).toBe('succeeded');
  const paid = (await shop.invoices({ paymentHash })).invoices[0]!;
  const { liquidityFeeMsat } = paid;
  const amounts = { paidMsat: 20_000_000n, liquidityFeeMsat, receivedMsat: 20_000_000n - liquidityFeeMsat! };
  expect(paid).toMatchObject(amounts);
  expect((await shop.feed({ types: ['invoice.paid'] })).events).toMatchObject([{ data: amounts }]);
  expect(renderInvoice(paid)).toMatch(/paid +20\u202f000 sat\n/);
  // Scripts find the columns of earlier versions in their places.
  expect(renderInvoices({ total: 1, invoices: [paid] })).toMatch(
    /^PAYMENT HASH +STATUS +AMOUNT +RECEIVED +CREATED +DESCRIPTION +LABEL +PAID +CHANNEL PRICE\n.* 20\u202f000 sat +[\d\u202f]+ sat\n\nCHANNEL /,
  );
  const table = tables.invoices({});
  const [line] = (await table.read(shop, {})).lines;
  expect(line![table.titles.indexOf('paid_msat')]).toBe(20_000_000n);
  expect((await app.call('lookup_invoice', { payment_hash: paymentHash })).result).toMatchObject({
    state: 'settled',
    amount: 20_000_000,
    fees_paid: Number(liquidityFeeMsat),
  });

  // The shop gets enough to send what arrived, and not the price of the channel too.
  await mesh.mine(6);
  const { spendableMsat } = (await shop.channels()).channels[0]!;
  await pay(alice, shop, 20_000_000n - spendableMsat! - liquidityFeeMsat! / 2n);
  const refund = async () => shop.refund({ paymentHash, invoice: (await alice.invoice({})).invoice });
  const first = await refund();
  expect(first.status).toBe('succeeded');
  expect(first.leftMsat).toBe(20_000_000n - first.refundedMsat);
  expect(first.leftMsat).toBeGreaterThanOrEqual(liquidityFeeMsat!);
  await pay(alice, shop, 50_000_000n);
  const second = await refund();
  expect(second.refundedMsat).toBeGreaterThan(19_990_000n);
  expect(second.refundedMsat).toBeLessThanOrEqual(20_000_000n);
});

it('names the amount that a failed refund lacks, and refunds the whole sale once that has arrived', async () => {
  const mesh = await newShop();
  const [alice, shop] = [mesh.node('alice'), mesh.node('shop')];
  const { invoice, paymentHash } = await shop.invoice({ amountMsat: 5_000_000n });
  await alice.pay({ invoice });
  await mesh.mine(6);
  const refund = async () => shop.refund({ paymentHash, invoice: (await alice.invoice({})).invoice });
  const { status, failure, leftMsat } = await refund();
  expect([status, failure?.code, leftMsat]).toEqual(['failed', 'insufficient_balance', 5_000_000n]);
  const [, missing = ''] =
    /To refund 5\u202f000 sat, the node needs at least (\S+\u202f\d+) sat more.*channel reserve\. Try again/.exec(
      failure!.message,
    ) ?? expect.fail(failure!.message);
  await pay(alice, shop, (BigInt(missing.replace('\u202f', '')) - 4_000n) * 1_000n);
  expect((await refund()).failure?.message).toMatch(/at least 4\u202f000 sat more in its channels\. .*smaller amount/);
  await pay(alice, shop, 4_000_000n);
  expect((await refund()).refundedMsat).toBeGreaterThanOrEqual(4_950_000n);
});

it('names no missing amount if a failed refund had enough liquidity', async () => {
  const { alice, shop, unreachable } = await meshFor({
    nodes: ['alice', 'shop', 'unreachable'],
    channels: [['shop', 'alice']],
  });
  const { invoice, paymentHash } = await shop.invoice({ amountMsat: 5_000_000n });
  await alice.pay({ invoice });
  const { failure } = await shop.refund({ paymentHash, invoice: (await unreachable.invoice({})).invoice });
  expect(failure).toMatchObject({ code: 'no_route', message: expect.not.stringContaining('To refund') });
});
