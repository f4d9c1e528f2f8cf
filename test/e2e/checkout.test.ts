/** A person pays in Chromium: on the page of an order, in the web component, and at a paid route. */
import { createServer } from 'node:http';
import express from 'express';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startMesh, type TestMesh } from '../../src/devnet/testing/testing.ts';
import { checkout } from '../../src/sdk/checkout/checkout.ts';
import { describeInBrowser, startBrowser, Visitor, type Look } from '../harness/browser.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { listenFor } from '../harness/paywall/listen.ts';
import { paywallFor } from '../harness/paywall/mesh-paywall.ts';
import { describeWithNginx, nginxFor } from '../harness/paywall/nginx.ts';
import { scanPng } from '../harness/qr.ts';

const HOSTILE = `"></main></script></title><img src=x onerror=alert(1)>'`;

describeInBrowser('a person who pays', () => {
  let mesh: TestMesh;
  let browser: Browser;
  beforeAll(async () => {
    compilePrograms();
    mesh = await startMesh({ channels: [['buyer', 'shop']], rates: { sources: ['fixed:100000usd'] } });
    browser = await startBrowser();
  });
  afterAll(() => Promise.all([browser?.close(), mesh?.stop()]));

  async function openShop({ name = 'Corner Coffee', behindProxy = false } = {}) {
    const { url: node, token } = mesh.node('shop');
    const orders = checkout({ node, token, name });
    const pay = paywallFor(mesh.node('shop'), { creditMsat: 6_000n, behindProxy });
    const app = express().use(orders.middleware);
    app.get('/thanks', (_, response) => response.send('Thanks from the shop'));
    app.get('/form', (_, response) => response.send('<form method=post><button name=q value=42>Send</button></form>'));
    app.post('/form', pay.express({ msat: 2_000n }), express.urlencoded(), ({ body }, response) =>
      response.send(`Got ${Object.values(body!)}`),
    );
    app.get('/read/:id', pay.express({ msat: 2_000n, description: HOSTILE }), ({ params }, response) =>
      response.send(`Article ${Object.values(params)}`),
    );
    return { orders, origin: await listenFor(createServer(app)) };
  }

  async function visit(link: string, look: Look = {}) {
    const visitor = await Visitor.open(browser, link, { width: 360, height: 740, calm: true, ...look });
    onTestFinished(() => visitor.leave());
    return visitor;
  }

  async function scan(visitor: Visitor) {
    await visitor.find('img', 'QR code').waitFor();
    return scanPng(await visitor.page.screenshot()) ?? 'no code was found';
  }
  const scanAndPay = async (visitor: Visitor) => mesh.node('buyer').pay({ invoice: await scan(visitor) });

  /** Serves one page on another site than the shop's. */
  async function otherSite(html: string) {
    const server = createServer((_, response) => response.setHeader('content-type', 'text/html').end(html));
    return (await listenFor(server)).replace('127.0.0.1', 'localhost');
  }

  it.each(['light', 'dark'] as const)('reads an order on a phone in %s, with all text as text', async (theme) => {
    const { orders, origin } = await openShop({ name: HOSTILE });
    const { url, invoice } = await orders.order({ price: '2.50usd', description: HOSTILE, cancelUrl: '/thanks' });
    const visitor = await visit(origin + url, { theme });
    await Promise.all([visitor.seesHeading(HOSTILE), visitor.sees('$2.50'), visitor.sees(/\d+:\d\d left/)]);
    expect(await scan(visitor)).toBe(`lightning:${invoice}`.toUpperCase());
    expect(await visitor.find('link', 'Open in wallet').getAttribute('href')).toBe(`lightning:${invoice}`);
    const topOf = async (role: 'link' | 'img', name: string) => (await visitor.find(role, name).boundingBox())!.y;
    expect(await topOf('link', 'Open in wallet')).toBeLessThan(await topOf('img', 'QR code'));
    await visitor.sees('Play money');
    expect(await visitor.page.evaluate('document.documentElement.scrollWidth')).toBe(360);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await visitor.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await visitor.clicks('button', 'Copy');
    await expect.poll(() => visitor.page.evaluate('navigator.clipboard.readText()')).toBe(invoice);

    await visitor.page.context().setOffline(true);
    await visitor.sees('keeps trying');
    await mesh.node('buyer').pay({ invoice });
    await visitor.page.context().setOffline(false);
    await visitor.sees('Paid.');
    await visitor.page.reload();
    await visitor.sees('Paid.');
    expect([...(await visitor.accessibilityProblems()), ...visitor.offences]).toEqual([]);
  });

  it('pays through WebLN, and is not taken for paid before the node has the money', async () => {
    const { orders, origin } = await openShop();
    const visitor = await visit(origin + (await orders.order({ amountMsat: 9_000n, returnUrl: '/thanks' })).url);
    await visitor.page.exposeFunction(
      'reallyPay',
      async (invoice: string) => void (await mesh.node('buyer').pay({ invoice })),
    );
    const payWith = async (sendPayment: string) => {
      await visitor.page.evaluate(
        `void (window.webln = Object.assign(window.webln ?? {}, { enable() {}, sendPayment: ${sendPayment} }))`,
      );
      await visitor.clicks('button', 'Pay with browser wallet');
    };
    await payWith(`() => { throw new Error('no funds') }`);
    await visitor.sees('Your wallet reports: no funds');
    await payWith(`async () => ({ preimage: '00' })`);
    await visitor.page.waitForResponse(/status$/);
    await visitor.sees('Waiting for your payment');
    await payWith('reallyPay');
    await visitor.sees('Thanks from the shop');
  });

  it('pays in the web component on another site, which hears how each order ends', async () => {
    const { orders, origin } = await openShop();
    const [first, second] = [await orders.order({ amountMsat: 9_000n }), await orders.order({ amountMsat: 8_000n })];
    const visitor = await visit(
      await otherSite(`<script>heard = []; for (const type of ['paid', 'canceled']) addEventListener(type, () => heard.push(type))</script>
        <script src="${origin}/checkout/element.js"></script><runnel-checkout src="${origin}${first.url}"></runnel-checkout>`),
    );
    await scanAndPay(visitor);
    await visitor.sees('Paid.');
    await visitor.page.evaluate(
      `document.querySelector('runnel-checkout').setAttribute('src', '${origin}${second.url}')`,
    );
    await visitor.sees('8 sat');
    await mesh.node('shop').cancelinvoice({ paymentHash: second.paymentHash });
    await visitor.sees('canceled');
    expect(await visitor.page.evaluate('heard')).toEqual(['paid', 'canceled']);
  });

  it('sends a form again once it is paid for', async () => {
    const visitor = await visit(`${(await openShop()).origin}/form`);
    await visitor.clicks('button', 'Send');
    await scanAndPay(visitor);
    await visitor.sees('Got 42');
  });

  describeWithNginx('behind nginx', () => {
    it('reads three articles for one payment, and is asked before a link of another site costs', async () => {
      const { origin: app } = await openShop({ behindProxy: true });
      const nginx = await nginxFor(
        (address) => `server { listen ${address} ssl; ssl_certificate weather.crt; ssl_certificate_key weather.key;
          location / { proxy_pass ${app}; } }`,
      );
      const origin = `https://${nginx.address}`;
      const visitor = await visit(`${origin}/read/1#top`);
      await Promise.all([visitor.seesHeading(HOSTILE), visitor.sees('This page costs 2 sat.')]);
      expect(await visitor.accessibilityProblems()).toEqual([]);
      await scanAndPay(visitor);
      await visitor.sees('Article 1');
      await visitor.page.reload();
      await visitor.page.goto(`${origin}/read/2`);
      await visitor.sees('Article 2');
      expect([await visitor.page.evaluate('document.cookie'), ...visitor.offences]).toEqual(['']);

      await visitor.page.goto(await otherSite(`<img src="${origin}/read/9"><a href="${origin}/read/3">Read</a>`));
      await visitor.clicks('link', 'Read');
      await visitor.sees('Your credit here is 2 sat.');
      await visitor.clicks('button', 'Continue');
      await visitor.sees('Article 3');
      expect((await visitor.page.goto(`${origin}/read/4`))?.status()).toBe(402);
    });
  });
});
