// @module-tag long
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { getRequestListener } from '@hono/node-server';
import express from 'express';
import { Hono } from 'hono';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { startMesh, type MeshWith } from '../../../../src/devnet/testing/testing.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { addressRouter } from '../../../../src/sdk/checkout/address-router.ts';
import { lightningAddress, type LightningAddressOptions } from '../../../../src/sdk/checkout/lightning-address.ts';
import { exampleOutput } from '../../../harness/api/fake-node.ts';
import { render } from '../../../harness/cli/render.ts';
import { zapRequestFor } from '../../../harness/lnurl/zaps.ts';
import { startRelay } from '../../../harness/nwc/relay.ts';
import { listenFor } from '../../../harness/paywall/listen.ts';

const PATH = '/.well-known/lnurlp/alice';
const ALICE = `https://shop.test${PATH}`;
const TERMS = { url: 'https://shop.test', names: ['alice', 'bob'] };
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

let mesh: MeshWith<'ann' | 'shop'>;
let token: string;

beforeAll(async () => {
  mesh = await startMesh({ seed: 'address', channels: [['ann', 'shop']] });
  ({ token } = await mesh.shop.createtoken({ can: ['invoice'] }));
});
afterAll(() => mesh.stop());

const routesOf = (more: Partial<LightningAddressOptions> = {}) =>
  lightningAddress({ node: mesh.shop.url, token, ...TERMS, ...more });

/** Each call asks new routes unless it names some, as if the app had been restarted. */
async function get(url: string, routes = routesOf(), headers: Record<string, string> = {}) {
  const response = await routes.fetch(new Request(url, { headers }));
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'access-control-allow-origin': '*',
    'cache-control': 'no-store',
  });
  const body = (await response.json()) as Record<'callback' | 'metadata' | 'pr' | 'verify' | 'reason', string>;
  return { http: response.status, ...body };
}

const ask = (comment = '') => get(`${ALICE}/callback?amount=21000&comment=${encodeURIComponent(comment)}`);

it('takes a payment with a comment, and gives the preimage only once it is paid', async () => {
  const { metadata } = await get(ALICE.replace('alice', 'Alice'));
  expect(JSON.parse(metadata)).toContainEqual(['text/identifier', 'alice@shop.test']);
  const comment = '🎉'.repeat(255);
  const { pr, verify } = await ask(comment);
  expect(await mesh.ann.decode({ invoice: pr })).toMatchObject({
    amountMsat: 21_000n,
    descriptionHash: sha256(metadata),
  });
  expect(await get(verify)).toEqual({ http: 200, status: 'OK', settled: false, preimage: null, pr });
  const { preimage, paymentHash } = await mesh.ann.pay({ invoice: pr });
  expect(await get(verify)).toEqual({ http: 200, status: 'OK', settled: true, preimage, pr });
  expect(render('invoices', await mesh.shop.invoices({ paymentHash }))).toContain(`alice@shop.test: ${comment}`);
});

