/** Whole nodes sell at prices in other currencies. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';

const channels = [['buyer', 'shop']] as const;
const fixed = { sources: ['fixed:97000usd', 'fixed:15000000jpy'] };

describe('an invoice', () => {
  it('asks for whole satoshis, lasts 15 minutes, and keeps its rate through a crash', async () => {
    const mesh = await meshFor({ channels, rates: fixed });
    const made = await mesh.shop.invoice({ price: '2.50usd' });
    const price = { amount: '2.50', currency: 'USD', rate: '97000.00', source: 'fixed' };
    expect(made).toMatchObject({ amountMsat: 2_578_000n, price, expiresAt: made.createdAt + 900 });
    await mesh.restart('shop');
    expect((await mesh.shop.invoices({})).invoices[0]?.price).toEqual(made.price);
    const held = await mesh.shop.holdinvoice({ price: '300 JPY', expirySeconds: 60 });
    expect(held).toMatchObject({ amountMsat: 2_000_000n, price: { amount: '300' }, expiresAt: held.createdAt + 60 });
    expect((await mesh.shop.invoice({ price: '50000usd' })).inboundWarning).toContain('can receive only');
  });

  it('is not made with two amounts, without a rate, or with a rate that the caller has invented', async () => {
    const { shop } = await meshFor({ nodes: ['shop'], rates: fixed });
    await expect(shop.invoice({ price: '1usd', amountMsat: 1n })).rejects.toThrow('either an amount or a price');
    await expect(shop.invoice({ price: '1eur' })).rejects.toThrow('fixed: it has no rate for EUR');
    await expect(shop.invoice({ price: '999999999999999usd' })).rejects.toMatchObject({ code: 'amount_invalid' });
    const convertedAt = { currency: 'USD', rate: '5.00' };
    await expect(shop.invoice({ amountMsat: 1n, convertedAt })).rejects.toThrow('not a recent rate of this node');
    expect((await shop.invoices({})).total).toBe(0);
  });

  it('carries only the description hash, and its owner still sees the description', async () => {
    const { shop } = await meshFor({ nodes: ['shop'] });
    const terms = { description: 'tea', descriptionHash: 'ab'.repeat(32) };
    for (const { invoice } of [await shop.invoice(terms), await shop.holdinvoice(terms)]) {
      const { description, descriptionHash } = decodeInvoice(invoice);
      expect([description, descriptionHash]).toEqual([undefined, new Uint8Array(32).fill(0xab)]);
    }
    expect((await shop.invoices({})).invoices).toMatchObject([terms, terms]);
  });
});

it('a node has no source by default, and says how to name one', async () => {
  const { shop } = await meshFor({ nodes: ['shop'] });
  const refusal = { code: 'rate_no_source', hint: expect.stringContaining('--rates-sources') };
  await expect(shop.invoice({ price: '1usd' })).rejects.toMatchObject(refusal);
  await expect(shop.offer({ price: '1usd', description: 'tea' })).rejects.toMatchObject(refusal);
});

it('a mesh refuses sources that it cannot use', async () => {
  await expect(startMesh({ channels, rates: { sources: ['krakken'] } })).rejects.toThrow('rates.sources.0: expected');
  await expect(startMesh({ channels, processes: true, rates: { sources: [() => 1] } })).rejects.toThrow('a function');
});

it('a jump is refused right after a restart too, until the owner accepts it', async () => {
  let rate = 100_000;
  const mesh = await meshFor({ nodes: ['shop'], rates: { sources: [() => rate] } });
  const alarms = async () => (await mesh.shop.overview({})).alarms.map(({ code }) => code);
  await mesh.shop.rate({ currency: 'usd' });
  rate = 200_000;
  await mesh.restart('shop');
  await expect(mesh.shop.invoice({ price: '1usd' })).rejects.toMatchObject({ code: 'rate_jumped' });
  expect(await alarms()).toContain('rate_refused');
  await mesh.shop.acceptrate({ currency: 'usd' });
  await mesh.wait(61_000);
  expect((await mesh.shop.invoice({ price: '1usd' })).amountMsat).toBe(500_000n);
  expect(await alarms()).not.toContain('rate_refused');
});

describe('an offer', () => {
  /** Each node keeps the rate that it saw for a minute, so the two can be given different ones. */
  async function market() {
    const source = { rate: 100_000, asked: 0 };
    const rateOf = (): number => {
      source.asked += 1;
      return source.rate;
    };
    const mesh = await meshFor({ channels, rates: { sources: [rateOf] } });
    const made = await mesh.shop.offer({ price: '2.50usd', description: 'tea', maxQuantity: 0 });
    return { mesh, source, made, offer: made.offer };
  }

  it('has its price in cents, and is converted for each request', async () => {
    const { mesh, source, made, offer } = await market();
    expect([made.price, made.amountMsat]).toEqual([{ amount: '2.50', currency: 'USD' }, undefined]);
    expect(await mesh.buyer.decode({ invoice: offer })).toMatchObject({ price: { amount: 250n, currency: 'USD' } });
    expect(await mesh.buyer.pay({ invoice: offer })).toMatchObject({ status: 'succeeded', amountMsat: 2_500_000n });
    source.rate = 96_000;
    await mesh.wait(61_000);
    await mesh.buyer.pay({ invoice: offer, quantity: 3 });
    expect((await mesh.shop.invoices({})).invoices).toMatchObject([
      { receivedMsat: 7_813_000n, price: { amount: '7.50', rate: '96000.00' } },
      { receivedMsat: 2_500_000n, price: { amount: '2.50', rate: '100000.00' } },
    ]);
  });

  it('refuses a payer who names too little, and keeps the sources from strangers', async () => {
    const { mesh, source, offer } = await market();
    await expect(mesh.buyer.pay({ invoice: offer, amountMsat: 2_499_999n })).rejects.toThrow('asks for 2500000 msat');
    source.rate = 1_000_000;
    await mesh.wait(61_000);
    for (let n = 0; n < 5; n++)
      await expect(mesh.buyer.fetchinvoice({ offer, amountMsat: 1_000n })).rejects.toThrow('has no exchange rate now');
    expect([source.asked, (await mesh.shop.invoices({})).total]).toEqual([2, 0]);
  });

  it('is paid only if its issuer asks at most 2 % more than the rate of the payer gives', async () => {
    const { mesh, source, offer } = await market();
    source.rate = 102_200;
    await expect(mesh.buyer.pay({ invoice: offer })).rejects.toMatchObject({ code: 'rate_exceeded' });
    expect((await mesh.buyer.payments({})).total).toBe(0);
    source.rate = 102_000;
    await mesh.buyer.acceptrate({ currency: 'usd' });
    expect(await mesh.buyer.pay({ invoice: offer })).toMatchObject({ status: 'succeeded', amountMsat: 2_500_000n });
  });
});
