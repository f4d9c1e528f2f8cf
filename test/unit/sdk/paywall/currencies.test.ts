/** A paywall before a whole node sells at prices in dollars while the rate moves. */
// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import express from 'express';
import Fastify from 'fastify';
import { Hono } from 'hono';
import { expect, it, onTestFinished, vi } from 'vitest';
import { formatL402Credential, l402ChallengeOf } from '../../../../protocols/http402/l402.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import type { Paywall, Price } from '../../../../src/sdk/paywall/paywall.ts';
import { tariffOf } from '../../../../src/sdk/paywall/prices.ts';
import { dearestOf, PriceTable, ruleOf } from '../../../../src/sdk/paywall/proxy/price-table.ts';
import { priceText, readPrice } from '../../../../src/sdk/paywall/proxy/price-text.ts';
import { PaidProxy } from '../../../../src/sdk/paywall/proxy/proxy.ts';
import { clientOf, textResult } from '../../../harness/mcp/tools.ts';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';
import { listenFor } from '../../../harness/paywall/listen.ts';
import { paywallFor } from '../../../harness/paywall/mesh-paywall.ts';
import { challengesOf, receiptOf } from '../../../harness/paywall/shop.ts';

const DIME = { price: '0.10usd' };
const PLACE = 'http://localhost/quote';

const ask = (pay: Paywall, authorization?: string, price: Price = DIME): Promise<Response> =>
  pay.fetch(price, () => new Response('42'))(new Request(PLACE, { headers: authorization ? { authorization } : {} }));

async function market() {
  let rate = 100_000;
  let aheadMs = 0;
  const now = vi.spyOn(systemClock, 'now').mockImplementation(() => Date.now() + aheadMs);
  const folder = mkdtempSync(join(tmpdir(), 'runnel-quotes-'));
  onTestFinished(() => {
    now.mockRestore();
    rmSync(folder, { recursive: true, force: true });
  });
  const mesh = await meshFor({ channels: [['buyer', 'shop']], rates: { sources: [() => rate] } });
  const { token } = await mesh.shop.createtoken({ can: ['invoice', 'refund'] });
  const problems: string[] = [];
  const open = (): Paywall =>
    paywallFor({ url: mesh.shop.url, token }, { folder, onProblem: ({ message }) => problems.push(message) });
  const move = async (to: number, minutes: number): Promise<void> => {
    rate = to;
    aheadMs += minutes * 60_000;
    await mesh.wait(minutes * 60_000);
  };
  const buy = async (refused: Response): Promise<string> => {
    const { macaroon = '', invoice = '' } = l402ChallengeOf(challengesOf(refused)) ?? {};
    const { preimage = '' } = await mesh.buyer.pay({ invoice });
    return formatL402Credential({ macaroon, preimage: Buffer.from(preimage, 'hex') });
  };
  return { mesh, open, move, buy, problems };
}

it('a slow buyer gets the answer for the quoted amount, after a fall of the rate and a restart', async () => {
  const { mesh, open, move, buy } = await market();
  const first = open();
  const quoted = await ask(first);
  expect(await quoted.json()).toMatchObject({ priceMsat: '100000', price: { amount: '0.10', currency: 'USD' } });
  await first.close();
  await move(95_000, 12);
  const [leader, follower] = [open(), open()];
  expect(await (await ask(leader)).json()).toMatchObject({ priceMsat: '105264', creditMsat: '106000' });
  const credential = await buy(quoted);
  expect(receiptOf(await ask(follower, credential))).toMatchObject({ spentMsat: '100000', leftMsat: '0' });
  expect((await ask(leader, credential)).status).toBe(402);
  expect((await mesh.shop.invoices({ status: 'paid' })).invoices).toMatchObject([
    { price: { amount: '0.10', rate: '100000.00', source: 'function' } },
  ]);
});

it('a buyer cannot keep an old rate by using it', async () => {
  const { open, move, buy } = await market();
  const pay = open();
  const credential = await buy(await ask(pay, undefined, { creditMsat: 500_000n, ...DIME }));
  await move(95_000, 17);
  expect(receiptOf(await ask(pay, credential)).spentMsat).toBe('100000');
  await move(95_000, 4);
  expect(receiptOf(await ask(pay, credential)).spentMsat).toBe('105264');
});

