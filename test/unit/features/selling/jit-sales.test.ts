// @module-tag long
import { describe, expect, it } from 'vitest';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { HOUR_MS, Market } from '../../../harness/liquidity/market.ts';
import { channelOf } from '../../../harness/mesh/blinded.ts';
import { alarmsOf, pays } from '../../../harness/opening/trio.ts';

const AMOUNT = 50_000_000n;
const LARGE = 1_500_000_000n;
/** The price is 500 sat, 3,000 ppm of 500,000 sat, and 1,288 weight units at 1,000 sat per 1,000. */
const FEE = 3_288_000n;

describe('a just-in-time sale', () => {
  it.each([AMOUNT, null])('deducts its price from the payment (size %s)', async (size) => {
    const market = await Market.open();
    const client = await market.client();
    expect(await market.pay(await client.jitInvoice(AMOUNT, size))).toEqual(['succeeded']);
    expect([client.balanceMsat, market.states]).toEqual([AMOUNT - FEE, ['leased']]);
    expect(market.provider.node.payments.listForwards({}).feeMsat).toBe(FEE);
    expect(await market.report()).toMatchObject({ pricesMsat: FEE, routingFeesMsat: 0n, unpaidBudgetUsedSat: 0n });
    expect(await pays(market.mesh, market.payer, client.self)).toBe('succeeded');
    expect(market.mesh.problems).toEqual([]);
  });

  it('opens one channel and takes one fee for several parts', async () => {
    const market = await Market.open();
    const client = await market.client();
    expect(await market.pay(await client.jitInvoice(LARGE))).toEqual(['succeeded']);
    expect(client.offered.length).toBeGreaterThan(1);
    expect([client.balanceMsat, market.states]).toEqual([LARGE - 9_000_000n, ['leased']]);
  });

  it('carries the largest payment that the smallest channel is opened for', async () => {
    const market = await Market.open({ selling: { jitChannelSat: 20_000n } });
    expect(await market.pay(await (await market.client()).jitInvoice(10_000_000n))).toEqual(['succeeded']);
    expect((await market.report()).capitalInUseSat).toBe(20_000n);
  });

  it('sells one channel to a shop with ten customers at once', async () => {
    const market = await Market.open();
    const client = await market.client();
    const invoices = [];
    for (let count = 0; count < 10; count++) invoices.push(await client.jitInvoice(10_000_000n));
    expect(await market.pay(...invoices)).toEqual(Array(10).fill('succeeded'));
    expect([client.balanceMsat, market.states]).toEqual([100_000_000n - FEE, ['leased']]);
  });

  it('forwards no more than channel.max_unbacked_sat while the buyer splices the channel', async () => {
    const market = await Market.open({ selling: { jitChannelSat: 2_000_000n } });
    const client = await market.client();
    const invoices = [];
    for (const amountMsat of [100_000_000n, 150_000_000n, 150_000_000n])
      invoices.push(await client.jitInvoice(amountMsat));
    await market.pay(invoices[0]!);
    await market.mine(6);
    const order = { kind: 'out', output: { script: ELSEWHERE, amountSat: 10_000n }, feeratePerKw: 1_000 } as const;
    await market.mesh.outcome(client.self.node.splicer.splice(channelOf(client.self, market.provider), order));
    client.answer = () => 'stall';
    for (const invoice of invoices.slice(1)) await market.begin(invoice);
    await market.mesh.runFor(10_000);
    expect(client.offered.slice(1).map(({ amountMsat }) => amountMsat)).toEqual([150_000_000n]);
    expect(market.failures).toEqual(['temporary_channel_failure']);
  });

  it("waits for a block once it has spent the wallet's only coin, since no other could enforce an HTLC", async () => {
    const market = await Market.open({ coinsSat: [5_000_000n] });
    const sell = async (count: number) =>
      (await market.crowd(count, async (client) => market.pay(await client.jitInvoice(AMOUNT)))).flat();
    expect([await sell(2), market.states]).toEqual([['succeeded', 'failed'], ['leased']]);
    await market.mine(1);
    expect(await sell(3)).toEqual(Array(3).fill('succeeded'));
  });

  it('serves several buyers at once from one coin beside the fee reserve', async () => {
    const market = await Market.open();
    await market.pay(...(await market.crowd(3, (client) => client.jitInvoice(AMOUNT))));
    expect(market.states).toEqual(Array(3).fill('leased'));
  });

  it('serves one buyer after another within a block, from the change of one coin', async () => {
    const market = await Market.open();
    await market.crowd(3, async (client) => market.pay(await client.jitInvoice(AMOUNT)));
    expect(market.states).toEqual(Array(3).fill('leased'));
  });

  it('fails the held parts as soon as the buyer rejects the channel', async () => {
    const market = await Market.open();
    await market.begin(await (await market.client({ trusts: false })).jitInvoice(AMOUNT));
    await market.mesh.until('the sale has failed', () => market.states.includes('failed'));
    expect([market.failures, market.fundings]).toEqual([['unknown_next_peer'], []]);
  });

  it('lets the payer try again if the buyer disconnects before it signs', async () => {
    const market = await Market.open();
    const client = await market.client();
    client.self.loses = (type) => type === 'funding_signed';
    await market.begin(await client.jitInvoice(AMOUNT));
    await market.mesh.runFor(2_000);
    client.self.crash();
    await market.mesh.until('the sale has failed', () => market.states.includes('failed'));
    expect([market.failures, market.provider.node.wallet.reservations()]).toEqual([['temporary_channel_failure'], []]);
  });

  it('opens nothing once a full mempool makes the risk exceed the budget', async () => {
    const market = await Market.open();
    const invoice = await (await market.client()).jitInvoice(AMOUNT);
    await market.mesh.chain.setFees({ mempoolMinimum: 25_000, estimate: 25_000 });
    await market.mesh.runFor(10_000);
    expect([await market.pay(invoice), market.states]).toEqual([['failed'], []]);
    expect(alarmsOf(market.provider)).toEqual(['sale_refused']);
  });

  it('funds no channel whose limits would not admit the payment', async () => {
    const market = await Market.open({
      policyOf: (name) => (name === 'client1' ? { maxHtlcValueInFlightPpm: 10_000n } : {}),
    });
    expect(await market.pay(await (await market.client()).jitInvoice(AMOUNT))).toEqual(['failed']);
    expect([(await market.report()).sales[0]?.problem, market.fundings]).toEqual([expect.stringMatching(/limits/), []]);
  });

  it.each([
    [1_300_000n, 'failed', 0],
    [1_450_000n, 'succeeded', 1],
  ])(
    'with %d sat funds a channel only if the rest can enforce a large payment in both channels',
    async (sat, status, count) => {
      const market = await Market.open({ coinsSat: [sat], policyOf: () => ({ maxAcceptedHtlcs: 483 }) });
      expect(await market.pay(await (await market.client()).jitInvoice(500_000_000n))).toEqual([status]);
      expect(market.fundings).toHaveLength(count);
    },
  );

  it.each([
    ['is incomplete', [AMOUNT, AMOUNT + 1n, 0], 'temporary_channel_failure'],
    ['does not cover the fee', [FEE, null, 0], 'unknown_next_peer'],
    ['leaves too few blocks', [AMOUNT, AMOUNT, 1], 'temporary_channel_failure'],
  ] as const)('opens nothing for a payment that %s', async (_, [amount, size, shortBy], failure) => {
    const market = await Market.open();
    expect(await market.pay(await (await market.client()).jitInvoice(amount, size, shortBy))).toEqual(['failed']);
    expect([market.failures, market.states]).toEqual([[failure], []]);
  });
});