describe('a zap', () => {
  const zap = (nostr: string, more = '') =>
    get(`${ALICE}/callback?amount=21000&nostr=${encodeURIComponent(nostr)}${more}`);
  const hashIn = async ({ pr }: { pr: string }) => (await mesh.ann.decode({ invoice: pr })).descriptionHash;

  it('gets its receipt at a relay, and can be verified', async () => {
    const relay = await startRelay();
    const { nostrPubkey } = await mesh.shop.zapkey();
    expect(await get(ALICE)).toMatchObject({ allowsNostr: true, nostrPubkey });
    const { pr, verify } = await zap(zapRequestFor([relay.url], 'thanks'), `&comment=${'x'.repeat(300)}`);
    await mesh.ann.pay({ invoice: pr });
    expect([await get(verify), await get(verify.replace('alice', 'bob'))]).toMatchObject([
      { settled: true },
      { http: 404 },
    ]);
    await expect.poll(() => relay.events).toMatchObject([{ kind: 9_735, pubkey: nostrPubkey }]);
  });

  it('may be encoded twice, is a plain payment if it is empty, and is refused if it is invalid', async () => {
    const request = zapRequestFor([], '100 % + more');
    for (const text of [request, encodeURIComponent(request), JSON.stringify(request)])
      expect(await hashIn(await zap(text))).toBe(sha256(request));
    expect(await hashIn(await zap(''))).toBe(sha256((await get(ALICE)).metadata));
    expect(await zap(request.replace('more', 'less'))).toMatchObject({
      http: 400,
      reason: 'The zap request has a wrong id or signature.',
    });
  });

  it('is a plain payment at an older node, and never because a node fails', async () => {
    let code: string | undefined;
    const answer = <Output>(output: Output): Promise<Output> =>
      code === undefined ? Promise.resolve(output) : Promise.reject(Object.assign(new Error('no'), { code }));
    const { invoice, invoices, receivable } = mesh.shop;
    const node = {
      invoice,
      invoices,
      receivable,
      zapkey: () => answer(exampleOutput('zapkey')),
      zapinvoice: () => answer(exampleOutput('zapinvoice')),
    };
    const router = addressRouter(node, TERMS, () => {});
    const query = new URLSearchParams({ amount: '21000', nostr: zapRequestFor([]) });
    const outcomes = [];
    for (code of [undefined, 'node_unreachable', 'unknown_route']) {
      const [terms, made] = await Promise.all(
        ['', '/callback'].map(async (route) => router({ path: PATH + route, query, address: undefined })),
      );
      outcomes.push([terms?.status, String(terms?.body).includes('allowsNostr'), made?.status]);
    }
    expect(outcomes).toEqual([
      [200, true, 200],
      [200, true, 503],
      [200, false, 200],
    ]);
  });
});

it('mounts in Express and Hono beside the routes of the app, and ignores the host of a request', async () => {
  const address = routesOf();
  const inExpress = express()
    .use(address.middleware)
    .get('/', (_, response) => void response.send('home'));
  const inHono = new Hono()
    .get('/.well-known/lnurlp/*', (c) => address.fetch(c.req.raw, c.env))
    .get('/', (c) => c.text('home'));
  for (const listener of [inExpress, getRequestListener(inHono.fetch, { overrideGlobalObjects: false })]) {
    const url = await listenFor(createServer(listener));
    const answer = await fetch(url + PATH, { headers: { 'x-forwarded-host': 'evil.test' } });
    expect(await answer.json()).toMatchObject({ callback: `${ALICE}/callback` });
    expect(await (await fetch(url)).text()).toBe('home');
  }
});

it('tells the developer once why the node refuses, and the payer nothing of it', async () => {
  const onProblem = vi.fn();
  const routes = routesOf({ token: 'ab'.repeat(32), onProblem });
  for (const amount of [1_000, 2_000]) {
    const answer = await get(`${ALICE}/callback?amount=${amount}`, routes);
    expect(answer).toEqual({ http: 503, status: 'ERROR', reason: expect.not.stringMatching(/token|127/) });
  }
  expect(onProblem.mock.calls).toMatchObject([[{ code: 'paywall_node', message: expect.stringContaining('token') }]]);
});

it.each([
  [{ url: undefined }, 'url: expected a URL'],
  [{ url: 'https://shop.test/pay' }, 'without a path'],
  [{ url: 'http://shop.test' }, 'expected https'],
  [{ names: 'alice' }, "names: expected a list such as ['alice']"],
  [{ names: ['alice@shop.test'] }, 'the part before the @'],
  [{ minMsat: 1_000 }, 'minMsat: expected a bigint'],
  [{ maxMsat: 5n }, 'minMsat: expected at most maxMsat'],
])('refuses the options %o', (options, message) => {
  expect(() => routesOf(options as never)).toThrow(message);
});

