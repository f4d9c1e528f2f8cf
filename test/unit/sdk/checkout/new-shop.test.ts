/** A shop without a channel asks for less than a channel costs, on every page that asks people for money. */
// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { formatMsat } from '../../../../src/common/amounts.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { checkout, lightningAddress } from '../../../../src/sdk/checkout/checkout.ts';
import type { PageStart } from '../../../../src/sdk/checkout/payment-view.ts';
import { paywall } from '../../../../src/sdk/paywall/paywall.ts';
import { compilePrograms } from '../../../harness/cluster/programs.ts';

const BROWSER = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'document' };

type Body = Record<'pr' | 'reason' | 'invoice' | 'status', string> & {
  minSendable: number;
  maxSendable: number;
  unpayable?: true;
};
const json = async (response: Promise<Response>) => (await (await response).json()) as Body;
const startOf = (html: string): PageStart =>
  JSON.parse(/data-runnel-page="([^"]*)"/.exec(html)![1]!.replaceAll('&quot;', '"'));

const startNewShop = () =>
  startMesh({
    nodes: [
      'alice',
      { name: 'hub', provider: { capitalSat: 20_000_000n } },
      { name: 'shop', empty: true, peers: ['alice'], liquidity: { maxPriceSat: 5_000n } },
    ],
    channels: [['alice', 'hub']],
  });

it('logs a CheckoutWarning for an unpayable order, with the minimum if the order is too cheap', async () => {
  const mesh = await startNewShop();
  onTestFinished(() => mesh.stop());
  const shop = mesh.node('shop');
  const { token } = await shop.createtoken({ can: ['invoice'] });
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());

  for (const amountMsat of [2_500_000n, 900_000_000n]) await checkout({ node: shop.url, token }).order({ amountMsat });

  const minimum = formatMsat((await shop.receivable({})).purchase!.minMsat);
  expect(warn.mock.calls).toEqual([
    [
      expect.stringMatching(`The amount is 2\u202f500 sat, and the minimum .* is ${minimum}$`),
      { type: 'CheckoutWarning', code: 'paywall_node' },
    ],
    [expect.not.stringContaining('minimum'), { type: 'CheckoutWarning', code: 'paywall_node' }],
  ]);
});

it('shows no code that cannot be paid, tells the app, and recovers once another buyer has bought the channel', async () => {
  compilePrograms();
  const mesh = await startNewShop();
  const [alice, shop] = [mesh.node('alice'), mesh.node('shop')];
  const problems: string[] = [];
  const { token } = await shop.createtoken({ can: ['invoice'] });
  const options = { node: shop.url, token, onProblem: ({ message }: Error) => void problems.push(message) };
  const folder = mkdtempSync(join(tmpdir(), 'runnel-paywall-'));
  const wall = paywall({ ...options, folder });
  onTestFinished(async () => {
    await wall.close();
    await mesh.stop();
    rmSync(folder, { recursive: true });
  });
  const pay = checkout(options);
  const address = lightningAddress({ ...options, url: 'https://shop.test', names: ['tips'] });
  const article = wall.fetch({ msat: 100_000n }, () => new Response('42'));
  const get = (path: string, headers: Record<string, string> = {}) =>
    new Request(`https://shop.test${path}`, { headers });
  const lnurl = (route = '') => json(address.fetch(get(`/.well-known/lnurlp/tips${route}`)));

  const order = await pay.order({ amountMsat: 2_500_000n });
  const orderStatus = () => json(pay.fetch(get(`${order.url}/status`)));
  expect(await (await pay.fetch(get(order.url))).text()).not.toContain(order.invoice);
  expect(await orderStatus()).toMatchObject({ status: 'open', unpayable: true });

  const page = await article(get('/article', BROWSER));
  const cookie = page.headers
    .getSetCookie()
    .map((each) => each.split(';')[0])
    .join('; ');
  const { view, paidRoute } = startOf(await page.text());
  const pageStatus = () =>
    json(article(get('/article', { cookie, prefer: paidRoute!.prefer!, 'sec-fetch-site': 'same-origin' })));
  expect([view?.unpayable, view?.invoice, (await pageStatus()).unpayable]).toEqual([true, undefined, true]);
  expect(await (await article(get('/article'))).json()).toMatchObject({ status: 402, unpayable: true });

  const { minSendable, maxSendable } = await lnurl();
  expect([minSendable, maxSendable]).toEqual([Number((await shop.receivable({})).purchase!.minMsat), 250_000_000]);
  expect((await lnurl(`/callback?amount=${minSendable - 1_000}`)).reason).toMatch(
    /^This address accepts [\d\u202f]+ sat to 250\u202f000 sat/,
  );
  expect(problems).toEqual([1, 2, 3].map(() => expect.stringContaining('cannot be paid yet')));
  expect((await shop.getinfo({})).alarms).toContainEqual(expect.objectContaining({ code: 'inbound_low' }));

  const first = await lnurl(`/callback?amount=${minSendable}`);
  expect((await alice.pay({ invoice: first.pr })).status).toBe('succeeded');
  expect((await lnurl()).minSendable).toBe(1_000);
  for (const status of [orderStatus, pageStatus]) {
    expect((await alice.pay({ invoice: (await status()).invoice })).status).toBe('succeeded');
    expect((await status()).status).toBe('paid');
  }
  expect(await (await article(get('/article', { cookie, ...BROWSER }))).text()).toBe('42');
});
