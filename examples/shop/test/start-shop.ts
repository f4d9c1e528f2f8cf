import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { FixtureMesh } from 'runnel/vitest';
import { shop } from '../src/shop.ts';

export type TestShop = Awaited<ReturnType<typeof startShop>>;

/** Starts the shop on a free port, with a token and a webhook of the mesh's node `shop`. */
export async function startShop(mesh: FixtureMesh<'shop'>) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const owner = mesh.reliable('shop');
  const { token } = await owner.createtoken({ can: ['invoice'] });
  const { id: webhookId, secret } = await owner.createwebhook({ url: `${url}/webhook` });
  const deliveries: string[] = [];
  const app = shop({ node: mesh.shop.url, token, onProblem() {} }, secret, (order) => deliveries.push(order));
  server.on('request', app);
  return {
    url,
    webhookId,
    deliveries,
    /** Presses the shop's button, and returns the order as the node has it. */
    async buy() {
      const page = await fetch(`${url}/buy`, { method: 'POST' });
      return owner.showorder({ orderId: page.url.slice(-32) });
    },
    close: () => server.close().closeAllConnections(),
  };
}
