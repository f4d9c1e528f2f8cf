/** A client that sends what a browser does, and a dishonest one that changes it. test/e2e/checkout.test.ts has Chromium. */
// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { startMesh, type TestMesh } from '../../../../src/devnet/testing/testing.ts';
import { archiveBefore } from '../../../../src/features/history/archiver.ts';
import { Quotes } from '../../../../src/sdk/paywall/admission/quotes.ts';
import { withoutPaywallCookies } from '../../../../src/sdk/paywall/browser/cookies.ts';
import type { PaywallOptions, Price } from '../../../../src/sdk/paywall/paywall.ts';
import { MemoryArchive } from '../../../harness/books/archive.ts';
import { answered } from '../../../harness/books/books.ts';
import { compilePrograms } from '../../../harness/cluster/programs.ts';
import { hostedMesh, PAIR } from '../../../harness/mesh/test-meshes.ts';
import { paywallFor } from '../../../harness/paywall/mesh-paywall.ts';
import { receiptOf } from '../../../harness/paywall/shop.ts';

let mesh: TestMesh;
let euros = 100_000;
beforeAll(async () => {
  compilePrograms();
  mesh = await startMesh({
    channels: [['buyer', 'shop']],
    rates: { sources: [(currency) => (currency === 'EUR' ? euros : 97_000)] },
  });
});
afterAll(() => mesh.stop());

function site(options: Partial<PaywallOptions> = {}, price: Price = { msat: 2_000n }) {
  let runs = 0;
  return paywallFor(mesh.node('shop'), { onProblem() {}, ...options }).fetch(price, ({ url, headers: asked }) => {
    if (asked.has('x-status')) return new Response(null, { status: Number(asked.get('x-status')) });
    const headers: Record<string, string> = url.endsWith('live') ? { 'cache-control': 'no-store' } : {};
    return new Response(`goods ${++runs}`.padEnd(url.endsWith('large') ? 70_000 : 0), { headers });
  });
}

class Browser {
  readonly jar = new Map<string, string>();
  readonly #handler: ReturnType<typeof site>;

  constructor(handler: ReturnType<typeof site>) {
    this.#handler = handler;
  }

  async get(path: string, more: Record<string, string> = {}, method = 'GET') {
    const cookie = [...this.jar].map((pair) => pair.join('=')).join('; ');
    const headers = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'document', cookie, ...more };
    const request = new Request(`https://news.example${path}`, { method, headers });
    const response = await this.#handler(request, { clientAddress: '192.0.2.1' });
    for (const [name = '', value = ''] of response.headers.getSetCookie().map((line) => line.split(/[=;]/))) {
      if (value === '') this.jar.delete(name);
      else this.jar.set(name, value);
    }
    const text = await response.text();
    const start = /data-runnel-page="([^"]*)"/.exec(text)?.[1]?.replaceAll('&quot;', '"');
    return { response, text, status: response.status, ...JSON.parse(start ?? '{}') };
  }

  async poll(prefer: string) {
    return JSON.parse((await this.get('/', { 'sec-fetch-dest': 'empty', prefer })).text).status;
  }

  /** Pays with the page closed. */
  async buy(path: string) {
    const page = await this.get(path);
    return { ...page, payment: await mesh.node('buyer').pay({ invoice: page.view.invoice }) };
  }
}

it('shows the same invoice after a reload, and the content only after the payment', async () => {
  const browser = new Browser(site({}, { price: '0.05usd' }));
  const { view, paidRoute, response } = await browser.get('/a');
  expect(view).toMatchObject({ status: 'open', amountMsat: '52000', price: { amount: '0.05', currency: 'USD' } });
  expect(response.headers.getSetCookie()[0]).toMatch(/^__Host-.*; HttpOnly; SameSite=Lax; Secure$/);
  expect(await browser.poll(paidRoute.prefer)).toBe('open');
  expect(await browser.get('/a')).toMatchObject({ status: 402, view: { invoice: view.invoice, price: view.price } });
  await mesh.node('buyer').pay({ invoice: view.invoice });
  expect(await browser.poll(paidRoute.prefer)).toBe('paid');
  expect(await browser.get('/a')).toMatchObject({ status: 200, text: 'goods 1' });
  expect(await browser.get('/b')).toMatchObject({ status: 402 });
});

