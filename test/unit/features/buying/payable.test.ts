/** A shop hands out no payment request that cannot be paid without saying so, and no visitor or dead channel stops its sales. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { lie, withholdFundings } from '../../../harness/liquidity/cheats.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { mineOnly } from '../../../harness/mesh/adversity.ts';

const MINUTE_MS = 60_000;

/** Returns a function that orders with the token that the docs advise for a checkout. */
function tillOf(street: Street) {
  const { token } = street.shop.node.tokens.create({
    name: 'till',
    can: ['invoice'],
    budget: undefined,
    expiresAtMs: undefined,
  });
  return (amountSat: bigint, label?: string) =>
    street.mesh.outcome(street.api.order({ amountMsat: amountSat * 1_000n, label }, token));
}

const lowAlarm = ({ shop }: Street) => shop.node.alarms.list().find(({ code }) => code === 'inbound_low');

/** The shop has bought a channel, which can receive about 445,000 sat. */
async function openShop(...options: Parameters<typeof Street.create>): Promise<Street> {
  const street = await Street.create(...options);
  await street.pay(await street.invoice(50_000n));
  await street.mine(3);
  return street;
}

describe('an order that cannot be paid', () => {
  it('says so, raises the alarm, and is paid once after another buyer has bought the channel', async () => {
    const street = await Street.create();
    const order = tillOf(street);
    const first = await order(2_500n, 'cart');
    expect(first).toMatchObject({ unpayable: true, inboundWarning: expect.stringMatching(/^\D+$/) });
    expect(lowAlarm(street)?.message).toMatch(
      /2\u202f500 sat cannot be paid.* the smallest payment that buys a channel is [\d\u202f]+ sat/,
    );
    expect(await street.pay(await order(5_000n))).toEqual(['succeeded']);

    const again = await order(2_500n, 'cart');
    expect(again).toMatchObject({ orderId: first.orderId, paymentHash: first.paymentHash, expiresAt: first.expiresAt });
    expect([again.unpayable, again.inboundWarning]).toEqual([undefined, undefined]);
    await street.restart(street.shop);
    await street.mesh.runFor(10_000);
    expect((await street.api.invoices({ label: 'cart' })).invoices).toMatchObject([{ invoice: again.invoice }]);
    expect(await street.pay(again)).toEqual(['succeeded']);
    expect(await order(2_500n, 'cart')).toMatchObject({ status: 'paid', receivedMsat: 2_500_000n });
    // The provider has the same invoice in hand, and pays it a second time.
    const { payments } = street.provider.node;
    const { paymentHash } = await street.mesh.outcome(payments.pay({ invoice: first.invoice }));
    await street.mesh.runFor(5_000);
    expect(payments.getPayment(paymentHash)).toMatchObject({ status: 'failed', attempts: [{ status: 'failed' }] });
  });

  it('ends the alarm as soon as such an order could be paid', async () => {
    const street = await Street.create();
    await tillOf(street)(2_500n);
    await street.mesh.runFor(MINUTE_MS);
    expect(lowAlarm(street)).toBeDefined();
    await street.pay(await street.invoice(5_000n));
    await street.mesh.runFor(6_000);
    expect(lowAlarm(street)).toBeUndefined();
  });

  it('raises the alarm only after a minute if the new channel may not take it yet', async () => {
    const street = await Street.create();
    await street.pay(await street.invoice(200_000n));
    const order = tillOf(street);
    expect([(await order(60_000n, 'cart')).unpayable, lowAlarm(street)]).toEqual([true, undefined]);
    await street.mesh.runFor(66_000);
    expect(lowAlarm(street)?.advice).toContain('liquidity.max_trusted_sat');
    await street.mine(3);
    expect(await street.pay(await order(60_000n, 'cart'))).toEqual(['succeeded']);
  });

  it('gets the hint of an ordered channel once that is open', async () => {
    const street = await Street.create();
    await street.pay(await street.buy());
    await street.reaches('confirming');
    const { orderId, unpayable } = await tillOf(street)(20_000n);
    await street.mine(3);
    const shown = await street.mesh.outcome(street.api.showorder({ orderId }));
    expect([unpayable, shown.unpayable, await street.pay(shown), street.states]).toEqual([
      true,
      undefined,
      ['succeeded'],
      ['leased'],
    ]);
  });

  it('buys a channel when other payments have taken its room since', async () => {
    const street = await openShop();
    const order = tillOf(street);
    const first = await order(100_000n, 'cart');
    for (const amountMsat of [200_000_000n, 200_000_000n]) {
      await street.mesh.outcome(street.provider.node.payments.keysend({ nodeId: street.shop.nodeId, amountMsat }));
      await street.mesh.runFor(2_000);
    }
    const again = await order(100_000n, 'cart');
    expect([first.jit, again.jit?.alias, await street.pay(again)]).toEqual([undefined, 'provider', ['succeeded']]);
  });
});

