// @module-tag long
import { describe, expect, it } from 'vitest';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import { Seeded } from '../../../../../src/devnet/testing/seeded.ts';
import type { PaymentRecord } from '../../../../../src/lightning/payments/records.ts';
import { effort } from '../../../../harness/effort.ts';
import { FakeNet, fates, quietly, revive, run, type FakeNode } from '../../../../harness/payments/fixtures.ts';
import { after, newNet } from '../../../../harness/payments/nets.ts';

const BALANCE = 100_000_000n;
const PAID = 1_000_000n;

/** The shop has a channel with its neighbour, and reaches the stranger only through it. */
function street(): { net: FakeNet; shop: FakeNode; neighbour: FakeNode; stranger: FakeNode } {
  const net = newNet();
  net.open('shop', 'neighbour', BALANCE, BALANCE);
  net.open('neighbour', 'stranger', BALANCE, BALANCE);
  net.boot();
  return { net, shop: net.node('shop'), neighbour: net.node('neighbour'), stranger: net.node('stranger') };
}

async function invoiceOf(net: FakeNet, node: FakeNode, amountMsat?: Msat, tokenId?: number): Promise<string> {
  const terms = { ...(amountMsat !== undefined && { amountMsat }), ...(tokenId !== undefined && { tokenId }) };
  return (await after(net, node.hub.createInvoice(terms))).invoice!;
}

/** The payer pays an invoice of the shop. Returns its payment hash. */
async function sell(net: FakeNet, payer: FakeNode, tokenId?: number): Promise<Uint8Array> {
  const invoice = await invoiceOf(net, net.node('shop'), PAID, tokenId);
  await after(net, payer.hub.pay({ invoice }));
  return decodeInvoice(invoice).paymentHash;
}

const costOf = ({ attempts }: PaymentRecord): Msat =>
  attempts.filter(({ status }) => status === 'succeeded').reduce((sum, { route }) => sum + route.totalAmountMsat, 0n);

