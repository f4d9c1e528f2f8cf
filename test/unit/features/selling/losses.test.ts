// @module-tag long
import { describe, expect, it } from 'vitest';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { descriptorOf, RULE } from '../../../harness/cold/cold-wallet.ts';
import { splice, spliceOutTo } from '../../../harness/endings/splices.ts';
import { HOUR_MS, Market, type Client } from '../../../harness/liquidity/market.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { alarmsOf, apiOf, channelWith } from '../../../harness/opening/trio.ts';

const openMarket = (unpaidBudgetSat = 100_000n): Promise<Market> =>
  Market.open({
    selling: { unpaidBudgetSat },
    policyOf: (name) => (name.startsWith('client') ? { dustLimitSatoshis: 1_000n } : {}),
  });

/** The client holds so many payments of 999 sat. Resolves with the number of those that have arrived. */
async function holdDust(market: Market, { self }: Client, count: number): Promise<number> {
  const { mesh, provider } = market;
  for (let each = 0; each < count; each++) {
    const request = { amountMsat: 999_000n, hold: {} };
    await market.begin((await mesh.outcome(self.node.payments.createInvoice(request))).invoice!);
  }
  await mesh.runFor(5_000);
  return channelWith(self, provider).htlcs.size;
}

/** Lets hours pass while all nodes are down, which spares the simulation their timers. */
async function pause(market: Market, hours: number): Promise<void> {
  const { mesh } = market;
  for (const node of mesh.nodes) node.crash();
  await mesh.runFor(hours * HOUR_MS);
  for (const node of mesh.nodes) node.start();
  await mesh.runFor(120_000);
  await market.mine(1);
}

async function buyer(market: Market): Promise<Client> {
  const client = await market.client();
  await market.pay((await client.order({ lsp_balance_sat: 100_000n, channel_expiry_blocks: 4_320 })).invoice);
  await market.mine(6);
  return client;
}

describe('a buyer that pays for the smallest channel, and then force closes it', () => {
  /** Plays the rounds with a new node id each, and returns what they have cost the provider. */
  async function rounds(count: number, numDust: number) {
    const market = await openMarket();
    const { payer, provider } = market;
    const worthSat = (): bigint =>
      market.walletSat +
      [...provider.node.channels.all()]
        .filter(({ nodeId }) => nodeId === payer.nodeId)
        .reduce((sum, { data }) => sum + data.toLocalMsat / 1_000n, 0n);
    const beforeSat = worthSat();
    for (let round = 0; round < count; round++) {
      const client = await market.client();
      const order = await client.order({ lsp_balance_sat: 100_000n, channel_expiry_blocks: 4_320 }).catch(() => {});
      // A provider may refuse further sales once its budget is used up.
      if (order === undefined || (await market.pay(order.invoice))[0] !== 'succeeded') break;
      await market.mine(6);
      await holdDust(market, client, numDust);
      client.tell({ type: 'forceClose' });
      await market.mine(12);
    }
    return { market, lostSat: beforeSat - worthSat() };
  }

  it('costs the provider next to nothing without HTLCs', async () => {
    expect((await rounds(3, 0)).lostSat).toBeLessThan(3_000n);
  });

  it('costs no more than the daily budget, also with small HTLCs, as the report says', async () => {
    const { market, lostSat } = await rounds(3, 50);
    expect(lostSat).toBeLessThanOrEqual(100_000n);
    const report = await market.report();
    const incomeSat = (report.pricesMsat + report.routingFeesMsat) / 1_000n - report.chainFeesSat - report.lostSat;
    expect([report.total, -incomeSat, report.unpaidBudgetUsedSat]).toEqual([2, lostSat, lostSat]);
  });

  it('stops the sales for a day, also across a restart', async () => {
    const { market } = await rounds(2, 50);
    await pause(market, 22);
    await expect((await market.client()).order()).rejects.toThrow(/daily budget for losses/);
    expect(alarmsOf(market.provider)).toContain('sale_refused');
    await pause(market, 2);
    expect(await market.report()).toMatchObject({ unpaidBudgetUsedSat: 0n });
    expect(await market.pay((await (await market.client()).order()).invoice)).toEqual(['succeeded']);
  });
});

describe('what costs a buyer nothing', () => {
  /** Strangers have channels opened that they never pay for, until the provider opens no more. */
  async function probe(market: Market): Promise<void> {
    for (;;) {
      const client = await market.client();
      if ((await client.call('lsps2.get_info', {})).opening_fee_params_menu.length === 0) return;
      client.answer = () => 'fail';
      await market.pay(await client.jitInvoice(50_000_000n));
    }
  }

  it('stops no orders: probes, after another buyer has force closed', async () => {
    const market = await openMarket(17_500n);
    (await buyer(market)).tell({ type: 'forceClose' });
    await market.mine(3);
    await probe(market);
    expect(await market.pay((await (await market.client()).order()).invoice)).toEqual(['succeeded']);
  });

  it('leaves half of the budget to the micropayments of other buyers: probes', async () => {
    const market = await openMarket(17_500n);
    const honest = await buyer(market);
    await probe(market);
    expect(await holdDust(market, honest, 10)).toBe(7);
    expect((await market.report()).unpaidBudgetUsedSat).toBeLessThanOrEqual((17_500n * 3n) / 2n);
  });

  it('stops no sales: dust that another buyer holds', async () => {
    const market = await openMarket(20_000n);
    (await buyer(market)).tell({ type: 'forceClose' });
    await market.mine(3);
    await holdDust(market, await buyer(market), 20);
    expect(await market.pay(await (await market.client()).jitInvoice(50_000_000n))).toEqual(['succeeded']);
    expect(await market.pay((await (await market.client()).order()).invoice)).toEqual(['succeeded']);
  });
});