it('keeps what two closed tabs have paid, also in another process of the app', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-browser-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  site({ folder });
  const browser = new Browser(site({ folder }));
  for (const { view } of [await browser.get('/a'), await browser.get('/b')])
    await mesh.node('buyer').pay({ invoice: view.invoice });
  const statuses = [];
  for (const path of ['/a', '/b', '/c']) statuses.push((await browser.get(path)).status);
  expect([statuses, browser.jar.size]).toEqual([[200, 200, 402], 2]);
});

it('credits a payment whose invoice is archived before the buyer comes back', async () => {
  const { mesh: own, host } = await hostedMesh('archived', { channels: PAIR });
  const browser = new Browser(paywallFor(own.node('bob'), {}).fetch({ msat: 2_000n }, () => new Response('goods')));
  await own.node('alice').pay({ invoice: (await browser.get('/a')).view.invoice });
  await own.wait(2_000);
  const { simulation } = host;
  await answered(simulation, archiveBefore(host.simulated('bob').node, new MemoryArchive(), simulation.clock.now()));
  expect((await own.node('bob').invoices()).total).toBe(0);
  expect(await browser.get('/a')).toMatchObject({ status: 200, text: 'goods' });
});

it('charges nothing for a reload, unless the answer must be new or was repeated ten times', async () => {
  const browser = new Browser(site({ creditMsat: 20_000n }));
  await browser.buy('/a');
  const leftAfter = async (times: number, path: string, headers = {}) => {
    for (let count = 1; count < times; count++) await browser.get(path, headers);
    return receiptOf((await browser.get(path, headers)).response).leftMsat;
  };
  expect(await leftAfter(20, '/a')).toBe('18000');
  expect(await browser.get('/a')).toMatchObject({ text: 'goods 1' });
  expect(await leftAfter(2, '/a', { 'sec-fetch-dest': 'empty', 'sec-fetch-mode': 'navigate' })).toBe('18000');
  expect(await leftAfter(2, '/live')).toBe('14000');
  expect(await leftAfter(11, '/large')).toBe('12000');
  expect(await leftAfter(1, '/large')).toBe('10000');
  expect(await leftAfter(2, '/a', { 'sec-fetch-dest': 'empty' })).toBe('6000');
});

it.each([206, 302, 304])('gives the whole page for the payment of an answer with status %i', async (status) => {
  const browser = new Browser(site());
  await browser.buy('/a');
  expect(await browser.get('/a', { 'x-status': String(status) })).toMatchObject({ status });
  expect(await browser.get('/a')).toMatchObject({ status: 200, text: 'goods 1' });
});

it('asks nobody for the price again after the exchange rate has fallen', async () => {
  const handler = site({}, { price: '1eur' });
  const [reader, latecomer] = [new Browser(handler), new Browser(handler)];
  for (const browser of [reader, latecomer]) await browser.buy('/large');
  expect((await reader.get('/large')).status).toBe(200);
  euros = 99_000;
  await mesh.wait(60_000);
  // The earlier rate stands no longer.
  const best = vi.spyOn(Quotes.prototype, 'best').mockResolvedValue('99000.00');
  onTestFinished(() => best.mockRestore());
  expect.soft((await reader.get('/large')).status).toBe(200);
  expect((await latecomer.buy('/large')).view.amountMsat).toBe('11000');
  expect((await latecomer.get('/large')).status).toBe(200);
});