describe('a dishonest client', () => {
  it('cannot change, borrow or outlast a promise', async () => {
    const market = await Market.open();
    const [client, other] = [await market.client(), await market.client()];
    const params = (await client.call('lsps2.get_info', {})).opening_fee_params_menu[0]!;
    const buy = (change = {}, size = AMOUNT, who = client) =>
      who.call('lsps2.buy', { opening_fee_params: { ...params, ...change }, payment_size_msat: size }).then(
        () => 'bought',
        ({ rpcCode }) => rpcCode,
      );
    for (const change of [
      { min_fee_msat: 1n },
      { proportional: 0 },
      { min_lifetime: 9_999 },
      { valid_until: '2099-01-01T00:00:00Z' },
    ])
      expect(await buy(change)).toBe(201);
    expect([await buy({}, AMOUNT, other), await buy({}, FEE), await buy({}, 2n ** 63n)]).toEqual([201, 202, 203]);
    await market.skip(1_000);
    expect(await buy({ valid_until: params.valid_until.replace('Z', '000+00:00') })).toBe('bought');
    await market.skip(3 * HOUR_MS);
    expect([await buy(), market.rows('jit_reservations')]).toEqual([201, 0]);
  });

  it('gets one channel for many probes, and nothing over it before it pays', async () => {
    const market = await Market.open();
    const client = await market.client();
    client.answer = () => 'fail';
    for (let count = 0; count < 3; count++) await market.pay(await client.jitInvoice(AMOUNT));
    client.answer = () => 'claim';
    expect([await pays(market.mesh, market.payer, client.self), market.states]).toEqual(['failed', ['unpaid']]);
    expect(market.failures).toContain('temporary_channel_failure');
    expect(await market.pay(await client.jitInvoice(AMOUNT))).toEqual(['succeeded']);
    expect([client.balanceMsat, market.states]).toEqual([AMOUNT - FEE, ['leased']]);
  });

  it('gets no large channel for one part of its payment, nor for a small payment', async () => {
    const market = await Market.open();
    const client = await market.client();
    client.answer = ({ id }) => (id === 0n ? 'claim' : 'fail');
    await market.pay(await client.jitInvoice(LARGE));
    expect(market.states).toEqual(['unpaid']);
    expect(market.provider.node.payments.listForwards({}).feeMsat).toBeGreaterThan((client.balanceMsat * 6n) / 1_000n);
    await market.pay(await client.jitInvoice(AMOUNT));
    expect((await market.report()).sales).toMatchObject([{ capacitySat: 500_000n, paid: true }, { paid: false }]);
  });

  it('cannot free parts from the price with a high minimum for HTLCs', async () => {
    const htlcMinimumMsat = AMOUNT / 10n;
    const market = await Market.open({ policyOf: (name) => (name === 'client1' ? { htlcMinimumMsat } : {}) });
    const client = await market.client();
    client.answer = ({ amountMsat }) => (amountMsat === htlcMinimumMsat ? 'claim' : 'fail');
    await market.offerParts(await client.jitInvoice(AMOUNT), [...Array(8).fill(htlcMinimumMsat), 2n * htlcMinimumMsat]);
    expect([client.balanceMsat, market.states]).toEqual([0n, ['failed']]);
    client.answer = () => 'claim';
    expect(await market.pay(await client.jitInvoice(AMOUNT))).toEqual(['succeeded']);
  });

  it('burns no more than was counted by force closing with parts below its dust limit', async () => {
    const market = await Market.open({
      policyOf: (name) => ({ maxAcceptedHtlcs: 483, ...(name === 'client1' && { dustLimitSatoshis: 1_000n }) }),
    });
    await market.mesh.chain.setFees({ estimate: 253 });
    const beforeSat = market.walletSat;
    const client = await market.client();
    client.answer = () => 'stall';
    await market.offerParts(await client.jitInvoice(32_000_000n), Array(32).fill(1_000_000n));
    expect(client.offered).toHaveLength(32);
    client.tell({ type: 'forceClose' });
    await market.mine(10);
    expect(market.states).toEqual(['closed']);
    expect(beforeSat - market.walletSat).toBeLessThanOrEqual((await market.report()).unpaidBudgetUsedSat);
  });

  it('cannot keep an unpaid channel by stalling one payment until the next has come', async () => {
    const market = await Market.open();
    const client = await market.client();
    client.answer = () => 'stall';
    await market.offerParts(await client.jitInvoice(AMOUNT), [AMOUNT]);
    await market.skip(3 * HOUR_MS);
    await market.offerParts(await client.jitInvoice(AMOUNT), [AMOUNT]);
    client.tell({ type: 'removeHtlc', id: 0n, removal: { kind: 'failed', reason: new Uint8Array(292) } });
    await market.mesh.runFor(10_000);
    await market.mine(1);
    expect(market.states).toEqual(['reclaiming', 'forwarding']);
  });

  it('avoids routing fees with just-in-time invoices for three hours at most', async () => {
    const market = await Market.open();
    const client = await market.client();
    for (const hours of [0, 2, 1]) {
      await market.skip(hours * HOUR_MS);
      await market.pay(await client.jitInvoice(AMOUNT));
    }
    expect([client.balanceMsat, market.states]).toEqual([3n * AMOUNT - 2n * FEE, ['leased', 'leased']]);
  });

  it('binds half of the capital with many node ids, and loses it when the sales expire', async () => {
    const market = await Market.open({ selling: { capitalSat: 2_000_000n } });
    const beforeSat = market.walletSat;
    const invoices = await market.crowd(4, (client) => {
      client.answer = () => 'fail';
      return client.jitInvoice(AMOUNT);
    });
    await market.pay(...invoices);
    expect([market.states, alarmsOf(market.provider)]).toEqual([['unpaid', 'unpaid'], ['sale_refused']]);
    await market.skip(3 * HOUR_MS);
    await market.mine(4);
    expect([market.states, alarmsOf(market.provider)]).toEqual([['closed', 'closed'], []]);
    expect(beforeSat - market.walletSat).toBeLessThanOrEqual((await market.report()).chainFeesSat);
  });

  it('costs no more than the budget with many node ids that never claim', async () => {
    const market = await Market.open({ selling: { unpaidBudgetSat: 12_000n }, policyOf: () => ({ toSelfDelay: 6 }) });
    const beforeSat = market.walletSat;
    const invoices = await market.crowd(5, (client) => {
      client.answer = () => 'stall';
      return client.jitInvoice(AMOUNT);
    });
    const payments = [];
    for (const invoice of invoices) payments.push(await market.begin(invoice));
    await market.mesh.runFor(60_000);
    expect(market.states).toEqual(['forwarding', 'forwarding']);
    for (const node of market.mesh.nodes.slice(2)) node.crash();
    await market.mine(60);
    expect(market.states).toEqual(['closed', 'closed']);
    expect(payments.map((payment) => payment().status)).toEqual(Array(5).fill('failed'));
    const { unpaidBudgetUsedSat } = await market.report();
    expect(beforeSat - market.walletSat).toBeLessThanOrEqual(unpaidBudgetUsedSat);
    expect(unpaidBudgetUsedSat).toBeLessThanOrEqual(12_000n);
  });

  it('that vanishes has its unpaid channel force closed, and the budget is free after a day', async () => {
    const market = await Market.open({ policyOf: () => ({ toSelfDelay: 6 }) });
    const client = await market.client();
    client.answer = () => 'fail';
    await market.pay(await client.jitInvoice(AMOUNT));
    for (const node of [client.self, market.payer]) node.crash();
    await market.skip(3 * HOUR_MS);
    expect(market.states).toEqual(['reclaiming']);
    await market.skip(24 * HOUR_MS);
    await market.mine(12);
    expect(await market.report()).toMatchObject({ capitalInUseSat: 0n, unpaidBudgetUsedSat: 0n });
  });
});