describe('the child that pays for the slow funding of a sold channel', () => {
  it('counts in the report and against the budget', async () => {
    const market = await openMarket();
    const { mesh, provider } = market;
    const client = await market.client();
    client.answer = () => 'fail';
    await market.pay(await client.jitInvoice(50_000_000n));
    const before = await market.report();
    await mesh.outcome(apiOf(provider).bumpfee({ txid: market.fundings[0]!.getId(), feeratePerKw: 5_000 }));
    await market.mine(1);
    const after = await market.report();
    const feeSat = provider.node.wallet.listTransactions().find(({ netSat, feeSat: each }) => -netSat === each)!.feeSat;
    expect([after.chainFeesSat - before.chainFeesSat, after.unpaidBudgetUsedSat - before.unpaidBudgetUsedSat]).toEqual([
      feeSat,
      feeSat,
    ]);
  });
});

describe('dust in sold channels', () => {
  it('has one budget, also in old channels, and each channel keeps room for its price', async () => {
    const market = await openMarket(20_000n);
    const [first, second] = [await buyer(market), await buyer(market)];
    await pause(market, 25);
    expect([await holdDust(market, first, 30), await holdDust(market, second, 30)]).toEqual([18, 2]);
    expect((await market.report()).unpaidBudgetUsedSat).toBeLessThanOrEqual(20_000n);
  });

  it('has that budget too if the buyer sends it', async () => {
    const market = await openMarket(5_000n);
    const { mesh, provider } = market;
    const { self } = await buyer(market);
    await market.pay((await mesh.outcome(self.node.payments.createInvoice({ amountMsat: 40_000_000n }))).invoice!);
    await mesh.outcome(Promise.all(Array.from({ length: 20 }, () => mesh.pay(self, provider, 999_000n, {}))));
    await mesh.runFor(120_000);
    expect(channelWith(self, provider).htlcs.size).toBe(3);
  });

  it('lets an honest shop receive hundreds of micropayments at once', async () => {
    const street = await Street.create();
    await street.pay(await street.invoice(15_000n));
    await street.mine(3);
    const invoices = [];
    for (let each = 0; each < 300; each++) invoices.push(await street.invoice(100n));
    expect(new Set(await street.pay(...invoices))).toEqual(new Set(['succeeded']));
  });
});

describe("the provider's rule for cold storage", () => {
  async function sold(isProbedFirst: boolean) {
    const street = await Street.create();
    const { mesh, shop, provider, customer } = street;
    const made = await street.invoice(15_000n);
    if (isProbedFirst) await mesh.outcome(customer.node.payments.probe({ target: made.invoice }));
    else expect(await street.pay(made)).toEqual(['succeeded']);
    await mesh.runFor(5_000);
    // The wallet is left alone, so the rule turns to the channels.
    const rule = { ...RULE, keepHotSat: 10_000_000n, keepWalletSat: 20_000_000n };
    provider.options = {
      ...provider.options,
      cold: { descriptor: descriptorOf('wpkh'), gapLimit: 20, firstIndex: 0, rule },
    };
    await street.restart(provider);
    for (let block = 0; block < 12; block++) {
      await street.mine(1);
      await mesh.runFor(61_000);
    }
    if (isProbedFirst) expect(await street.pay(made)).toEqual(['succeeded']);
    await street.mine(3);
    const [purchase] = (await street.api.liquidityPurchases({})).purchases;
    const [sale] = (await apiOf(provider).liquiditySales({})).sales;
    return {
      soldSat: sale?.capacitySat,
      realSat: channelWith(shop, provider).data.fundingSatoshis,
      state: purchase?.state,
    };
  }

  it('leaves a paid channel alone', async () => {
    expect(await sold(false)).toEqual({ soldSat: 500_000n, realSat: 500_000n, state: 'leased' });
  });

  it('leaves a channel alone that a probe has opened, and that is still for sale', async () => {
    expect(await sold(true)).toEqual({ soldSat: 500_000n, realSat: 500_000n, state: 'leased' });
  });

  it('charges nothing for a channel that the owner has shrunk, and opens another', async () => {
    const street = await Street.create();
    const { mesh, shop, provider, customer } = street;
    const made = await street.invoice(15_000n);
    await mesh.outcome(customer.node.payments.probe({ target: made.invoice }));
    await mesh.runFor(5_000);
    await street.mine(3);
    await splice(mesh, provider, shop, spliceOutTo(ELSEWHERE, 400_000n));
    await street.mine(3);
    await street.pay(await street.invoice(15_000n));
    expect(channelWith(shop, provider).data.toLocalMsat).toBe(0n);
    expect(street.states).not.toContain('cheated');
  });
});
