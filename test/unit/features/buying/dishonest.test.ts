/** Tries to exceed the bounds of docs/operating/buying-liquidity.md. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { bytesOf } from '../../../../protocols/hex.ts';
import { sumOf } from '../../../../protocols/units.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { lie, skim, withholdFundings } from '../../../harness/liquidity/cheats.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { mineOnly, spendElsewhere } from '../../../harness/mesh/adversity.ts';
import { channelWith } from '../../../harness/opening/trio.ts';

const paidMsat = ({ customer }: Street): bigint =>
  sumOf(customer.node.payments.listPayments({ status: 'succeeded' }).payments.map(({ amountMsat }) => amountMsat));

describe('a provider that never funds', () => {
  it('gets no preimage, also not after a restart, and the next invoice goes to another', async () => {
    const street = await Street.create({}, ['rival']);
    const { mesh, shop, provider, customer } = street;
    withholdFundings(provider);
    const { invoice } = await street.invoice(50_000n);
    const { paymentHash } = await mesh.outcome(customer.node.payments.pay({ invoice }));
    await mesh.runFor(20_000);
    expect(channelWith(shop, provider).htlcs.size).toBe(1);
    await street.restart(shop);
    await mesh.until('the payment fails', () => customer.node.payments.getPayment(paymentHash).status === 'failed');
    expect(street.alarms).toContain('funding_missing');
    expect((await street.invoice(50_000n)).jit?.alias).toBe('rival');
  });

  it('gets one preimage by demanding trust, and that loss counts after the channel is forgotten', async () => {
    const street = await Street.create({}, ['rival']);
    const { mesh, shop, provider } = street;
    withholdFundings(provider);
    lie(provider, /"client_trusts_lsp":false/, '"client_trusts_lsp":true');
    const [first, second] = [await street.invoice(200_000n), await street.invoice(20_000n)];
    expect([await street.pay(first), await street.pay(second)]).toEqual([['succeeded'], ['failed']]);
    expect(street.states[0]).toBe('overdue');
    for (const node of mesh.nodes) if (node !== shop) node.crash();
    await mesh.outcome(street.api.close({ channel: provider.nodeId, force: true }));
    await street.mine(2_020);
    await street.configure({});
    expect([street.states[0], [...shop.node.channels.all()].map(({ lifecycle }) => lifecycle), street.alarms]).toEqual([
      'cheated',
      [],
      ['provider_cheated'],
    ]);
    expect((await street.invoice(50_001n)).inboundWarning).toContain('allows only 50\u202f000 sat more');
    shop.clockSkewMs = 30 * 86_400_000;
    expect(shop.node.features.buying.buyer.trust.trustedMsat()).toBe(0n);
  });

  it('takes no more than the trusted amount from a light node, even together with another provider', async () => {
    const street = await Street.create({ maxTrustedSat: 100_000n }, ['rival'], { chainBackend: 'p2p' });
    const invoices = [];
    for (const cheat of [street.provider, street.mesh.named('rival')]) {
      withholdFundings(cheat);
      await street.configure({ maxTrustedSat: 100_000n, providers: [cheat.nodeId] });
      invoices.push(await street.invoice(34_000n), await street.invoice(34_000n));
    }
    await street.pay(invoices[0]!);
    await street.pay(invoices[2]!);
    await street.pay(invoices[1]!, invoices[3]!);
    expect([paidMsat(street), [...street.shop.node.channels.all()].length]).toEqual([68_000_000n, 2]);
  });
});

describe('a provider that double-spends the funding', () => {
  it('gains at most the trusted amount from a burst of payments, and nothing afterwards', async () => {
    const street = await Street.create({ maxTrustedSat: 100_000n });
    const { mesh, shop, provider } = street;
    await street.pay(await street.invoice(30_000n));
    const burst = [];
    for (let count = 0; count < 6; count++) burst.push(await street.invoice(20_000n));
    const last = await street.invoice(1_000n);
    await street.pay(...burst);
    expect(paidMsat(street)).toBe(90_000_000n);
    withholdFundings(provider);
    await mineOnly(mesh, [spendElsewhere(provider, channelWith(provider, shop).data.fundingTransaction!)]);
    await mesh.outcome(provider.node.payments.pay({ invoice: last.invoice }));
    await street.reaches('overdue');
    await mesh.runFor(1_000);
    expect([street.receivedMsat(last), street.alarms.includes('provider_cheated')]).toEqual([undefined, true]);
  });
});

describe('a deduction', () => {
  it.each([
    ['is one msat above the price', 1n, false],
    ['is not declared', 0n, true],
  ])('fails the payment if it %s', async (_, moreMsat, isSecret) => {
    const street = await Street.create();
    const made = await street.invoice(50_000n);
    const repent = skim(street.provider, moreMsat, isSecret);
    expect([await street.pay(made), street.states]).toEqual([['failed'], ['offered']]);
    repent();
    expect(await street.pay(await street.invoice(50_000n))).toEqual(['succeeded']);
  });

  it('passes once for a channel, and for no other invoice', async () => {
    const street = await Street.create();
    const [first, second] = [await street.invoice(50_000n), await street.invoice(50_000n)];
    await street.pay(first);
    skim(street.provider, 1n);
    expect(await street.pay(second, await street.invoice(50_000n))).toEqual(['failed', 'failed']);
  });

  it('is no discount for a payer who bypasses the provider', async () => {
    const street = await Street.create();
    const { mesh, customer, shop } = street;
    const made = await street.invoice(50_000n);
    await mesh.outcome(mesh.openChannel(customer, shop, 500_000n, { announce: false }));
    await street.mine(3);
    street.provider.crash();
    const repent = skim(customer, made.jit!.priceMsat);
    expect(await street.pay(made)).toEqual(['failed']);
    repent();
    expect([await street.pay(made), street.receivedMsat(made), street.states]).toEqual([
      ['succeeded'],
      50_000_000n,
      [],
    ]);
  });

  it('stays within the budget if two providers claim at once', async () => {
    const street = await Street.create({}, ['rival']);
    const first = await street.invoice(50_000n);
    await street.configure({
      providers: [street.mesh.named('rival').nodeId],
      monthlyBudgetSat: (2n * first.jit!.priceMsat) / 1_000n,
    });
    const second = await street.invoice(50_000n);
    expect(second.jit?.alias).toBe('rival');
    expect((await street.pay(first, second)).sort()).toEqual(['failed', 'succeeded']);
  });
});

it('trusts a provider with one channel for each open invoice, which takes nothing else', async () => {
  const street = await Street.create();
  const { mesh, shop, provider, customer } = street;
  const open = (from = provider) =>
    mesh.outcome(mesh.openChannel(from, shop, 100_000n, { announce: false, isZeroConf: true }));
  await expect(open()).rejects.toThrow(/zero-conf/);
  await street.invoice(50_000n);
  await expect(open(customer)).rejects.toThrow(/zero-conf/);
  await open();
  await expect(open()).rejects.toThrow(/zero-conf/);
  const paymentHash = await mesh.outcome(mesh.keysend(provider, shop, 5_000_000n));
  await mesh.runFor(5_000);
  const { status, attempts } = provider.node.payments.getPayment(paymentHash);
  expect([status, attempts.length > 0]).toEqual(['failed', true]);
});

it.each([false, true])(
  'avoids a provider that closes early (by force and silently: %s), until the owner buys there again',
  async (force) => {
    const street = await Street.create({}, ['rival']);
    const { mesh, shop, provider } = street;
    const made = await street.invoice(50_000n);
    await street.pay(made);
    await street.mine(3);
    provider.loses = (type) => type === 'error';
    await mesh.outcome(nodeApi(provider.node).close({ channel: shop.nodeId, force, breakLease: true }));
    await mesh.runFor(2_000);
    for (let block = 0; block < 12; block++) await street.mine(1);
    expect([street.states, street.alarms.includes('provider_cheated')]).toEqual([['cheated'], true]);
    expect((await street.api.overview({})).onchain.confirmedSat).toBeGreaterThan(
      street.receivedMsat(made)! / 1_000n - 1_000n,
    );
    expect(await street.quotes()).toMatchObject([
      { alias: 'rival' },
      { cheated: expect.stringMatching(/before the end of the lease/) },
    ]);
    expect((await street.invoice(50_000n)).jit?.alias).toBe('rival');
    await street.pay(await street.buy({ provider: 'provider' }));
    await street.reaches('confirming');
    await street.mine(3);
    expect(street.alarms).not.toContain('provider_cheated');
  },
);

it('counts a lease from the confirmation, however long the funding has waited', async () => {
  const street = await Street.create();
  const { mesh, shop, provider } = street;
  provider.options = { selling: { ...provider.options.selling!, leaseBlocks: 100 } };
  await street.restart(provider);
  await mesh.runFor(10_000);
  await street.pay(await street.invoice(50_000n));
  for (let block = 0; block < 95; block++) mesh.chain.mineOnly([]);
  await street.mine(10);
  await mesh.outcome(nodeApi(provider.node).close({ channel: shop.nodeId, breakLease: true }));
  await mesh.runFor(2_000);
  expect(shop.node.features.buying.buyer.purchases.all()).toMatchObject([
    { state: 'cheated', problem: expect.stringContaining('91 blocks before') },
  ]);
});

it('blames a provider that splices the capacity out within the lease, and not for a splice of the shop', async () => {
  const street = await Street.create();
  const { mesh, shop, provider } = street;
  await street.pay(await street.invoice(100_000n));
  await street.mine(3);
  await mesh.outcome(nodeApi(shop.node).spliceOut({ channel: provider.nodeId, amountSat: 20_000n }));
  await street.mine(3);
  expect([street.states, channelWith(shop, provider).data.formerFundings?.length]).toEqual([['leased'], 1]);
  await mesh.outcome(nodeApi(provider.node).spliceOut({ channel: shop.nodeId, all: true, breakLease: true }));
  await street.mine(3);
  expect([street.states, street.alarms.includes('provider_cheated')]).toEqual([['cheated'], true]);
  expect(await street.quotes()).toMatchObject([
    { cheated: expect.stringMatching(/spliced \d+ sat out of the channel/) },
  ]);
});

describe('a provider that lies or stalls', () => {
  it('is paid nothing for an order that differs from the request', async () => {
    const street = await Street.create();
    await street.giveBalance();
    for (const [from, to, words] of [
      [/"lsp_balance_sat":"\d+"/, '"lsp_balance_sat":"999999"', 'a different lsp_balance_sat'],
      [/"channel_expiry_blocks":\d+/, '"channel_expiry_blocks":1', 'a different channel_expiry_blocks'],
      [/_total_sat":"\d+"/g, '_total_sat":"1"', 'not for the price of 1 sat'],
      [/"fee_total_sat":"\d+"/, '"fee_total_sat":"-1"', 'bad payment.bolt11.fee_total_sat'],
      [/"invoice":"\w+"/, '"invoice":"lnbc1"', 'no LSP sells'],
      [/"expires_at":"\d+/, '"expires_at":"2001', 'has expired'],
      [/EXPECT_PAYMENT/, 'PAID', 'cannot be paid over Lightning'],
    ] as const) {
      const repent = lie(street.provider, from, to);
      await expect(street.buy()).rejects.toThrow(words);
      repent();
    }
    const { invoice } = await street.buy({ external: true });
    lie(street.provider, /"invoice":"\w+"/, `"invoice":"${invoice}"`);
    await expect(street.buy()).rejects.toThrow('used before');
    expect(street.shop.node.payments.listPayments().total).toBe(0);
  });

  it('gets one price from the rule for a channel that is too small', async () => {
    const street = await Street.create();
    const { mesh, shop, provider } = street;
    await street.giveBalance();
    provider.loses = (type) => type === 'open_channel';
    await street.configure({ keepInboundSat: 200_000n });
    await street.reaches('paying');
    await mesh.runFor(10_000);
    const [order] = (await street.api.liquidityPurchases({})).purchases;
    await mesh.outcome(provider.node.payments.settleInvoice(bytesOf(order!.paymentHash)));
    provider.loses = () => false;
    await mesh.outcome(mesh.openChannel(provider, shop, 50_000n, { announce: false }));
    provider.crash();
    await street.reaches('paid');
    await street.mine(144);
    await mesh.runFor(120_000);
    expect([street.states, shop.node.payments.listPayments().total]).toEqual([['overdue'], 1]);
    expect(street.alarms).toEqual(expect.arrayContaining(['provider_cheated', 'inbound_low']));
  });

  it('cannot free the budget by calling a payment refunded that it still holds', async () => {
    const street = await Street.create();
    await street.giveBalance();
    street.provider.loses = (type) => type === 'open_channel';
    await street.configure({ keepInboundSat: 200_000n });
    await street.reaches('paying');
    lie(street.provider, /"CREATED"(.*)"HOLD"/, '"FAILED"$1"REFUNDED"');
    await street.mesh.runFor(10_000);
    expect(street.states).toEqual(['paying']);
    expect(street.shop.node.features.buying.buyer.purchases.spentMsat()).toBeGreaterThan(0n);
  });

  it('does not keep the node from buying elsewhere', async () => {
    const street = await Street.create({}, ['rival']);
    await street.invoice(1n);
    street.provider.loses = (type) => type === 'lsps';
    expect((await street.invoice(50_000n)).jit?.alias).toBe('rival');
    expect(await street.quotes()).toMatchObject([{ alias: 'rival' }, { refusal: 'it did not answer in time' }]);
  });
});
