/** A page in a real browser pays for requests to another site, with `runnel/pay` as a bundler makes it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { fakeNode, serve } from '../harness/api/fake-node.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { bundlePayer } from '../harness/pay/bundle.ts';
import { FakeSeller } from '../harness/pay/fake-seller.ts';
import { FakeWallet } from '../harness/pay/fake-wallet.ts';
import { listen } from '../harness/pay/listening-seller.ts';
import { RealMarket } from '../harness/pay/real-market.ts';
import { walletApi } from '../harness/pay/wallet-api.ts';

describeInBrowser('a page that pays', () => {
  it('needs nothing of Node.js, and pays once for many requests', async () => {
    const code = await bundlePayer();
    const page = createServer((request, response) => {
      const isScript = request.url === '/pay.js';
      response.setHeader('Content-Type', isScript ? 'text/javascript' : 'text/html');
      response.end(isScript ? code : '<title>page</title>');
    });
    page.listen(0, '127.0.0.1');
    await once(page, 'listening');
    const origin = `http://127.0.0.1:${(page.address() as AddressInfo).port}`;
    const wallet = new FakeWallet();
    const fake = fakeNode(walletApi(wallet));
    const budget = { amountMsat: 100_000n, per: 'total' } as const;
    const { secret } = fake.tokens.create({ name: 'page', can: ['pay'], budget, expiresAtMs: undefined });
    const node = await serve(fake, undefined, 0, undefined, [origin]);
    const shop = await listen(new FakeSeller({ priceMsat: 250n }));
    const browser = await startBrowser();
    try {
      const visitor = await Visitor.open(browser, origin);
      const costs = await visitor.page.evaluate(
        `(async () => {
          const { payer } = await import('/pay.js');
          const { fetch, close } = payer(${JSON.stringify({ node: node.url, token: secret })});
          const costs = [];
          for (let count = 0; count < 3; count++) {
            const answer = await fetch('${shop.url}/quote');
            const { price } = await answer.json();
            costs.push([price, String(answer.payment.msat), String(answer.payment.paidMsat)]);
          }
          await close();
          return costs;
        })()`,
      );
      expect(costs).toEqual([
        [42, '250', '1000'],
        [42, '250', '0'],
        [42, '250', '0'],
      ]);
      expect(wallet.paidMsat).toBe(1_000n);
    } finally {
      await browser.close();
      await node.close();
      shop.close();
      page.close();
    }
  });

  it('pays each address of a redirect that it cannot see, and signs ahead while an answer flows', async () => {
    const [code, market] = await Promise.all([bundlePayer(), RealMarket.start()]);
    const origin = await market.listen((request, response) => {
      const isScript = request.url === '/pay.js';
      response.setHeader('Content-Type', isScript ? 'text/javascript' : 'text/html');
      response.end(isScript ? code : '<title>page</title>');
    });
    const redirect = market.pay.http({ msat: 5_000n }, ({ url = '' }, response) => {
      response.writeHead(Number(url.slice(-3)), { location: '/page' }).end();
    });
    const page = market.pay.http({ msat: 2_000n }, ({ method }, response) => response.end(method));
    const file = market.pay.http({ msatPerByte: 1n }, (_, response) => response.end('x'.repeat(6_000)));
    const shop = await market.listen((request, response) => {
      void (request.url === '/page' ? page : request.url === '/file' ? file : redirect)(request, response);
    });
    const purse = await market.fund(shop, await fetch(shop));
    const browser = await startBrowser();
    try {
      const visitor = await Visitor.open(browser, origin);
      const costs = await visitor.page.evaluate(
        `(async () => {
          const { fetch } = (await import('/pay.js')).payer({ purse: '${purse}' });
          const costs = [];
          for (const [path, method] of [['302', 'GET'], ['303', 'POST'], ['307', 'POST'], ['file', 'GET']]) {
            const answer = await fetch('${shop}/' + path, { method });
            costs.push([(await answer.text()).slice(-4), String(answer.payment.msat)]);
          }
          return costs;
        })()`,
      );
      expect(costs).toEqual([
        ['GET', '7000'],
        ['GET', '7000'],
        ['POST', '7000'],
        ['xxxx', '6000'],
      ]);
    } finally {
      await browser.close();
      await market.stop();
    }
  });
});
