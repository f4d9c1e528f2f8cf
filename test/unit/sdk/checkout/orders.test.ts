/** Orders on whole nodes, and a buyer who pays late, twice or too much, and pokes at the public routes. */
// @module-tag long
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../../../protocols/invoice/encode.ts';
import { wordsOf } from '../../../../src/devnet/testing/in-process/node-options.ts';
import { signerOfWords } from '../../../../src/devnet/testing/simulated/signers.ts';
import { startMesh, type TestMesh, type TestNode } from '../../../../src/devnet/testing/testing.ts';
import { checkout, type Checkout, type CheckoutOptions } from '../../../../src/sdk/checkout/checkout.ts';
import { invoiceFacts } from '../../../../src/sdk/checkout/payment-page.ts';
import { compilePrograms } from '../../../harness/cluster/programs.ts';

let mesh: TestMesh;
let [buyer, friend, shop]: TestNode[] = [];
let pay: Checkout;
let token: string;
let rate = '100000';

const open = (options: Partial<CheckoutOptions> = {}) =>
  checkout({ node: shop!.url, token, onProblem() {}, ...options });
const get = (path: string, routes = pay, clientAddress?: string) =>
  routes.fetch(new Request(`https://shop.example${path}`), { clientAddress });
const statusOf = async ({ url }: { url: string }) => (await get(`${url}/status`)).json();

/** Pays as a wallet that ignores the invoice's terms. Runnel's payer keeps to them, so it gets a rewritten invoice. */
async function outcome(payer: TestNode, text: string, terms: { amountMsat?: bigint; expirySeconds?: number } = {}) {
  const invoice = encodeInvoice({ ...decodeInvoice(text), ...terms }, (hash) =>
    signerOfWords(wordsOf('shop')).node.signInvoice(hash),
  );
  const { status, attempts } = await payer.pay({ invoice });
  expect(attempts).not.toEqual([]);
  return status;
}

beforeAll(async () => {
  compilePrograms();
  mesh = await startMesh({
    channels: [
      ['buyer', 'shop'],
      ['friend', 'shop'],
    ],
    rates: { sources: [() => rate] },
  });
  [buyer, friend, shop] = ['buyer', 'friend', 'shop'].map((name) => mesh.node(name));
  ({ token } = await shop!.createtoken({ can: ['invoice'] }));
  pay = open();
});
afterAll(() => mesh.stop());

describe('an order', () => {
  it('tells the buyer its return address only once it is paid, and never its label', async () => {
    const order = await pay.order({ price: '2.50usd', label: 'hidden-label', returnUrl: '/hidden-goods' });
    expect(await statusOf(order)).toMatchObject({ status: 'open', amountMsat: '2500000', invoice: order.invoice });
    for (const path of [order.url, `${order.url}/status`, `${order.url}/status?status=paid`])
      expect(await (await get(path)).text()).not.toMatch(new RegExp(`hidden-(goods|label)|${token}`));
    await buyer!.pay({ invoice: order.invoice });
    await mesh.restart('shop');
    await mesh.settle();
    expect(await statusOf(order)).toEqual({
      status: 'paid',
      amountMsat: '2500000',
      playMoney: true,
      price: { amount: '2.50', currency: 'USD' },
      returnUrl: '/hidden-goods',
    });
  });

  it('is made once for a label, also by calls at the same time and at another rate', async () => {
    const terms = { price: '1usd', label: 'double click' };
    const orders = await Promise.all([pay.order(terms), pay.order(terms), pay.order(terms)]);
    rate = '101000';
    await mesh.wait(300_000);
    orders.push(await pay.order({ ...terms, price: '1.00 USD' }));
    expect(new Set(orders.map(({ url, invoice }) => url + invoice)).size).toBe(1);
  });

  it('does not pass off the payment for a small cart as that for a full one', async () => {
    const terms = { amountMsat: 1_000n, description: 'tea', label: 'cart' };
    await buyer!.pay({ invoice: (await pay.order(terms)).invoice });
    expect(await pay.order(terms)).toMatchObject({ status: 'paid' });
    for (const other of [{ amountMsat: 9_000n }, { description: 'cake' }, { amountMsat: undefined, price: '9usd' }])
      await expect(pay.order({ ...terms, ...other })).rejects.toMatchObject({ code: 'label_taken' });
  });

  it('refuses a second payment', async () => {
    const { invoice, orderId } = await pay.order({ amountMsat: 5_000n });
    const both = await Promise.all([outcome(buyer!, invoice), outcome(friend!, invoice)]);
    expect(both.toSorted()).toEqual(['failed', 'succeeded']);
    expect(await shop!.showorder({ orderId })).toMatchObject({ receivedMsat: 5_000n });
  });

  it('takes no less than its amount, and up to twice as much', async () => {
    const { invoice, orderId } = await pay.order({ amountMsat: 5_000n });
    for (const amountMsat of [4_999n, 10_001n]) expect(await outcome(friend!, invoice, { amountMsat })).toBe('failed');
    expect(await outcome(buyer!, invoice, { amountMsat: 10_000n })).toBe('succeeded');
    expect(await shop!.showorder({ orderId })).toMatchObject({ amountMsat: 5_000n, receivedMsat: 10_000n });
  });

  it('stays open while only some parts of a payment are there', () => {
    expect(invoiceFacts({ status: 'accepted', expiresAt: 70 }, 10_000)).toEqual({ status: 'open', secondsLeft: 60 });
  });

  it('is marked as play money on every network but mainnet', () => {
    const invoices = ['lnbc25u1p', 'lnbc1p', 'LNBC25U1P', '', 'lnbcrt25u1p', 'lntb1p', 'lntbs25u1p'];
    const marked = invoices.filter((invoice) => invoiceFacts({ status: 'paid', invoice }, 0).playMoney);
    expect(marked).toEqual(['lnbcrt25u1p', 'lntb1p', 'lntbs25u1p']);
  });

  it('gives its label to a new order once it is canceled, and then takes no payment', async () => {
    const first = await pay.order({ amountMsat: 1_000n, label: 'changed' });
    await shop!.cancelinvoice({ paymentHash: first.paymentHash });
    const second = await pay.order({ amountMsat: 9_000n, label: 'changed' });
    expect(await outcome(buyer!, first.invoice)).toBe('failed');
    expect([await statusOf(first), await statusOf(second)]).toMatchObject([{ status: 'canceled' }, { status: 'open' }]);
  });

  it('takes no late payment, and is deleted an hour later', async () => {
    const terms = { amountMsat: 1_000n, label: 'late', cancelUrl: '/cart' };
    const first = await pay.order(terms);
    await mesh.wait(901_000);
    expect(await outcome(buyer!, first.invoice, { expirySeconds: 9_000 })).toBe('failed');
    expect(await statusOf(first)).toEqual({
      status: 'expired',
      amountMsat: '1000',
      playMoney: true,
      cancelUrl: '/cart',
    });
    const [second, same] = await Promise.all([pay.order(terms), pay.order(terms)]);
    expect(same.url).toBe(second.url);
    await buyer!.pay({ invoice: second.invoice });
    await mesh.wait(7_200_000);
    expect((await get(first.url)).status).toBe(404);
    expect(await statusOf(second)).toMatchObject({ status: 'paid' });
  });

  it.each(['javascript:alert(1)', '//evil.example', '/\\evil.example', '/\t/evil.example', 'shop.example/thanks'])(
    'refuses the return address %j',
    async (returnUrl) => {
      await expect(pay.order({ amountMsat: 1_000n, returnUrl })).rejects.toThrow('expected an address such as');
    },
  );

  it('needs an amount', () => expect(pay.order({})).rejects.toThrow('expected an amount, or a price'));
});

