// @module-tag long
import { expect, it } from 'vitest';
import { faultsOf } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { renderLiquiditySales } from '../../../../src/features/selling/commands.ts';
import { HOUR_MS, Market, ORDER } from '../../../harness/liquidity/market.ts';
import { alarmsOf, apiOf, pays } from '../../../harness/opening/trio.ts';

it('holds the payment of an order until its channel is funded, and reports the income', async () => {
  const market = await Market.open();
  const { mesh, payer } = market;
  const client = await market.client({ trusts: false });
  const order = await client.order({ channel_expiry_blocks: 4_320 });
  expect(await client.stateOf(order)).toBe('CREATED EXPECT_PAYMENT');
  const payment = await market.begin(order.invoice);
  await mesh.runFor(1_000);
  expect(await client.stateOf(order)).toBe('CREATED HOLD');
  await mesh.runFor(6_000);
  expect([await client.stateOf(order), payment().status]).toEqual(['COMPLETED PAID', 'succeeded']);
  const chainFeesSat = mesh.chain.feeSat(market.fundings[0]!) + 676n;
  await market.mine(1);
  expect(await pays(mesh, payer, client.self)).toBe('succeeded');
  const report = await market.report();
  // The price is 500 sat, 3,000 ppm of the capacity, and 1,288 weight units at 1,000 sat per 1,000.
  expect(report).toMatchObject({
    capitalInUseSat: 200_000n,
    pricesMsat: 2_388_000n,
    routingFeesMsat: 6_016n,
    chainFeesSat,
  });
  expect(report.yieldPercent).toBeCloseTo(((2_394.016 - Number(chainFeesSat)) / 200_000) * (365 / 30) * 100, 1);
  expect(renderLiquiditySales(report)).toMatch(/order +200\u202f000 sat +2\u202f388 sat +leased +4320 blocks left/);
  await mesh.settle();
  expect(faultsOf(mesh).filter((fault) => !fault.includes('it needs for fees'))).toEqual([]);
});

it('refuses to close a leased channel unless the owner insists, or the lease is over', async () => {
  const market = await Market.open();
  await market.pay(...(await market.crowd(2, async (client) => (await client.order()).invoice)));
  await market.mine(10);
  const api = apiOf(market.provider);
  const close = async (input: Parameters<typeof api.close>[0]) => market.mesh.outcome(api.close(input));
  const [channel, other] = (await market.report()).sales.map(({ channelId }) => channelId!) as [string, string];
  for (const force of [false, true])
    await expect(close({ channel, force })).rejects.toMatchObject({ code: 'channel_leased' });
  expect((await market.mesh.outcome(api.estimatefee({ action: 'close', channel }))).leaseWarning).toMatch(
    /1 more block$/,
  );
  await close({ channel, breakLease: true });
  await market.mine(1);
  await close({ channel: other });
  await market.mine(4);
  expect([market.states, (await market.report()).capitalInUseSat]).toEqual([['closed', 'closed'], 0n]);
});

it('refuses to splice out of a leased channel unless the owner insists, and no splice extends the lease', async () => {
  const market = await Market.open();
  const client = await market.client();
  await market.pay((await client.order({ channel_expiry_blocks: 20 })).invoice);
  await market.mine(6);
  const [api, { mesh }] = [apiOf(market.provider), market];
  const asked = { channel: client.self.nodeId, amountSat: 20_000n };
  const warning = async () => (await mesh.outcome(api.estimatefee({ action: 'spliceOut', ...asked }))).leaseWarning;
  await expect(mesh.outcome(api.spliceOut(asked))).rejects.toMatchObject({ code: 'channel_leased' });
  expect(await warning()).toMatch(/ 15 more blocks$/);
  await mesh.outcome(api.spliceOut({ ...asked, breakLease: true }));
  await market.mine(6);
  expect((await mesh.outcome(api.channel(asked))).formerFundings).toHaveLength(1);
  expect(await warning()).toMatch(/ 9 more blocks$/);
  await market.mine(9);
  expect(await mesh.outcome(api.spliceOut(asked))).toMatchObject({ amountSat: 20_000n });
});

it('funds ten orders with one transaction of 54 vB for each', async () => {
  const market = await Market.open({ coinsSat: [12_000_000n, 100_000n, 100_000n] });
  await market.pay(...(await market.crowd(10, async (client) => (await client.order()).invoice)));
  expect(market.states).toEqual(Array(10).fill('leased'));
  expect(market.fundings.map((funding) => Math.round(funding.virtualSize() / 10))).toEqual([54]);
});

it('refunds buyers who stall a batch in turn, and opens the other channels', async () => {
  const market = await Market.open();
  const invoices = await market.crowd(4, async (client, place) => {
    let accepts = 0;
    if (place === 0) client.self.loses = (type) => type === 'accept_channel';
    if (place === 1) client.self.loses = (type) => type === 'funding_signed';
    if (place === 2) client.self.loses = (type) => type === 'accept_channel' && ++accepts > 2;
    return (await client.order()).invoice;
  });
  expect(await market.pay(...invoices)).toEqual(['failed', 'failed', 'failed', 'succeeded']);
  expect(market.states).toEqual(['refunded', 'refunded', 'refunded', 'leased']);
  expect([market.fundings.length, market.provider.node.wallet.reservations()]).toEqual([1, []]);
});

