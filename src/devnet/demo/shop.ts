/** The shop of `runnel demo shop`: the example of a paid API, and a page that buys from it. */
import { join } from 'node:path';
import Fastify from 'fastify';
import { addRoutes } from '../../../examples/paid-api/routes.ts';
import { shellWord } from '../../adapters/process/shell.ts';
import { paywall } from '../../sdk/paywall/paywall.ts';
import type { NodeProcess } from '../cluster/node-process.ts';
import type { Guest } from '../cluster/run.ts';
import type { StateFolder } from '../cluster/state.ts';
import { choosePort, originOf, servePages, showPage, type DemoOptions } from './page.ts';

/** The page may spend this much in all. */
const BUDGET_SAT = 1_000n;

/** Makes a shop for a cluster, whose last node sells to the first one. */
export function createShop(options: DemoOptions): Guest {
  let port = 0;
  return {
    async prepare() {
      port = await choosePort(options.port);
      return ['--api-origins', originOf(port)];
    },
    async open({ nodes }, state, dashboard) {
      const [buyer, seller] = [nodes.at(0), nodes.at(-1)];
      if (buyer === undefined || seller === undefined) throw new RangeError('a cluster has nodes');
      const { token } = await buyer.client.createtoken({
        name: 'page',
        can: ['invoice', 'pay'],
        budgetSat: BUDGET_SAT,
      });
      const origin = originOf(port);
      const close = await serve(seller, port);
      // Browsers do not send the part of a link after the #, so only those who have the link have the tokens.
      const link = `${origin}/#${new URLSearchParams({
        node: buyer.api.url,
        token,
        names: `${buyer.name} ${seller.name}`,
        ...(dashboard && { dashboard: dashboard.link }),
      })}`;
      await showPage(buyer.options.dataDir, link, options);
      const invitation = invitationTo(link, { buyer, seller, state, origin, dashboard: dashboard?.link });
      return { invitation, close };
    },
  };
}

/** Starts the shop beside the node that gets the money. The returned function ends it. */
async function serve(seller: NodeProcess, port: number): Promise<() => Promise<void>> {
  const { token } = await seller.client.createtoken({ name: 'shop', can: ['invoice', 'refund'] });
  const pay = paywall({
    node: seller.api.url,
    token,
    name: 'weather',
    folder: join(seller.options.dataDir, 'shop'),
    creditMsat: 10_000n,
  });
  // A visitor may listen to the live weather without end. The shop can close all the same.
  const app = Fastify({ forceCloseConnections: true });
  addRoutes(app, pay);
  await servePages(app, 'shop.html');
  await app.listen({ port, host: '127.0.0.1' });
  return async () => {
    await app.close();
    await pay.close();
  };
}

function invitationTo(
  link: string,
  {
    buyer,
    seller,
    state,
    origin,
    dashboard,
  }: {
    readonly buyer: NodeProcess;
    readonly seller: NodeProcess;
    readonly state: StateFolder;
    readonly origin: string;
    readonly dashboard: string | undefined;
  },
): string {
  const money = dashboard === undefined ? '' : `  Where the money goes:    ${dashboard}\n`;
  return `The shop is open. ${seller.name} sells the weather, and ${buyer.name} buys it.

  Buy in the browser:      ${link}
${money}
Or buy from another terminal:

  ${shellWord(state.commandPath(buyer.name))} fetch ${origin}/now
  ${shellWord(state.commandPath(seller.name))} sales

The shop's code is examples/paid-api. Ctrl+C closes it and deletes all data.`;
}
