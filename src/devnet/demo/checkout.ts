/** The shop of `runnel demo checkout`: an order's page, the web component and a paid article, beside a wallet. */
import { join } from 'node:path';
import Fastify from 'fastify';
import { checkout } from '../../sdk/checkout/checkout.ts';
import { paywall } from '../../sdk/paywall/paywall.ts';
import type { NodeProcess } from '../cluster/node-process.ts';
import type { Guest } from '../cluster/run.ts';
import { choosePort, originOf, servePages, showPage, type DemoOptions } from './page.ts';

const NAME = 'Corner Coffee';
/** The page's wallet may spend this much in all. */
const BUDGET_SAT = 100_000n;

/** Makes a shop for a cluster, whose last node sells to the first one. */
export function createCheckout(options: DemoOptions): Guest {
  let port = 0;
  return {
    async prepare() {
      port = await choosePort(options.port);
      return ['--api-origins', originOf(port)];
    },
    async open({ nodes }, _state, dashboard) {
      const [buyer, seller] = [nodes.at(0), nodes.at(-1)];
      if (buyer === undefined || seller === undefined) throw new RangeError('a cluster has nodes');
      const { token } = await buyer.client.createtoken({ name: 'wallet', can: ['pay'], budgetSat: BUDGET_SAT });
      const close = await serve(seller, port);
      const link = `${originOf(port)}/#${new URLSearchParams({ node: buyer.api.url, token, name: buyer.name })}`;
      await showPage(buyer.options.dataDir, link, options);
      const money = dashboard === undefined ? '' : `  Where the money goes:    ${dashboard.link}\n`;
      const invitation = `The shop is open. ${seller.name} sells coffee, and ${buyer.name} is your wallet.

  Buy in the browser:      ${link}
${money}
examples/shop is such a shop, to copy. Ctrl+C closes this one and deletes all data.`;
      return { invitation, close };
    },
  };
}

/** Starts the shop beside the node that gets the money. The returned function ends it. */
async function serve(seller: NodeProcess, port: number): Promise<() => Promise<void>> {
  const { token } = await seller.client.createtoken({ name: 'shop', can: ['invoice'] });
  const shop = { node: seller.api.url, token, name: NAME };
  const orders = checkout(shop);
  const pay = paywall({ folder: join(seller.options.dataDir, 'shop'), ...shop });
  const app = Fastify({ forceCloseConnections: true });
  app.addHook('onRequest', (request, reply, next) => orders.middleware(request.raw, reply.raw, next));
  const order = () => orders.order({ price: '2.50usd', description: 'One coffee', returnUrl: '/thanks' });

  app.get('/order', async (_, reply) => reply.redirect((await order()).url, 303));
  app.get('/thanks', (_, reply) => reply.type('text/html').send(page('<p>Your coffee is on its way.</p>')));
  app.get('/cart', async (_, reply) => {
    const element = `<runnel-checkout src="${(await order()).url}"></runnel-checkout>`;
    return reply.type('text/html').send(page(`<script src="/checkout/element.js"></script>${element}`));
  });
  app.get(
    '/article/:issue',
    pay.fastify({ price: '0.05usd', description: 'How to brew a good cup' }, (_, reply) =>
      reply.type('text/html').send(page(ARTICLE)),
    ),
  );
  await servePages(app, 'checkout.html');
  await app.listen({ port, host: '127.0.0.1' });
  return async () => {
    await app.close();
    await pay.close();
  };
}

const ARTICLE = `<h2>How to brew a good cup</h2>
  <p>Grind 15 g of beans just before you brew. Wet them with a little water that has just boiled, and wait for half a
  minute. Then pour slowly, until you have used 250 g of water.</p>
  <p>You have paid for this page, so <a href="">loading it again</a> costs nothing.</p>`;

const page = (body: string): string => `<!doctype html>
  <html lang="en"><meta charset="utf-8"><meta name="color-scheme" content="light dark"><title>${NAME}</title>
  <main style="padding: 0 8px; font: 16px/1.5 system-ui"><h1 style="font-size: 20px">${NAME}</h1>${body}</main></html>`;