describe('open invoices', () => {
  it('let the third of three buy a channel, which each fit but together do not', async () => {
    const street = await openShop();
    const order = tillOf(street);
    const orders = [await order(180_000n), await order(180_000n), await order(180_000n)];
    expect(orders.map(({ jit }) => jit !== undefined)).toEqual([false, false, true]);
    for (const each of orders) expect(await street.pay(each)).toEqual(['succeeded']);
  });

  it('make the third invoice carry a warning if the node may not buy a channel', async () => {
    const street = await openShop();
    await street.configure({ maxPriceSat: 0n });
    await street.mesh.until('the channel is back', () => [...street.shop.node.channels.all()][0]!.isUsable);
    const [, second, third] = [
      await street.invoice(180_000n),
      await street.invoice(180_000n),
      await street.invoice(180_000n),
    ];
    expect([second.inboundWarning, third.unpayable]).toEqual([undefined, undefined]);
    expect(third.inboundWarning).toMatch(/may fail if other open invoices are paid first/);
  });
});

describe('an invoice for which the channels have room', () => {
  it('has a warning if it may come over a new channel that may not take so much on trust', async () => {
    const street = await openShop();
    for (const amountSat of [200_000n, 200_000n, 240_000n]) await street.pay(await street.invoice(amountSat));
    const [small, large] = [await street.invoice(5_000n), await street.invoice(20_000n)];
    expect([small.inboundWarning, large.unpayable]).toEqual([undefined, undefined]);
    expect(large.inboundWarning).toMatch(/may fail until the new channel confirms/);
  });

  it('has a warning from the first block after which the mempool lacks the funding of a new channel', async () => {
    const street = await Street.create();
    withholdFundings(street.provider);
    lie(street.provider, /"client_trusts_lsp":false/, '"client_trusts_lsp":true');
    expect(await street.pay(await street.invoice(50_000n))).toEqual(['succeeded']);
    await street.mine(1);
    expect((await street.invoice(5_000n)).inboundWarning).toMatch(
      /may fail if .* funding transaction is neither confirmed/,
    );
  });

  it('has a warning while a provider has a channel that nobody has paid for', async () => {
    const street = await openShop();
    for (const amountSat of [200_000n, 200_000n]) await street.pay(await street.invoice(amountSat));
    const { invoice: target = '' } = await street.invoice(100_000n);
    await street.mesh.outcome(nodeApi(street.customer.node).probe({ target }));
    await street.mesh.runFor(2_000);
    expect((await street.invoice(1_000n)).inboundWarning).toMatch(/may fail if .* an unpaid just-in-time channel/);
  });
});

describe('one visitor', () => {
  it('cannot make a shop with room buy a channel by orders that outgrow it', async () => {
    const street = await openShop();
    const order = tillOf(street);
    for (let made = 0; made < 50; made++) await order(20_000n);
    const next = await order(20_000n);
    expect([next.jit, next.inboundWarning, await street.pay(next)]).toEqual([undefined, undefined, ['succeeded']]);
  });

  it("uses up neither a new shop's places nor the provider's, with an order of another amount each second", async () => {
    const street = await Street.create();
    const order = tillOf(street);
    for (let made = 0n; made < 520n; made++) {
      await order(20_000n + made);
      await street.mesh.runFor(1_000);
    }
    expect(street.provider.database.all('SELECT 1 FROM jit_reservations').length).toBeLessThan(70);
    await order(29_000n);
    const next = await order(30_000n);
    expect(hasFeature(decodeInvoice(next.invoice).features!, 'basic_mpp')).toBe(false);
    expect([await street.pay(next), street.states.filter((state) => state !== 'offered')]).toEqual([
      ['succeeded'],
      ['confirming'],
    ]);
  });

  it('takes the purchase from the oldest of 2,000 temporary invoices, whose order gets it back when asked for', async () => {
    const street = await Street.create();
    const order = tillOf(street);
    await order(20_000n, 'cart');
    const flood = Array.from({ length: 2_000 }, () => street.api.invoice({ amountMsat: 20_000_000n, temporary: true }));
    expect((await street.mesh.outcome(Promise.all(flood))).at(-1)).toHaveProperty('jit');
    expect([street.states.length, await street.pay(await order(20_000n, 'cart'))]).toEqual([2_000, ['succeeded']]);
  });
});