it('refunds an order that is paid after the owner has stopped selling', async () => {
  const market = await Market.open();
  const { invoice } = await (await market.client()).order();
  market.provider.options = {};
  await market.skip(1_000);
  expect([await market.pay(invoice), market.states]).toEqual([['failed'], ['refunded']]);
});

it('closes the channel of an order whose payment went back during the opening', async () => {
  const market = await Market.open();
  const { mesh, provider } = market;
  const payment = await market.begin((await (await market.client()).order()).invoice);
  await mesh.until('the opening has begun', () => market.states.includes('opening'));
  await mesh.outcome(provider.node.payments.cancelInvoice(payment().paymentHash));
  await market.mine(5);
  expect(await market.report()).toMatchObject({ capitalInUseSat: 0n, sales: [{ state: 'closed', paid: false }] });
});

it('refunds an order whose buyer stays away', async () => {
  const market = await Market.open();
  const client = await market.client();
  const { invoice } = await client.order();
  client.self.crash();
  expect([await market.pay(invoice), market.states]).toEqual([['failed'], ['refunded']]);
});

it.each([
  ['capital', { selling: { capitalSat: 300_000n } }, []],
  ['coins', { coinsSat: [300_000n, 50_000n] }, ['sale_refused']],
])('refunds the order for which it lacks the %s, and takes no more', async (word, options, alarms) => {
  const market = await Market.open(options);
  const invoices = await market.crowd(2, async (client) => (await client.order()).invoice);
  expect((await market.pay(...invoices)).sort()).toEqual(['failed', 'succeeded']);
  const late = await market.client();
  await expect(late.order()).rejects.toThrow(word);
  expect(await late.call('lsps2.get_info', {})).toEqual({ opening_fee_params_menu: [] });
  expect(alarmsOf(market.provider)).toEqual(alarms);
});

it('honours its prices in a full mempool only as far as the budget reaches', async () => {
  const market = await Market.open({ selling: { unpaidBudgetSat: 40_000n } });
  const invoices = await market.crowd(2, async (client) => (await client.order()).invoice);
  await market.mesh.chain.setFees({ mempoolMinimum: 20_000, estimate: 20_000 });
  await market.mine(1);
  await market.mesh.runFor(10_000);
  for (const invoice of invoices) await market.pay(invoice);
  expect(market.states).toEqual(['leased', 'refunded']);
  expect(market.mesh.chain.hasUnconfirmed).toBe(true);
  const { unpaidBudgetUsedSat, chainFeesSat } = await market.report();
  expect(unpaidBudgetUsedSat).toBe(chainFeesSat - 2_388n);
  expect(unpaidBudgetUsedSat).toBeLessThanOrEqual(40_000n);
});

it('keeps 20 of a thousand orders, binds no capital for them, and deletes them when they expire', async () => {
  const market = await Market.open();
  const { mesh, provider } = market;
  const [greedy, honest] = [await market.client(), await market.client()];
  const calls = Array.from({ length: 1_000 }, () =>
    greedy.self.node.lsps.call(provider.nodeId, 'lsps1.create_order', ORDER),
  );
  await mesh.outcome(Promise.allSettled(calls));
  expect([market.rows('liquidity_sales'), (await market.report()).capitalInUseSat]).toEqual([20, 0n]);
  expect(await market.pay((await honest.order()).invoice)).toEqual(['succeeded']);
  await market.skip(1.2 * HOUR_MS);
  expect(market.rows('liquidity_sales')).toBe(1);
});

it('answers bad orders with the errors of bLIP 51, and shows an order only to its buyer', async () => {
  const market = await Market.open();
  const [client, other] = [await market.client(), await market.client()];
  for (const [terms, rpcCode] of [
    [{ lsp_balance_sat: 99_999n }, 100],
    [{ lsp_balance_sat: 2n ** 64n - 1n }, 100],
    [{ client_balance_sat: 1n }, 100],
    [{ required_channel_confirmations: 0 }, 100],
    [{ funding_confirms_within_blocks: 5 }, 100],
    [{ channel_expiry_blocks: 4_321 }, 100],
    [{ channel_expiry_blocks: 0 }, -32602],
    [{ token: 'coupon' }, 102],
  ] as const)
    await expect(client.order(terms)).rejects.toMatchObject({ rpcCode });
  await expect(other.stateOf(await client.order())).rejects.toMatchObject({ rpcCode: 101 });
});

it('expects no payment for an order that has expired', async () => {
  const market = await Market.open();
  const client = await market.client();
  const order = await client.order();
  market.provider.clockSkewMs = 61 * 60_000;
  expect(await client.stateOf(order)).toBe('FAILED REFUNDED');
});
