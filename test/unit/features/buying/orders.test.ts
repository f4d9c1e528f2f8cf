// @module-tag long
import { describe, expect, it } from 'vitest';
import { Street } from '../../../harness/liquidity/shop.ts';

describe('an order', () => {
  it('is quoted by the providers that gossip shows, and paid by another wallet', async () => {
    const street = await Street.create({}, ['rival']);
    const quotes = await street.quotes();
    expect(quotes).toMatchObject([
      { alias: 'provider', numChannels: 1, capacitySat: 2_500_000n, leaseBlocks: 4_320, jit: {} },
      { alias: 'rival' },
    ]);
    const priceSat = quotes[0]!.priceSat!;
    await expect(street.buy({ maxPriceSat: priceSat - 1n })).rejects.toMatchObject({ code: 'liquidity_too_expensive' });
    const order = await street.buy({ maxPriceSat: priceSat });
    expect(order).toMatchObject({ state: 'ordered', priceMsat: priceSat * 1_000n });
    expect(await street.pay(order)).toEqual(['succeeded']);
    await street.reaches('confirming');
    await street.mine(3);
    expect((await street.api.liquidityPurchases({})).purchases).toMatchObject([{ state: 'leased', feePaidMsat: 0n }]);
    expect(await street.pay(await street.invoice(200_000n))).toEqual(['succeeded']);
    expect(await street.quotes(50_000n)).toMatchObject([
      { numDelivered: 1, refusal: expect.stringMatching(/sells channels of 100\u202f000 sat/) },
      {},
    ]);
  });

  it("is paid from the node's channels once for each key, within the budget of a token", async () => {
    const street = await Street.create();
    await street.giveBalance();
    const { token } = street.shop.node.tokens.create({
      name: 'app',
      can: ['pay'],
      budget: { amountMsat: 10_000_000n, per: 'day' },
      expiresAtMs: undefined,
    });
    const buy = (idempotencyKey: string) =>
      street.mesh.outcome(street.api.liquidityBuy({ amountSat: 1_500_000n, idempotencyKey }, token));
    const { paymentHash, priceMsat } = await buy('one');
    expect(await buy('one')).toMatchObject({ paymentHash });
    await expect(buy('two')).rejects.toMatchObject({ code: 'budget_exceeded' });
    await street.reaches('confirming');
    await street.mesh.runFor(2_000);
    await street.mine(3);
    expect(await street.api.liquidityPurchases({ paymentHash }, token)).toEqual({
      purchases: [expect.objectContaining({ state: 'leased', feePaidMsat: priceMsat })],
    });
    await expect(street.api.liquidityPurchases({}, token)).rejects.toMatchObject({ code: 'right_missing' });
    await street.mesh.outcome(street.api.close({ channel: street.provider.nodeId }));
    expect(street.states).toEqual(['ended']);
  });

  it('is fulfilled by a larger channel, also while a just-in-time invoice is open', async () => {
    const street = await Street.create();
    await street.invoice(50_000n);
    const { opener } = street.provider.node;
    const begin = opener.begin.bind(opener);
    opener.begin = (requests, ...rest) =>
      begin(
        requests.map((each) => ({ ...each, amountSat: each.amountSat + 1_000n })),
        ...rest,
      );
    expect(await street.pay(await street.buy())).toEqual(['succeeded']);
    await street.mesh.runFor(10_000);
    await street.mine(3);
    expect(street.states).toEqual(['offered', 'leased']);
    const next = await street.invoice(50_000n);
    expect([next.jit, await street.pay(next)]).toEqual([undefined, ['succeeded']]);
  });

  it('is followed to its refund', async () => {
    const street = await Street.create();
    await street.giveBalance();
    street.provider.loses = (type) => type === 'open_channel';
    await street.buy();
    await street.reaches('refunded');
    expect([...street.shop.node.channels.all()].map(({ data }) => data.toLocalMsat)).toEqual([101_000_000n]);
  });

  it('lapses if nobody pays', async () => {
    const street = await Street.create();
    await street.buy();
    street.shop.clockSkewMs = 3_600_000;
    await street.reaches('unpaid');
    expect(street.shop.node.peers.isWanted(street.provider.nodeId)).toBe(false);
  });
});

