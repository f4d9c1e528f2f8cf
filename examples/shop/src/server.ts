/** Serves the shop's two pages: one with a button, and one for each order. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createClient, type ClientOptions } from 'runnel/client';
import { PRICE_MSAT, Shop } from './shop.ts';

export interface ShopServer {
  readonly url: string;
  close(): Promise<void>;
}

/** Starts the shop on a node's URL and token. With port 0, any free port is used. */
export async function startServer(node: ClientOptions, port = 0): Promise<ShopServer> {
  const shop = new Shop(createClient(node), (order) => console.log(`one coffee for order ${order}`));
  const orders = new Map<string, string>();

  async function answer({ method, url = '' }: IncomingMessage, response: ServerResponse): Promise<void> {
    const order = url.replace('/orders/', '');
    if (method === 'POST' && url === '/orders') {
      const made = randomUUID();
      orders.set(made, await shop.invoice(made));
      response.writeHead(303, { location: `/orders/${made}` }).end();
    } else if (url === '/') {
      page(
        response,
        200,
        `<form method="post" action="/orders"><button>Buy for ${PRICE_MSAT / 1_000n} sat</button></form>`,
      );
    } else if (!orders.has(order)) {
      page(response, 404, '<p>There is no such page.</p>');
    } else if (shop.isDelivered(order)) {
      page(response, 200, '<p role="status">Your coffee is on its way.</p>');
    } else {
      response.setHeader('refresh', '1');
      page(response, 200, `<p role="status">Please pay this invoice.</p><code>${orders.get(order)}</code>`);
    }
  }

  const server = createServer((request, response) => {
    answer(request, response).catch((error: unknown) => {
      console.error(error);
      page(response, 503, '<p>The shop cannot take orders now. Please try again.</p>');
    });
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async close() {
      server.close().closeAllConnections();
      await shop.close();
    },
  };
}

function page(response: ServerResponse, status: number, body: string): void {
  response.writeHead(status, { 'content-type': 'text/html; charset=utf-8' });
  response.end(`<!doctype html><html lang="en"><title>Coffee</title><h1>Coffee</h1>${body}</html>`);
}