describe('the public routes', () => {
  it('find an order by nothing but its whole id, and change none', async () => {
    const { url, paymentHash } = await pay.order({ amountMsat: 1_000n });
    const guesses = [paymentHash, paymentHash.slice(0, 32), '%', 'a'.repeat(9_000)].map((id) => `/checkout/${id}`);
    for (const path of [...guesses, url.slice(0, -1)]) expect((await get(path)).status).toBe(404);
    const post = new Request(`https://shop.example${url}/status`, { method: 'POST', body: '{"status":"paid"}' });
    expect((await pay.fetch(post)).status).toBe(404);
  });

  it('limit the orders of one buyer, whatever address it claims', async () => {
    const limited = open({ ordersPerMinute: { perClient: 1 } });
    const from = (claim: string) => ({ socket: { remoteAddress: '192.0.2.1' }, headers: { 'x-forwarded-for': claim } });
    await limited.order({ amountMsat: 1_000n }, from('192.0.2.7'));
    await expect(limited.order({ amountMsat: 1_000n }, from('192.0.2.8'))).rejects.toMatchObject({ status: 429 });
    const hono = { req: { raw: new Request('https://shop.example') }, env: { incoming: from('') } };
    await expect(limited.order({ amountMsat: 1_000n }, hono)).rejects.toMatchObject({ status: 429 });
    await expect(limited.order({ amountMsat: 1_000n }, hono.req.raw as never)).rejects.toThrow("Hono's context");
    expect(await limited.order({ amountMsat: 1_000n }, '192.0.2.2')).toMatchObject({ status: 'open' });
  });

  it('limit the questions of one buyer, and still answer the others', async () => {
    const order = await pay.order({ amountMsat: 1_000n });
    const routes = checkout({ node: { dataDir: '', showorder: async () => order } as never });
    const ask = async (address: string) => (await get(`${order.url}/status`, routes, address)).status;
    let answered = 0;
    while (answered < 3_000 && (await ask('192.0.2.1')) === 200) answered++;
    expect(answered).toBeGreaterThanOrEqual(1_200);
    expect(answered).toBeLessThan(3_000);
    expect(await ask('192.0.2.2')).toBe(200);
  });

  it('tell the developer and not the buyer why the node refuses', async () => {
    const problems: string[] = [];
    const routes = open({ token: 'a'.repeat(64), onProblem: ({ message }) => problems.push(message) });
    const answer = await get(`/checkout/${'0'.repeat(32)}/status`, routes);
    expect([answer.status, await answer.text()]).toEqual([503, expect.not.stringMatching(/token|127/)]);
    expect(problems).toEqual([expect.stringContaining('token')]);
  });
});