it('an implausible rate stops new sales at once, and paid ones only when their rate is over', async () => {
  const { open, move, buy, problems } = await market();
  const pay = open();
  const credential = await buy(await ask(pay, undefined, { creditMsat: 500_000n, ...DIME }));
  await move(10_000_000, 2);
  expect((await ask(pay)).status).toBe(503);
  expect(problems).toContainEqual(expect.stringContaining('runnel acceptrate'));
  expect(receiptOf(await ask(pay, credential)).spentMsat).toBe('100000');
  await move(10_000_000, 20);
  expect((await ask(pay, credential)).status).toBe(503);
  expect(receiptOf(await ask(pay, credential, { msat: 1_000n })).leftMsat).toBe('399000');
});

it("Runnel's payer goes on buying while the rate goes up and down", async () => {
  const { mesh, open, move } = await market();
  const url = await listenFor(createServer(open().http(DIME, (_, response) => response.end('42'))));
  const buyer = payer({
    node: mesh.buyer.url,
    token: mesh.buyer.token,
    budget: { perRequestMsat: 200_000n, perDaySat: 10_000n },
  });
  for (const [rate, minutes] of [
    [100_000, 0],
    [97_000, 2],
    [103_000, 2],
    [96_000, 2],
  ] as const) {
    await move(rate, minutes);
    const answers = await Promise.all([1, 2, 3].map(async () => (await buyer.fetch(url)).text()));
    expect(answers).toEqual(['42', '42', '42']);
  }
  await buyer.close();
});

it('each framework, the proxy and a tool take such a price', async () => {
  const { open, buy } = await market();
  const pay = open();
  const headers = { authorization: await buy(await ask(pay, undefined, { creditMsat: 500_000n, ...DIME })) };
  const fastify = Fastify();
  await fastify.register(pay.fastifyPlugin);
  await fastify.get('/', { config: { price: DIME } }, async () => '42').ready();
  const to = new URL(await listenFor(createServer((_, response) => response.end('42'))));
  const table = new PriceTable([ruleOf('/*', readPrice('0,10 USD per request'))]);
  const servers = [
    fastify.server,
    createServer(express().use(pay.express(DIME), (_, response) => void response.end('42'))),
    new PaidProxy({ pay, to, table, proxies: 0, onProblem: () => {} }).server,
  ];
  const answers = await Promise.all(servers.map(async (server) => fetch(await listenFor(server), { headers })));
  answers.push(await new Hono().get('*', pay.hono(DIME), (context) => context.text('42')).request(PLACE, { headers }));
  for (const answer of answers) expect([await answer.text(), receiptOf(answer).spentMsat]).toEqual(['42', '100000']);
  const tools = new McpServer({ name: 'quotes', version: '1' });
  tools.registerTool(
    'quote',
    { inputSchema: {} },
    pay.tool('quote', { price: '0.0004usd' }, () => textResult('42')),
  );
  const challenges = [{ method: 'lightning' }, { method: 'lightning', request: { amountMsat: '400' } }];
  expect(await (await clientOf(tools)).callTool({ name: 'quote' })).toMatchObject({
    _meta: { 'org.paymentauth/payment-required': { challenges } },
  });
});

it('a cheap price before a dearer one does not sell the route for less', async () => {
  const { open, buy } = await market();
  const pay = open();
  const headers = { authorization: await buy(await ask(pay)) };
  for (const dearer of [{ price: '5usd' }, { price: '0.10eur' }, { msat: 900_000n }]) {
    const inner = pay.fetch(dearer, () => new Response('42'));
    await expect(pay.fetch(DIME, (request) => inner(request))(new Request(PLACE, { headers }))).rejects.toThrow(
      'two prices',
    );
  }
});

it('the proxy compares prices of one currency only', () => {
  const dearest = (...texts: string[]) => dearestOf(texts.map((text) => ruleOf('/*', readPrice(text))))?.price;
  expect(priceText(dearest('€0.10', '2eur', 'free') as Price)).toBe('2.00 EUR a request');
  expect([dearest('0.10usd', '5000sat'), dearest('1usd', '1eur')]).toEqual([undefined, undefined]);
});

it('a wrong price is refused when the route is made', () => {
  expect(() => tariffOf({ price: '$0.10' })).toThrow('several currencies');
  expect(() => tariffOf({ price: 0.1 as never })).toThrow("expected text such as '0.10usd'");
});
