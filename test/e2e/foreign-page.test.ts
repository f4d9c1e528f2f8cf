/** A web page of another origin uses the API in a real browser, which asks the node before it sends a token. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ApiServer } from '../../src/daemon/http/server.ts';
import { fakeNode, serve, TOKEN } from '../harness/api/fake-node.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';

describeInBrowser('a page of another origin', () => {
  const shop = createServer((_, response) =>
    response.setHeader('Content-Type', 'text/html').end('<title>shop</title>'),
  );
  const fake = fakeNode();
  const { secret } = fake.tokens.create({ name: 'page', can: ['pay'], budget: undefined, expiresAtMs: undefined });
  let browser: Awaited<ReturnType<typeof startBrowser>>;
  let origin: string;
  const servers: ApiServer[] = [];

  beforeAll(async () => {
    shop.listen(0, '127.0.0.1');
    await once(shop, 'listening');
    origin = `http://127.0.0.1:${(shop.address() as AddressInfo).port}`;
    browser = await startBrowser();
  });
  afterAll(async () => {
    await browser.close();
    await Promise.all(servers.map((server) => server.close()));
    shop.close();
  });

  /** Asks for purchases and notes one, as a payer in a page does. Returns what the page gets to see. */
  async function use(origins: readonly string[], token: string): Promise<unknown> {
    const server = await serve(fake, undefined, 0, undefined, origins);
    servers.push(server);
    const visitor = await Visitor.open(browser, origin);
    const seen = await visitor.page.evaluate(
      async ({ url, token }) => {
        const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
        const body = JSON.stringify({ requests: 1, spentMsat: '1', leftMsat: '2' });
        try {
          const read = await fetch(`${url}/v1/purchases`, { headers });
          const written = await fetch(`${url}/v1/purchases/${'ab'.repeat(32)}`, { method: 'POST', headers, body });
          return [read.status, written.status, ((await written.json()) as { code?: string }).code];
        } catch (error) {
          return String(error);
        }
      },
      { url: server.url, token },
    );
    await visitor.leave();
    return seen;
  }

  it('can pay with a token with limits if the settings name it', async () => {
    expect(await use([origin], secret)).toEqual([200, 200, undefined]);
  });

  it('is told why it may not use the token that may do all', async () => {
    expect(await use([origin], TOKEN)).toEqual([403, 403, 'token_without_limits']);
  });

  it('cannot call the API by default', async () => {
    expect(await use([], secret)).toBe('TypeError: Failed to fetch');
  });
});