describe('the rule that keeps inbound liquidity', () => {
  it('orders one channel at a time, and raises an alarm at the end of the budget', async () => {
    const street = await Street.create();
    await street.giveBalance();
    await street.configure({ keepInboundSat: 200_000n });
    await street.reaches('confirming');
    await street.mesh.runFor(60_000);
    await street.mine(3);
    await street.mesh.runFor(60_000);
    expect(street.states).toEqual(['leased']);
    const monthlyBudgetSat = street.shop.node.features.buying.buyer.purchases.spentMsat() / 1_000n + 500n;
    await street.configure({ keepInboundSat: 200_000n, monthlyBudgetSat });
    expect(await street.pay(await street.invoice(240_000n))).toEqual(['succeeded']);
    await street.mesh.until('the alarm is raised', () => street.alarms.includes('inbound_low'));
    expect(street.states).toEqual(['leased']);
    street.shop.clockSkewMs = 30 * 86_400_000;
    expect(street.shop.node.features.buying.buyer.purchases.spentMsat()).toBe(0n);
  });

  it('pauses after a refund, also across a restart, and then tries another provider', async () => {
    const street = await Street.create({}, ['rival']);
    await street.giveBalance();
    street.provider.loses = (type) => type === 'open_channel';
    await street.configure({ keepInboundSat: 200_000n });
    await street.reaches('refunded');
    await street.restart(street.shop);
    await street.mesh.runFor(120_000);
    expect([street.states, street.alarms.includes('inbound_low')]).toEqual([['refunded'], true]);
    for (const node of street.mesh.nodes) node.clockSkewMs = 3_600_000;
    await street.reaches('confirming');
    expect((await street.api.liquidityPurchases({})).purchases[0]?.alias).toBe('rival');
  });
});

describe('a token that may pay one satoshi a day', () => {
  const tokenOf = ({ shop }: Street, name = 'app') =>
    shop.node.tokens.create({ name, can: ['pay'], budget: { amountMsat: 1_000n, per: 'day' }, expiresAtMs: undefined })
      .token;

  it('does not keep the rule from ordering, by an unpaid order or by quotes', async () => {
    const street = await Street.create();
    const { mesh } = street;
    await street.giveBalance();
    await mesh.outcome(street.api.liquidityBuy({ amountSat: 100_000n, external: true }, tokenOf(street)));
    const refusals = [];
    for (let step = 1n; step <= 20n; step++) {
      const asking = street.api.liquidityQuotes({ amountSat: 100_000n + step }, tokenOf(street, `app${step}`));
      refusals.push(...(await mesh.outcome(asking)).quotes.flatMap(({ refusal }) => refusal ?? []));
    }
    expect(refusals).toEqual(Array(13).fill(expect.stringContaining('too many quotes')));
    await street.configure({ keepInboundSat: 200_000n });
    await street.reaches('confirming');
    expect(street.states).toEqual(['ordered', 'confirming']);
  });

  it('does not turn the rule away from the cheapest provider by an order that lapses', async () => {
    const street = await Street.create({}, ['rival']);
    await street.giveBalance();
    await street.mesh.outcome(street.api.liquidityBuy({ amountSat: 100_000n, external: true }, tokenOf(street)));
    for (const node of street.mesh.nodes) node.clockSkewMs = 3_600_000;
    await street.reaches('unpaid');
    await street.configure({ keepInboundSat: 200_000n });
    await street.reaches('confirming');
    expect((await street.api.liquidityPurchases({})).purchases[0]?.alias).toBe('provider');
  });

  it('cannot name a provider that liquidity.providers leaves out, as the owner can', async () => {
    const street = await Street.create({}, ['rival']);
    await street.configure({ providers: [street.provider.nodeId] });
    const [wanted, token] = [{ amountSat: 100_000n, provider: 'rival' }, tokenOf(street)];
    await expect(street.api.liquidityQuotes(wanted, token)).rejects.toMatchObject({ code: 'right_missing' });
    await expect(street.api.liquidityBuy(wanted, token)).rejects.toMatchObject({ code: 'right_missing' });
    expect(await street.buy(wanted)).toMatchObject({ alias: 'rival' });
  });
});
