/** A program buys from an app, and both have a node: what is paid, sold and left agrees to the millisatoshi. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify, { type FastifyInstance } from 'fastify';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sumOf } from '../../protocols/units.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { payer, type PayerOptions } from '../../src/sdk/pay/payer.ts';
import { paywall, type Paywall } from '../../src/sdk/paywall/paywall.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';

let cluster: TestCluster;
let alice: NodeProcess;
let bob: NodeProcess;
let folder: string;
let pay: Paywall;
let app: FastifyInstance;
let shop: string;
let token: string;

beforeAll(async () => {
  cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }]);
  [alice, bob] = cluster.nodes as [NodeProcess, NodeProcess];
  folder = mkdtempSync(join(tmpdir(), 'runnel-shop-'));
  ({ token } = await alice.client.createtoken({ can: ['pay', 'invoice'], budgetSat: 100_000n }));
  const { token: secret } = await bob.client.createtoken({ can: ['invoice', 'refund'] });
  pay = paywall({ node: bob.api.url, token: secret, folder });
  app = Fastify();
  app.get(
    '/quote',
    pay.fastify({ msat: 250n }, async () => ({ price: 42 })),
  );
  app.get(
    '/radio',
    pay.fastify({ msatPerSecond: 2_000n, creditMsat: 5_000n }, () => Readable.from(music(6_000))),
  );
  app.get(
    '/file',
    pay.fastify({ msatPerByte: 1n }, async () => 'x'.repeat(100_000)),
  );
  shop = await app.listen({ port: 0, host: '127.0.0.1' });
});
afterAll(async () => {
  await app?.close();
  await pay?.close();
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function* music(lengthMs: number): AsyncGenerator<string> {
  for (let playedMs = 0; playedMs < lengthMs; playedMs += 50) {
    yield 'la ';
    await sleep(50);
  }
}

const buyer = (more: Partial<PayerOptions> = {}) => payer({ node: alice.api.url, token, ...more });

/** All that alice has paid in this test's channel. */
async function paidMsat(): Promise<bigint> {
  const { payments } = await alice.client.payments({ status: 'succeeded' });
  return sumOf(payments.map(({ amountMsat, feeMsat }) => amountMsat + feeMsat));
}

describe('an app that sells, and a program that buys', () => {
  it('agree to the millisatoshi on what was paid, spent and left', async ({ annotate }) => {
    const { channels } = await alice.client.channels();
    const host = new URL(shop).host;
    const { fetch, close } = buyer({
      budget: { perRequestMsat: 1_000n, perDaySat: 5_000n, hosts: [host] },
      creditMsat: 100_000n,
    });
    // None of them knows yet that the route costs something, and the paywall tells its price only 60 times a minute.
    const answers = await Promise.all(Array.from({ length: 180 }, () => fetch(`${shop}/quote`)));
    expect(answers.map(({ status }) => status)).toEqual(answers.map(() => 200));
    const times: number[] = [];
    for (let count = 0; count < 20; count++) {
      const began = performance.now();
      const answer = await fetch(`${shop}/quote`);
      await answer.body?.getReader().read();
      times.push(performance.now() - began);
      expect(answer.payment).toMatchObject({ msat: 250n, paidMsat: 0n });
    }
    await annotate(`first byte on credit after ${times.toSorted((a, b) => a - b)[10]?.toFixed(1)} ms (median of 20)`);
    await close();
    expect(await paidMsat()).toBe(100_000n);
    const another = buyer();
    expect(await another.credits()).toEqual([{ host, leftMsat: 50_000n }]);
    expect((await another.fetch(`${shop}/quote`)).payment).toMatchObject({ paidMsat: 0n, leftMsat: 49_750n });
    await another.close();

    const after = await alice.client.channels();
    expect(after.channels[0]?.localMsat).toBe((channels[0]?.localMsat ?? 0n) - 100_000n);
    const { invoices } = await bob.client.invoices({ status: 'paid' });
    expect(sumOf(invoices.map(({ receivedMsat = 0n }) => receivedMsat))).toBe(100_000n);
    const { sums } = await alice.client.purchases({ by: 'host' });
    expect(sums).toMatchObject([{ host, requests: 201, spentMsat: 50_250n, leftMsat: 49_750n }]);
  });

  it('top up while an answer flows, and give back what is left', async () => {
    const before = await paidMsat();
    const { fetch, close, credits, refund } = buyer({ budget: { perRequestSat: 1_000n } });
    const leftMsat = sumOf((await credits()).map((credit) => credit.leftMsat));
    const radio = await fetch(`${shop}/radio`);
    expect(await radio.text()).toBe('la '.repeat(120));
    const file = await fetch(`${shop}/file`);
    expect((await file.text()).length).toBe(100_000);
    await close();
    expect(file.payment?.msat).toBe(100_000n);
    expect(radio.payment?.msat).toBeGreaterThanOrEqual(12_000n);
    const costMsat = (radio.payment?.msat ?? 0n) + 100_000n;
    const now = sumOf((await credits()).map((credit) => credit.leftMsat));
    expect(leftMsat + (await paidMsat()) - before - costMsat).toBe(now);

    // Less than a satoshi may stay there.
    const { refundedMsat } = await refund(shop);
    expect(now - refundedMsat).toBeLessThan(1_000n);
    expect(await credits()).toEqual([]);
    const { invoices } = await alice.client.invoices({ status: 'paid' });
    expect(sumOf(invoices.map(({ receivedMsat = 0n }) => receivedMsat))).toBe(refundedMsat);
  });
});
