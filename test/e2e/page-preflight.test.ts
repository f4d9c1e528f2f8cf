/** A page of another origin buys. A browser sends no credential before the answer to OPTIONS allows it. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import express, { type Express } from 'express';
import Fastify, { type FastifyInstance } from 'fastify';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startMesh, type MeshWith } from '../../src/devnet/testing/testing.ts';
import { payer, type PayError } from '../../src/sdk/pay/payer.ts';
import { paywall, type Paywall } from '../../src/sdk/paywall/paywall.ts';

let mesh: MeshWith<'buyer' | 'shop'>;
let pay: Paywall;
let folder: string;

beforeAll(async () => {
  mesh = await startMesh({ channels: [['buyer', 'shop']] });
  folder = mkdtempSync(join(tmpdir(), 'runnel-preflight-'));
  pay = paywall({ node: mesh.shop.url, token: mesh.shop.token, folder });
});
afterAll(async () => {
  await pay?.close();
  await mesh?.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Keeps to the browsers' rule for requests with an Authorization header. */
const asBrowser: typeof fetch = async (url, init = {}) => {
  if (new Headers(init.headers).has('authorization')) {
    const asks = {
      origin: 'https://page.example',
      'access-control-request-method': init.method ?? 'GET',
      'access-control-request-headers': 'authorization',
    };
    const { ok, headers } = await fetch(url, { method: 'OPTIONS', headers: asks });
    const allowed = headers.get('access-control-allow-headers') ?? '';
    const allows = headers.has('access-control-allow-origin') && /authorization/i.test(allowed);
    if (!ok || !allows) throw new TypeError('Failed to fetch');
  }
  return fetch(url, init);
};

/** Buys `/quote` from both apps, and returns the errors. */
async function failuresAt(fastify: FastifyInstance, app: Express): Promise<string[]> {
  const server = createServer(app).listen(0, '127.0.0.1');
  onTestFinished(async () => {
    server.close();
    await fastify.close();
  });
  await once(server, 'listening');
  const shops = {
    Fastify: await fastify.listen({ host: '127.0.0.1', port: 0 }),
    Express: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  const failures: string[] = [];
  for (const [name, url] of Object.entries(shops)) {
    const page = payer({ node: mesh.buyer.url, token: mesh.buyer.token, fetch: asBrowser });
    await page.fetch(`${url}/quote`).catch((error: PayError) => failures.push(`${name}: ${error.code}`));
    await page.close();
  }
  return failures;
}

const price = { msat: 250n };
const forFastify = () => pay.fastify(price, async () => ({ price: 42 }));
const forExpress = () => pay.express(price, (_, response) => response.json({ price: 42 }));

it('a page buys from wrapped handlers under `app.get`, or the docs say what else to write', async () => {
  const failures = await failuresAt(Fastify().get('/quote', forFastify()), express().get('/quote', forExpress()));
  const docs = readFileSync(new URL('../../docs/building/paid-http.md', import.meta.url), 'utf8');
  expect(failures.length === 0 || /\bOPTIONS\b|preflight/.test(docs)).toBe(true);
});

it('a page buys from wrapped handlers with the line that the docs name', async () => {
  const fastify = Fastify();
  await fastify.register(pay.fastifyPlugin);
  const quote = forExpress();
  const app = express().get('/quote', quote).options('/quote', quote);
  expect(await failuresAt(fastify.get('/quote', forFastify()), app)).toEqual([]);
});

it('a page buys from routes behind the middleware and the plugin', async () => {
  const fastify = Fastify();
  await fastify.register(pay.fastifyPlugin);
  fastify.get('/quote', { config: { price } }, async () => ({ price: 42 }));
  const app = express().use('/quote', pay.express(price));
  app.get('/quote', (_, response) => void response.json({ price: 42 }));
  expect(await failuresAt(fastify, app)).toEqual([]);
});