describe('a dishonest payer', () => {
  it('gets no invoice for a wrong amount, comment or name', async () => {
    const { total } = await mesh.shop.invoices();
    const amounts = ['', '0', '999', '-1000', '1e4', '0x1000', '1000.5', '100000000001', '9'.repeat(999)];
    for (const query of [...amounts, '1000&amount=2000', `1000&comment=${'x'.repeat(256)}`])
      expect(await get(`${ALICE}/callback?amount=${query}`)).toMatchObject({ http: 400, status: 'ERROR' });
    for (const name of ['eve', '__proto__', '%', '', 'alice/more'])
      expect(await get(`${ALICE.replace('alice', name)}/callback?amount=1000`)).toMatchObject({ http: 404 });
    expect(await mesh.shop.invoices()).toMatchObject({ total });
  });

  it("cannot write to the owner's terminal", async () => {
    const { paymentHash } = await mesh.ann.decode({ invoice: (await ask('a\0\u001b[2J\r\n<b>\u202e')).pr });
    const found = await mesh.shop.invoices({ paymentHash });
    expect(found.invoices).toMatchObject([{ description: 'alice@shop.test: a [2J <b>\u202e' }]);
    expect(render('invoices', found)).not.toContain('\u202e');
  });

  it('learns nothing from verify about other invoices, or with a payment hash alone', async () => {
    const other = await mesh.shop.invoice({ amountMsat: 1_000n, description: 'rent', descriptionHash: sha256('') });
    await mesh.ann.pay({ invoice: other.invoice });
    const { verify } = await ask();
    for (const url of [
      `${ALICE}/verify/${other.paymentHash}/${sha256(other.invoice)}`,
      `${ALICE}/verify/${sha256('unknown')}/${sha256('')}`,
      verify.replace('alice', 'bob'),
      verify.slice(0, -65),
      verify.slice(0, -64) + sha256(''),
      verify.replace(/(verify\/.{8}).{56}/, '$1'),
    ])
      expect(await get(url)).toEqual({ http: 404, status: 'ERROR', reason: 'Not found' });
  });

  it('is held to the stated rates', async () => {
    const clock = new VirtualClock();
    const node = {
      invoice: async () => exampleOutput('invoice'),
      invoices: async () => exampleOutput('invoices'),
      receivable: async () => exampleOutput('receivable'),
      zapkey: async () => exampleOutput('zapkey'),
      zapinvoice: async () => exampleOutput('zapinvoice'),
    };
    const router = addressRouter(node, TERMS, () => {}, clock);
    const query = new URLSearchParams('amount=1000');
    async function admitted(route: string, addressOf: (index: number) => string): Promise<number> {
      const send = async (index: number) => router({ path: `${PATH}/${route}`, query, address: addressOf(index) });
      const answers = await Promise.all(Array.from({ length: 1_300 }, (_, index) => send(index)));
      return answers.filter((answer) => answer?.status !== 429).length;
    }
    expect(await admitted('callback', (index) => `2001:db8::${index}`)).toBe(60);
    expect(await admitted('callback', (index) => `2001:db8:${index}::1`)).toBe(1_200 - 60);
    expect(await admitted(`verify/${sha256('')}/${sha256('')}`, () => '2001:db8::1')).toBe(600);
  });

  it('does not escape its rate by a forged X-Forwarded-For', async () => {
    const routes = routesOf({ behindProxy: true, invoicesPerMinute: { perClient: 1 } });
    const answers = await Promise.all(
      ['192.0.2.1', '127.0.0.1, 192.0.2.1', '192.0.2.2'].map((from) =>
        get(`${ALICE}/callback?amount=1000`, routes, { 'x-forwarded-for': from }),
      ),
    );
    expect(answers.map(({ http }) => http)).toEqual([200, 429, 200]);
  });

  it('leaves no unpaid invoice behind', async () => {
    const [paid, unpaid] = [await ask(), await ask()];
    await mesh.ann.pay({ invoice: paid.pr });
    await mesh.wait(76 * 60_000);
    expect([await get(paid.verify), await get(unpaid.verify)]).toMatchObject([{ settled: true }, { http: 404 }]);
    expect(await mesh.shop.invoices({ status: 'expired' })).toMatchObject({ total: 0 });
  });
});