it('credits a payment once, however many browsers claim it at the same time', async () => {
  const handler = site();
  const browsers = [1, 2, 3].map(() => new Browser(handler));
  for (const browser of browsers) await browser.get('/');
  const { paidRoute } = await browsers[0]!.buy('/a');
  await Promise.all([...browsers, ...browsers].map((browser) => browser.poll(paidRoute.prefer)));
  const answers = await Promise.all(browsers.flatMap((browser) => [browser.get('/x'), browser.get('/y')]));
  expect(answers.filter(({ status }) => status === 200)).toHaveLength(1);
});

it('gives nothing for a preimage, or for an invoice of another paywall on the node', async () => {
  const handler = site();
  const [victim, thief] = [new Browser(handler), new Browser(handler)];
  const { payment } = await victim.buy('/a');
  const elsewhere = await new Browser(site()).buy('/a');
  const own = await thief.get('/a');
  const forged = own.paidRoute.prefer.replace(/=\w{64}/, `=${payment.paymentHash}`);
  for (const prefer of [forged, elsewhere.paidRoute.prefer, 'payment-status='])
    expect(await thief.poll(prefer)).toBe('expired');
  const [credit = '', invoice = ''] = thief.jar.keys();
  thief.jar.set(invoice, forged.slice(-96));
  expect(await thief.get('/a')).toMatchObject({ status: 402 });
  const { response } = await victim.get('/a');
  for (const secret of [payment.preimage, payment.paymentHash, receiptOf(response).reference]) {
    thief.jar.set(credit, secret);
    expect(await thief.get('/a')).toMatchObject({ status: 402 });
  }
});

it('lets no other site and no prefetch spend or replace the credit', async () => {
  const browser = new Browser(site());
  await browser.buy('/a');
  for (const from of ['cross-site', 'same-site']) {
    expect(await browser.get('/b', { 'sec-fetch-site': from })).toMatchObject({ view: { status: 'confirm' } });
    for (const [dest, method] of [['image'], ['iframe'], ['empty'], ['document', 'POST']]) {
      const { status, response } = await browser.get('/b', { 'sec-fetch-site': from, 'sec-fetch-dest': dest! }, method);
      expect([status, response.headers.getSetCookie()]).toEqual([402, []]);
    }
  }
  expect(await browser.get('/b', { 'sec-purpose': 'prefetch' })).toMatchObject({ status: 402 });
  expect(await browser.get('/a')).toMatchObject({ status: 200, text: 'goods 1' });
});

it('cancels the oldest invoice before it forgets it', async () => {
  const browser = new Browser(site());
  const { view } = await browser.get('/0');
  for (let tab = 1; tab < 9; tab++) await browser.get(`/${tab}`);
  expect(browser.jar.size).toBe(7);
  expect(await mesh.node('buyer').pay({ invoice: view.invoice })).toMatchObject({ status: 'failed' });
});

it('counts pages against the limit of invoices, and warns a browser without cookies', async () => {
  const browser = new Browser(site({ challengesPerMinute: { perClient: 1 } }));
  const { paidRoute } = await browser.get('/a');
  browser.jar.clear();
  expect(await browser.poll(paidRoute.prefer)).toBe('noCookies');
  expect(await browser.get('/a')).toMatchObject({ status: 429, view: { status: 'unavailable' } });
});

it('forgets no payment while the node is away', async () => {
  const browser = new Browser(site());
  await browser.buy('/a');
  await mesh.kill('shop');
  expect(await browser.get('/a')).toMatchObject({ status: 503, view: { status: 'unavailable' } });
  await mesh.settle();
  expect(await browser.get('/a')).toMatchObject({ status: 200 });
});

it('answers a program that accepts HTML as before', async () => {
  const answer = await site()(new Request('https://news.example/a', { headers: { accept: 'text/html, */*' } }));
  expect(answer.headers.get('www-authenticate')).toMatch(/^L402 /);
  expect(await answer.json()).toMatchObject({ priceMsat: '2000' });
});

it("keeps the paywall's cookies from the server behind a proxy", () => {
  expect(withoutPaywallCookies('runnel-0123abcd=1; a=2; __Host-runnel-0123abcd-0123abcd=3; b=4')).toBe('a=2; b=4');
});