describe('a refund', () => {
  it('gives all of it to a payer with a channel to the shop', async () => {
    const { net, shop, neighbour } = street();
    const paymentHash = await sell(net, neighbour);
    const beforeMsat = neighbour.localMsat;
    await after(net, shop.hub.refund({ paymentHash, invoice: await invoiceOf(net, neighbour) }));
    expect(neighbour.localMsat - beforeMsat).toBe(PAID);
    expect(shop.hub.getInvoice(paymentHash).refundedMsat).toBe(PAID);
    expect(shop.localMsat).toBe(BALANCE);
  });

  it('takes the routing fee out of what others get, and never costs more than the invoice received', async () => {
    const { net, shop, stranger } = street();
    const paymentHash = await sell(net, stranger);
    const beforeMsat = stranger.localMsat;
    const invoice = await invoiceOf(net, stranger);
    await after(net, shop.hub.refund({ paymentHash, invoice }));
    const refund = shop.hub.getPayment(decodeInvoice(invoice).paymentHash);
    expect(refund).toMatchObject({ status: 'succeeded', refundOf: paymentHash });
    expect(refund.feeMsat).toBeGreaterThan(0n);
    expect(stranger.localMsat - beforeMsat).toBe(refund.amountMsat);
    // The reserve for a dearer route is at most 1 %.
    expect(refund.amountMsat).toBeGreaterThan((PAID * 98n) / 100n);
    expect(shop.hub.getInvoice(paymentHash).refundedMsat).toBe(refund.amountMsat + refund.feeMsat);
    expect(shop.localMsat).toBeGreaterThanOrEqual(BALANCE);
  });

  it('of a few satoshis leaves the payer what the route does not cost', async () => {
    const { net, shop, stranger } = street();
    const paymentHash = await sell(net, stranger);
    const invoice = await invoiceOf(net, stranger);
    await after(net, shop.hub.refund({ paymentHash, invoice, amountMsat: 3_000n }));
    expect(shop.hub.getPayment(decodeInvoice(invoice).paymentHash)).toMatchObject({
      status: 'succeeded',
      amountMsat: 1_970n,
    });
  });

  it('pays an invoice with an amount exactly that, and refuses more than is left with what is left', async () => {
    const { net, shop, neighbour } = street();
    const paymentHash = await sell(net, neighbour);
    const refund = async (amountMsat: Msat) =>
      after(net, shop.hub.refund({ paymentHash, invoice: await invoiceOf(net, neighbour, amountMsat) }));
    expect(await refund(400_000n)).toMatchObject({ amountMsat: 400_000n });
    await expect(refund(600_001n)).rejects.toMatchObject({
      code: 'refund_exceeds',
      details: { neededMsat: 600_001n, leftMsat: 600_000n },
    });
    await refund(600_000n);
    await expect(refund(1n)).rejects.toMatchObject({
      code: 'refund_exceeds',
      message: 'the invoice is already fully refunded',
    });
    expect(shop.localMsat).toBe(BALANCE);
  });

  it('that is asked for twice is paid once, in flight and later', async () => {
    const { net, shop, neighbour } = street();
    const paymentHash = await sell(net, neighbour);
    const invoice = await invoiceOf(net, neighbour);
    const [first, second] = await after(
      net,
      Promise.all([shop.hub.refund({ paymentHash, invoice }), shop.hub.refund({ paymentHash, invoice })]),
    );
    expect(second.paymentHash).toEqual(first.paymentHash);
    expect(await after(net, shop.hub.refund({ paymentHash, invoice }))).toMatchObject({ status: 'succeeded' });
    expect(shop.localMsat).toBe(BALANCE);
  });

  it('that failed can be tried again with the same or another invoice', async () => {
    const { net, shop, neighbour } = street();
    const paymentHash = await sell(net, neighbour);
    const invoice = await invoiceOf(net, neighbour);
    neighbour.kill();
    await after(net, shop.hub.refund({ paymentHash, invoice }));
    expect(shop.hub.getPayment(decodeInvoice(invoice).paymentHash).status).toBe('failed');
    expect(shop.hub.getInvoice(paymentHash)).not.toHaveProperty('refundedMsat');
    neighbour.boot();
    await net.settle();
    await after(net, shop.hub.refund({ paymentHash, invoice, amountMsat: 300_000n }));
    await after(net, shop.hub.refund({ paymentHash, invoice: await invoiceOf(net, neighbour) }));
    expect(shop.hub.getInvoice(paymentHash).refundedMsat).toBe(PAID);
  });

  it('waits until the peer has handed the payment over', async () => {
    const { net, shop, neighbour } = street();
    const sold = await invoiceOf(net, shop, PAID);
    const { paymentHash } = decodeInvoice(sold);
    const invoice = await invoiceOf(net, neighbour);
    quietly(neighbour.hub.pay({ invoice: sold }));
    while (shop.hub.getInvoice(paymentHash).status !== 'paid') run(net, 1);
    await after(net, shop.hub.refund({ paymentHash, invoice }));
    expect(shop.hub.getInvoice(paymentHash).refundedMsat).toBe(PAID);

    const other = await invoiceOf(net, shop, PAID);
    quietly(neighbour.hub.pay({ invoice: other }));
    while (shop.hub.getInvoice(decodeInvoice(other).paymentHash).status !== 'paid') run(net, 1);
    neighbour.kill();
    const early = shop.hub.refund({ paymentHash: decodeInvoice(other).paymentHash, invoice });
    quietly(early);
    net.clock.advance(10_000);
    await expect(after(net, early)).rejects.toMatchObject({ code: 'invoice_settling' });
    revive(net);
    await net.settle();
  });

  it('refuses an invoice of this node, one that was used, and an invoice that nobody paid', async () => {
    const { net, shop, neighbour } = street();
    const paymentHash = await sell(net, neighbour);
    const own = await invoiceOf(net, shop);
    await expect(after(net, shop.hub.refund({ paymentHash, invoice: own }))).rejects.toMatchObject({
      code: 'return_invoice_own',
    });
    const used = await invoiceOf(net, neighbour, 5n);
    await after(net, shop.hub.pay({ invoice: used }));
    await expect(after(net, shop.hub.refund({ paymentHash, invoice: used }))).rejects.toMatchObject({
      code: 'return_invoice_used',
    });
    const open = decodeInvoice(own).paymentHash;
    const invoice = await invoiceOf(net, neighbour);
    await expect(after(net, shop.hub.refund({ paymentHash: open, invoice }))).rejects.toMatchObject({
      code: 'invoice_not_paid',
      message: expect.stringContaining('this one is open'),
    });
  });

  it('by a token is for the invoices that it made, and takes none of its budget', async () => {
    const { net, shop, neighbour } = street();
    const limits = { budget: { amountMsat: 5n, per: 'day' }, expiresAtMs: undefined } as const;
    const { token } = shop.tokens.create({ name: 'shop', can: ['invoice', 'pay', 'refund'], ...limits });
    const own = await sell(net, neighbour, token.id);
    const other = await sell(net, neighbour);
    await expect(
      after(net, shop.hub.refund({ paymentHash: other, invoice: await invoiceOf(net, neighbour) }, token.id)),
    ).rejects.toMatchObject({ code: 'invoice_unknown' });
    await after(net, shop.hub.refund({ paymentHash: own, invoice: await invoiceOf(net, neighbour) }, token.id));
    expect(shop.hub.getInvoice(own)).toMatchObject({ refundedMsat: PAID, tokenId: token.id });
    expect(shop.hub.spentMsat(token)).toBe(0n);
  });
});

