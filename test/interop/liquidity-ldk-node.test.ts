/** A live ldk-node buys channels from Runnel, and sells channels to it. */
import { describe, expect, it } from 'vitest';
import { LDK_TERMS, ldkNodeProgram, type LdkNodeProcess } from '../../scripts/bench/liquidity/ldk-node.ts';
import type { Market, RunnelNode } from '../../scripts/bench/liquidity/market.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { hashOf } from '../harness/foreign/invoice-hash.ts';
import {
  balancedBooks,
  balancesOf,
  expectPaid,
  pricePaidBy,
  TIMEOUT_MS,
  withMarket,
} from '../harness/foreign/liquidity.ts';

const amountMsat = 100_000_123n;
const LATER_MSAT = 3_000_456n;
const suite = describe.skipIf(ldkNodeProgram === undefined || bitcoind === undefined);

suite('ldk-node buys from Runnel', { timeout: TIMEOUT_MS }, () => {
  let market: Market;
  let provider: RunnelNode;
  withMarket(async (started) => {
    market = started;
    provider = await market.runnelProvider();
  });

  const emptyBuyer = () => market.ldkNode({ buysFrom: provider.contact, waivesReserve: true });
  const priceOf = ({ contact }: LdkNodeProcess) => pricePaidBy(contact.nodeId, provider.client);
  const salesTo = async ({ contact }: LdkNodeProcess) =>
    (await provider.client.liquiditySales()).sales.filter(({ nodeId }) => nodeId === contact.nodeId);

  async function receive(buyer: LdkNodeProcess, payment: { invoice: string; amountMsat?: bigint }): Promise<bigint> {
    await expectPaid(market.payer, payment);
    return buyer.call('receipt', { paymentHash: hashOf(payment.invoice) });
  }

  async function expectOrdinaryChannel(buyer: LdkNodeProcess): Promise<void> {
    await expect.poll(() => buyer.call('channels')).toMatchObject([{ isUsable: true, hasPeerPolicy: true }]);
    const invoice = await buyer.call('invoice', { amountMsat: LATER_MSAT });
    expect(await receive(buyer, { invoice })).toBe(LATER_MSAT);
  }

  it('by LSPS1, and understands each state of its order', async () => {
    const buyer = await market.ldkNode({ buysFrom: provider.contact });
    await market.fund(await buyer.call('newAddress'));
    const { orderId, invoice, feeSat } = await buyer.call('order', { amountSat: 1_000_000n, leaseBlocks: 1_000 });
    const status = () => buyer.call('orderStatus', { orderId });
    expect(await status()).toMatchObject({ paymentState: 'EXPECT_PAYMENT', fundingOutpoint: null });
    const followed = expect
      .poll(status, { interval: 500 })
      .toMatchObject({ paymentState: 'PAID', fundingOutpoint: expect.any(String) });
    await Promise.all([followed, expectPaid(market.payer, { invoice })]);
    await market.confirm();
    const { fundingOutpoint } = await status();
    expect(await buyer.call('channels')).toMatchObject([{ fundingOutpoint, capacitySat: 1_000_000n }]);
    expect(await priceOf(buyer)).toBe(feeSat * 1_000n);
    await expectOrdinaryChannel(buyer);
  });

  it('by LSPS2 with a fixed amount, and uses the channel both ways before it confirms', async () => {
    const buyer = await emptyBuyer();
    const invoice = await buyer.call('jitInvoice', { amountMsat });
    expect(await receive(buyer, { invoice })).toBe(amountMsat - (await priceOf(buyer)));
    await expectOrdinaryChannel(buyer);
    const back = await provider.client.invoice({ amountMsat: LATER_MSAT });
    await buyer.call('pay', { invoice: back.invoice });
    await expect
      .poll(() => provider.client.invoices({ paymentHash: back.paymentHash }))
      .toMatchObject({ invoices: [{ status: 'paid' }] });
    await market.confirm();
    await expectOrdinaryChannel(buyer);
  });

  it('by LSPS2 with a variable amount', async () => {
    const buyer = await emptyBuyer();
    const payment = { invoice: await buyer.call('jitInvoice', {}), amountMsat: 1_000_000_123n };
    expect(await receive(buyer, payment)).toBe(payment.amountMsat - (await priceOf(buyer)));
  });

  it('but refuses the minimum fee of a variable amount, and pays for that channel with its next invoice', async () => {
    const buyer = await emptyBuyer();
    const { failure } = await market.payer.pay({ invoice: await buyer.call('jitInvoice', {}), amountMsat });
    expect(failure).toMatchObject({ code: 'incorrect_or_unknown_payment_details', nodeId: buyer.contact.nodeId });
    const invoice = await buyer.call('jitInvoice', { amountMsat });
    expect(await receive(buyer, { invoice })).toBe(amountMsat - (await priceOf(buyer)));
    await expectOrdinaryChannel(buyer);
  });

  it('but refuses the channel without an on-chain reserve, and the payer gets its money back', async () => {
    const buyer = await market.ldkNode({ buysFrom: provider.contact });
    const { status } = await market.payer.pay({ invoice: await buyer.call('jitInvoice', { amountMsat }) });
    expect(status).toBe('failed');
    expect(await salesTo(buyer)).toMatchObject([{ paid: false, problem: expect.stringContaining('rejected') }]);
  });

  it("and the provider's books show the prices", async () => {
    await market.mine(6);
    const { pricesMsat } = await provider.client.liquiditySales();
    expect(await balancedBooks(provider.client)).toMatchObject({ liquidityIncome: pricesMsat });
  });
});

