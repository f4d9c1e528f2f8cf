// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { Street } from '../../../harness/liquidity/shop.ts';

describe('an invoice that the node could not receive', () => {
  it.each(['bitcoind', 'p2p'] as const)(
    'buys the cheapest channel at the price that it showed (%s)',
    async (chainBackend) => {
      const street = await Street.create({}, ['rival'], { chainBackend });
      const made = await street.invoice(250_000n);
      expect(made).toMatchObject({ jit: { alias: 'provider', leaseBlocks: 4_320 } });
      expect(made).not.toHaveProperty('inboundWarning');
      expect(await street.pay(made)).toEqual(['succeeded']);
      const { priceMsat } = made.jit!;
      expect((await street.api.invoices({ paymentHash: made.paymentHash })).invoices).toMatchObject([
        { receivedMsat: 250_000_000n - priceMsat, liquidityFeeMsat: priceMsat },
      ]);
      expect(await street.api.liquidityPurchases({})).toMatchObject({
        purchases: [{ state: 'confirming', feePaidMsat: priceMsat }],
        limits: { spentMsat: priceMsat, trustedMsat: 250_000_000n },
      });
      await street.mine(2);
      expect((await street.invoice(1_000n)).inboundWarning).toMatch(/until the new channel confirms/);
      await street.mine(1);
      const next = await street.invoice(1_000n);
      expect(await street.pay(next)).toEqual(['succeeded']);
      expect([street.states, street.receivedMsat(next), journalFaults(street.mesh)]).toEqual([
        ['leased'],
        1_000_000n,
        [],
      ]);
    },
  );

  it('answers a probe as any payee does, and pays for the channel with the real payment', async () => {
    const street = await Street.create();
    const { payments } = street.customer.node;
    const made = await street.invoice(50_000n);
    const { paymentHash } = await street.mesh.outcome(payments.probe({ target: made.invoice }));
    await street.mesh.runFor(5_000);
    expect([payments.getProbe(paymentHash).status, street.states]).toEqual(['arrived', ['offered']]);
    expect([await street.pay(made), [...street.shop.node.channels.all()].length]).toEqual([['succeeded'], 1]);
  });

  it('asks for one part if the payer chooses the amount', async () => {
    const street = await Street.create();
    const { invoice, jit } = await street.invoice();
    expect([hasFeature(decodeInvoice(invoice).features!, 'basic_mpp'), jit?.feePpm]).toEqual([
      false,
      expect.any(Number),
    ]);
    expect(await street.pay({ invoice, amountMsat: 50_000_000n })).toEqual(['succeeded']);
    expect(street.states).toEqual(['confirming']);
  });

  it('buys one channel for five orders of the checkout that are paid at once', async () => {
    const street = await Street.create();
    const orders = await street.mesh.outcome(
      Promise.all(Array.from({ length: 5 }, () => street.api.order({ amountMsat: 20_000_000n }))),
    );
    expect(await street.pay(...orders)).toEqual(orders.map(() => 'succeeded'));
    const balances = [...street.shop.node.channels.all()].map(({ data }) => data.toLocalMsat);
    expect([balances, street.states]).toEqual([[100_000_000n - orders[0]!.jit!.priceMsat], ['confirming']]);
  });

  it('names the smallest payment that buys a channel, and that payment does', async () => {
    const street = await Street.create();
    const smallestSat = BigInt(
      /smallest payment that buys a channel is ([\d\u202f]+) sat/
        .exec((await street.invoice(10n)).inboundWarning!)![1]!
        .replaceAll('\u202f', ''),
    );
    expect(await street.invoice(smallestSat - 1n)).not.toHaveProperty('jit');
    expect(await street.pay(await street.invoice(smallestSat))).toEqual(['succeeded']);
  });

  it('names the limit that keeps it from buying', async () => {
    const street = await Street.create();
    for (const [settings, amountSat, words] of [
      [{ maxPriceSat: 0n }, 50_000n, 'or set liquidity.max_price_sat'],
      [{ maxPriceSat: 100n }, 50_000n, 'liquidity.max_price_sat is 100'],
      [{ monthlyBudgetSat: 100n }, 50_000n, '100 sat of liquidity.monthly_budget_sat are left'],
      [{}, 250_001n, 'liquidity.max_trusted_sat allows only 250\u202f000 sat'],
      [{ maxTrustedSat: 900_000n }, 250_001n, 'channel.max_unbacked_sat'],
      [{ providers: [street.customer.nodeId] }, 50_000n, 'Method not found'],
    ] as const) {
      await street.configure(settings);
      expect((await street.invoice(amountSat)).inboundWarning).toContain(words);
    }
    expect(street.states).toEqual([]);
  });

  it('buys nothing while a channel is about to confirm, or merely offline', async () => {
    const street = await Street.create();
    const { mesh, customer, shop } = street;
    await mesh.outcome(mesh.openChannel(customer, shop, 500_000n));
    await mesh.runFor(1_000);
    expect((await street.invoice(50_000n)).inboundWarning).toMatch(/about to confirm/);
    await street.mine(3);
    customer.crash();
    await mesh.runFor(1_000);
    expect((await street.invoice(50_000n)).inboundWarning).toMatch(/offline/);
    expect(street.states).toEqual([]);
  });

  it('asks for one menu and one reservation however many strangers come, and leaves nothing behind', async () => {
    const street = await Street.create();
    const { mesh, shop, provider } = street;
    const call = vi.spyOn(shop.node.lsps, 'call');
    await mesh.outcome(
      Promise.all(Array.from({ length: 80 }, () => street.api.invoice({ amountMsat: 20_000_000n, expirySeconds: 60 }))),
    );
    expect(call.mock.calls.map(([, method]) => method)).toEqual(['lsps2.get_info', 'lsps2.buy']);
    await street.restart(shop);
    await mesh.until('the shop is back at the provider', () => shop.node.peers.isUp(provider.nodeId));
    await mesh.runFor(120_000);
    expect([shop.database.all('SELECT 1 FROM liquidity_purchases'), shop.node.peers.isWanted(provider.nodeId)]).toEqual(
      [[], false],
    );
  });
});

it('blames a provider that promises no lease and closes before its funding confirms', async () => {
  const street = await Street.create();
  const { mesh, provider, shop } = street;
  provider.options = { selling: { ...provider.options.selling!, leaseBlocks: 0 } };
  await street.restart(provider);
  await mesh.runFor(10_000);
  expect(await street.pay(await street.invoice(50_000n))).toEqual(['succeeded']);
  await mesh.outcome(nodeApi(provider.node).close({ channel: shop.nodeId, force: true, breakLease: true }));
  await mesh.runFor(2_000);
  expect(shop.node.features.buying.buyer.purchases.all()).toMatchObject([
    { state: 'cheated', problem: 'it closed the channel before its funding transaction confirmed' },
  ]);
});