describe('refunds at random, many at once, with crashes', () => {
  const seeds = Array.from({ length: effort({ usual: 12, thorough: 400 }) }, (_, seed) => seed);
  it.each(seeds)('never cost more than each invoice received, to the msat: seed %i', async (seed) => {
    const random = new Seeded(`refund ${seed}`);
    const { net, shop, neighbour, stranger } = street();
    const sold = [await sell(net, neighbour), await sell(net, stranger), await sell(net, stranger)];
    const returns: string[] = [];
    for (let round = 0; round < 8; round++) {
      revive(net);
      await net.settle();
      for (const payer of [neighbour, stranger])
        returns.push(await invoiceOf(net, payer, random.chance(50) ? BigInt(random.between(1, 700_000)) : undefined));
      for (let step = 0; step < 12; step++) {
        const amount = random.chance(50) ? { amountMsat: BigInt(random.between(1, 1_100_000)) } : {};
        const request = { paymentHash: random.pick(sold), invoice: random.pick(returns), ...amount };
        if (shop.isUp) quietly(shop.hub.refund(request));
        run(net, random.between(0, 6));
        if (random.chance(15)) random.pick(Object.values(fates))(random.pick(net.nodes));
        if (!shop.isUp && random.chance(50)) shop.boot();
      }
    }
    revive(net);
    await net.settle();

    const { payments } = shop.hub.listPayments({ limit: 1_000 });
    expect(payments.every(({ status }) => status !== 'inFlight')).toBe(true);
    for (const paymentHash of sold) {
      const refunds = payments.filter(({ refundOf }) => refundOf && Buffer.compare(refundOf, paymentHash) === 0);
      const totalMsat = refunds.reduce((sum, refund) => sum + costOf(refund), 0n);
      expect(totalMsat).toBeLessThanOrEqual(PAID);
      expect(shop.hub.getInvoice(paymentHash).refundedMsat ?? 0n).toBe(totalMsat);
    }
    const paidBackMsat = payments.reduce((sum, payment) => sum + costOf(payment), 0n);
    expect(paidBackMsat).toBeGreaterThan(PAID);
    expect(shop.localMsat).toBe(BALANCE + 3n * PAID - paidBackMsat);
  });
});