suite.each([false, true])(
  'Runnel buys from ldk-node, with client_trusts_lsp %s',
  { timeout: TIMEOUT_MS },
  (clientTrustsLsp) => {
    const priceMsat = LDK_TERMS.minFeeMsat;
    let market: Market;
    let provider: LdkNodeProcess;
    withMarket(async (started) => {
      market = started;
      provider = await market.ldkProvider({ clientTrustsLsp });
    });

    it.each([
      { mode: 'fixed', asked: { amountMsat }, chosen: {} },
      { mode: 'variable', asked: {}, chosen: { amountMsat } },
    ])('by LSPS2 with a $mode amount', async ({ asked, chosen }) => {
      const { client: shop } = await market.runnelShop(provider.contact);
      const { invoice, jit, inboundWarning } = await shop.invoice(asked);
      expect({ jit, inboundWarning }).toMatchObject({ jit: { priceMsat }, inboundWarning: undefined });
      await expectPaid(market.payer, { invoice, ...chosen });
      await expect.poll(() => balancesOf(shop)).toEqual([amountMsat - priceMsat]);

      await market.confirm();
      await expect
        .poll(() => shop.liquidityPurchases())
        .toMatchObject({ purchases: [{ state: 'leased', feePaidMsat: priceMsat }], limits: { trustedMsat: 0n } });
      await expectPaid(market.payer, { invoice: (await shop.invoice({ amountMsat: LATER_MSAT })).invoice });
      await expectPaid(shop, { invoice: await provider.call('invoice', { amountMsat: LATER_MSAT }) });
      await expect.poll(() => shop.channels()).toMatchObject({ channels: [{ numHtlcs: 0 }] });
      expect(await balancedBooks(shop)).toEqual({
        receipt: amountMsat + LATER_MSAT,
        liquidityFee: -priceMsat,
        payment: -LATER_MSAT,
      });
    });

    it('and lists its terms, although it takes no orders', async () => {
      const { client: shop } = await market.runnelShop(provider.contact);
      expect((await shop.liquidityQuotes({ amountSat: 1_000_000n })).quotes).toMatchObject([
        { refusal: expect.any(String), jit: { minFeeMsat: priceMsat, feePpm: LDK_TERMS.feePpm } },
      ]);
    });
  },
);
