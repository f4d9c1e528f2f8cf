/** A shop refunds an order by a withdraw link that its own app serves. */
// @module-tag long
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { startMesh, type TestMesh, type TestNode } from '../../../../src/devnet/testing/testing.ts';
import { checkout, type Checkout, type CheckoutOptions } from '../../../../src/sdk/checkout/checkout.ts';
import { withdrawRouter } from '../../../../src/sdk/checkout/withdraw-router.ts';
import { urlOf } from '../../../harness/lnurl/withdraw-links.ts';

let mesh: TestMesh;
let [buyer, shop]: TestNode[] = [];
let token: string;
let pay: Checkout;

const open = (options: Partial<CheckoutOptions> = {}) =>
  checkout({ node: shop!.url, token, url: 'shop.example', onProblem() {}, ...options });
const get = (url: string, routes = pay, clientAddress?: string) => routes.fetch(new Request(url), { clientAddress });
const json = async (url: string, routes = pay) => (await (await get(url, routes)).json()) as Record<string, string>;

async function refundOfSale() {
  const { invoice, paymentHash } = await pay.order({ amountMsat: 1_000_000n });
  await buyer!.pay({ invoice });
  return { paymentHash, url: urlOf((await pay.refundLink({ paymentHash })).link) };
}

beforeAll(async () => {
  mesh = await startMesh({ channels: [['buyer', 'shop']] });
  [buyer, shop] = [mesh.node('buyer'), mesh.node('shop')];
  await buyer.pay({ invoice: (await shop.invoice({ amountMsat: 50_000_000n })).invoice });
  ({ token } = await shop.createtoken({ can: ['invoice', 'refund'] }));
  pay = open();
});
afterAll(() => mesh.stop());

it('pays the wallet that follows LUD-03, once', async () => {
  const { url, paymentHash } = await refundOfSale();
  expect(url).toMatch(/^https:\/\/shop\.example\/checkout\/refund\/[\da-f]{32}$/);
  const { callback, k1, ...terms } = await json(url);
  const amounts = { minWithdrawable: 990_000, maxWithdrawable: 990_000 };
  expect(terms).toEqual({ tag: 'withdrawRequest', defaultDescription: 'Refund', ...amounts });
  const [first, second] = [
    await buyer!.invoice({ amountMsat: 990_000n }),
    await buyer!.invoice({ amountMsat: 990_000n }),
  ];
  expect(await json(`${callback}?k1=${k1}&pr=${first.invoice}`)).toEqual({ status: 'OK' });
  const usedUp = { status: 'ERROR', reason: 'This link has been used up.' };
  expect([await json(`${callback}?k1=${k1}&pr=${second.invoice}`), await json(url)]).toEqual([usedUp, usedUp]);
  expect((await shop!.invoices({ paymentHash })).invoices).toMatchObject([{ refundedMsat: 990_000n }]);
});

it('names what is wrong with a request', async () => {
  const { url } = await refundOfSale();
  for (const [wrong, reason] of [
    [url.slice(0, -1), 'cut off'],
    [`${url.slice(0, -32)}${'0'.repeat(32)}`, 'unknown'],
    [`${url}/callback`, 'Expected one invoice'],
    [`${url}/callback?pr=a&pr=b`, 'Expected one invoice'],
    [`${url}/callback?pr=${'q'.repeat(8_000)}`, 'too long'],
    [`${url}/callback?pr=lno1qq`, 'The invoice is invalid'],
  ] as const)
    expect(await json(wrong)).toEqual({ status: 'ERROR', reason: expect.stringContaining(reason) });
});

it('limits the requests of one client', async () => {
  const terms = { url: '', description: '', minMsat: 1n, maxMsat: 1n };
  const routes = checkout({
    node: { dataDir: '', withdrawlinkterms: async () => terms } as never,
    url: 'shop.example',
  });
  const ask = async (address: string) =>
    (await get(`https://shop.example/checkout/refund/${'0'.repeat(32)}`, routes, address)).status;
  let answered = 0;
  while (answered < 2_000 && (await ask('192.0.2.1')) === 200) answered++;
  expect([answered >= 600, answered < 2_000, await ask('192.0.2.2')]).toEqual([true, true, 200]);
});

it('tells the developer and not the wallet why the node refuses', async () => {
  const problems: string[] = [];
  const { url } = await refundOfSale();
  const routes = open({ token: 'a'.repeat(64), onProblem: ({ message }) => problems.push(message) });
  expect(await json(url, routes)).toEqual({ status: 'ERROR', reason: expect.not.stringMatching(/token|127/) });
  expect(problems).toEqual([expect.stringContaining('token')]);
});

it('reports a problem again that has come back', async () => {
  const [onProblem, paywithdrawlink] = [vi.fn(), vi.fn().mockRejectedValue(new Error('down'))];
  const router = withdrawRouter({ paywithdrawlink } as never, '', onProblem);
  const claim = () =>
    router({ path: `/${'0'.repeat(32)}/callback`, query: new URLSearchParams('pr=a'), address: undefined });
  await claim();
  await claim();
  paywithdrawlink.mockResolvedValueOnce({});
  await claim();
  await claim();
  expect(onProblem).toHaveBeenCalledTimes(2);
});

it('refuses a URL that would expose the link', () => {
  expect(() => open({ url: 'http://shop.example' })).toThrow('url: expected https');
});
