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
});