describe('a channel that carries nothing', () => {
  /** The shop can pay for orders, and a rival would sell to it. */
  async function withRule(before: (street: Street) => unknown = () => {}): Promise<Street> {
    const street = await Street.create({}, ['rival']);
    await street.giveBalance();
    await before(street);
    await street.configure({ keepInboundSat: 200_000n });
    await street.mesh.runFor(MINUTE_MS);
    return street;
  }

  /** The owner has the alarm until the rule's channel confirms, and a sale goes over it. */
  async function expectSale(street: Street): Promise<void> {
    await street.mesh.runFor(2 * MINUTE_MS);
    expect(lowAlarm(street)?.message).toContain('an existing channel is unusable');
    await street.mine(3);
    await street.mesh.runFor(15_000);
    expect(lowAlarm(street)).toBeUndefined();
    expect(await street.pay(await street.invoice(50_000n))).toEqual(['succeeded']);
  }

  it("counts for six blocks if it is a stranger's, and the next stranger's not at all on that day", async () => {
    const street = await Street.create();
    const { mesh, customer, shop } = street;
    const open = async () => {
      await mesh.outcome(mesh.openChannel(customer, shop, 500_000n, { announce: false }));
      await mesh.runFor(1_000);
    };
    await open();
    expect((await street.invoice(50_000n)).inboundWarning).toContain('about to confirm');
    for (let block = 1; block < 6; block++) mesh.chain.mineOnly([]);
    await mineOnly(mesh);
    expect(await street.invoice(50_000n)).toHaveProperty('jit');
    await open();
    expect(await street.invoice(50_000n)).toHaveProperty('jit');
  });

  it('counts for half an hour if its provider is away', async () => {
    const street = await withRule();
    await street.mine(3);
    street.provider.crash();
    await street.mesh.runFor(25 * MINUTE_MS);
    expect(street.states).toEqual(['leased']);
    await street.mesh.runFor(6 * MINUTE_MS);
    await expectSale(street);
  });

  it('leaves the sale to another channel if its provider never makes it ready, and the rule tells the owner', async () => {
    const street = await withRule(({ provider }) => (provider.loses = (type) => type === 'channel_ready'));
    await street.mine(13);
    await street.mesh.runFor(MINUTE_MS);
    expect(lowAlarm(street)?.message).toMatch(/ordered \d+ blocks ago is not ready/);
    expect(await street.invoice(50_000n)).toHaveProperty('jit');
    await street.mine(144);
    expect(street.alarms).toContain('provider_cheated');
    await expectSale(street);
  });
});

describe('the stated limits', () => {
  it.each([
    ['the amount on trust', {}],
    ['the highest price', { maxPriceSat: 3_500n, maxTrustedSat: 900_000n }],
  ])('are the smallest and the largest payment that buys a channel, within %s', async (_, settings) => {
    const street = await Street.create(settings);
    const { minMsat, maxMsat } = (await street.mesh.outcome(street.api.receivable({}))).purchase!;
    const invoice = (amountMsat: bigint) => street.mesh.outcome(street.api.invoice({ amountMsat }));
    const around = [await invoice(minMsat - 1n), await invoice(minMsat), await invoice(maxMsat + 1n)];
    expect(around.map(({ unpayable }) => unpayable)).toEqual([true, undefined, true]);
    expect(await street.pay(await invoice(maxMsat))).toEqual(['succeeded']);
  });
});

it('warns of an offer that cannot be paid, and raises the alarm when a payer asks for its invoice', async () => {
  const street = await openShop();
  const { mesh, customer } = street;
  const made = await mesh.outcome(street.api.offer({ amountMsat: 900_000_000n, description: 'piano', public: true }));
  expect(made).toMatchObject({ unpayable: true, inboundWarning: expect.stringContaining('this offer cannot be paid') });
  await mesh.outcome(nodeApi(customer.node).fetchinvoice({ offer: made.offer }));
  expect(lowAlarm(street)?.message).toContain('900\u202f000 sat');
});
