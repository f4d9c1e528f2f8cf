/** `runnel proxy` as a process of its own, before a server in Python. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TOKEN } from '../harness/api/fake-node.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { payFor, receiptOf, Shop } from '../harness/paywall/shop.ts';

const PRICES = `
/free: free
GET /dear: 5 sat
POST /chat: up to 2 sat
/radio: 1 sat/second
/files/*: 1 msat/byte
`;

interface Echo {
  readonly headers: Record<string, string>;
  readonly sha256: string;
  readonly seen: string[];
}

describe.skipIf(spawnSync('python3', ['--version']).status !== 0)('runnel proxy', () => {
  const shop = new Shop();
  let folder: string;
  let python: ChildProcess;
  let proxy: RunningProgram;
  let to: string;
  let url: string;
  let authorization: string;

  async function start(...flags: string[]): Promise<void> {
    const args = ['proxy', '--to', to, '--price', '250msat', '--prices', 'prices.yaml', '--listen', '0', ...flags];
    const environment = { RUNNEL_HOST: shop.nodeUrl, RUNNEL_TOKEN: TOKEN, RUNNEL_DIR: folder };
    proxy = new RunningProgram('programs/runnel.js', [...args, '--credit', '1000'], folder, environment);
    url = await proxy.says(/Selling \S+ at (\S+)\n/);
  }

  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-proxy-'));
    writeFileSync(join(folder, 'prices.yaml'), PRICES);
    python = spawn('python3', [join(repo, 'test/harness/paywall/upstream.py')], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    to = `http://127.0.0.1:${Number(await once(python.stdout!, 'data'))}`;
    await shop.startNode();
    await start();
    authorization = payFor(shop, await fetch(url));
  });
  afterAll(async () => {
    python?.kill();
    proxy?.child.kill('SIGKILL');
    await proxy?.ended;
    await shop.end();
    rmSync(folder, { recursive: true, force: true });
  });

  const ask = (path: string, { headers, ...init }: RequestInit & { headers?: Record<string, string> } = {}) =>
    fetch(url + path, { redirect: 'manual', ...init, headers: { authorization, ...headers } });
  const echo = async (answer: Promise<Response>): Promise<Echo> => (await (await answer).json()) as Echo;
  const leftMsat = async (): Promise<number> => Number(receiptOf(await ask('/')).leftMsat);

  /** Returns what the credit loses by something. */
  async function costOf(work: () => Promise<unknown>): Promise<number> {
    const before = await leftMsat();
    await work();
    return before - (await leftMsat()) - 250;
  }

  /** Sends a target as it is, without a credential. Returns the price, or the status if it is not 402. */
  async function priceOf(path: string, method = 'GET', headers = {}): Promise<string | number | undefined> {
    const [answer] = (await once(request(url, { path, method, headers }).end(), 'response')) as [IncomingMessage];
    const text = (await answer.toArray()).join('');
    return answer.statusCode === 402 ? (JSON.parse(text) as { priceMsat: string }).priceMsat : answer.statusCode;
  }

  it('says what it sells', async () => {
    await proxy.says(/Ctrl-C/);
    expect(proxy.said).toMatch(/GET \/dear +5 sat a request\n/);
    expect(proxy.said).toMatch(/\/\* +0\.25 sat a request\n/);
  });

  it('passes a paid request on without its credential, and without headers that steer the server', async () => {
    const steering = { 'x-original-url': '/dear', x_rewrite_url: '/dear', 'x-forwarded-for': '192.0.2.1' };
    const answer = await ask('/dear', { headers: { 'x-mine': '1', ...steering } });
    expect(receiptOf(answer).spentMsat).toBe('5000');
    expect(answer.headers.getSetCookie()).toEqual(['a=1', 'b=2']);
    const { headers } = (await answer.json()) as Echo;
    expect(headers).toMatchObject({ 'x-mine': '1', 'x-forwarded-for': '127.0.0.1' });
    expect(Object.keys(headers).filter((name) => /authorization|url/.test(name))).toEqual([]);
    expect((await echo(ask('/free'))).headers.authorization).toBeUndefined();
    const own = await echo(ask('/free', { headers: { authorization: 'Bearer mine' } }));
    expect(own.headers.authorization).toBe('Bearer mine');
    expect((await ask('/?moved=1&status=302')).headers.get('location')).toBe('/elsewhere');
  });

  it('sells no dear route for less, however the request is written', async () => {
    for (const path of ['/DEAR', '/de%61r', '/dear/', '/dear;x', '/dear.json', `${to}/dear`, 'http://x/dear?a']) {
      expect(await priceOf(path), path).toBe('5000');
    }
    for (const path of ['//dear', '/free/../dear', '/free/%2e%2e/dear', '/free/..;/dear', '/%2fdear', '/dear#', '*']) {
      expect(await priceOf(path), path).toBe(400);
    }
    expect(await priceOf('/dear', 'POST', { 'x-http-method-override': 'GET' })).toBe('5000');
    expect(await priceOf('/free', 'GET', { host: 'x/dear?' })).toBe(400);
    expect(receiptOf(await ask('/dear', { method: 'HEAD' })).spentMsat).toBe('5000');
  });

  it('answers preflights of paid routes, and refuses WebSockets', async () => {
    const { status, headers } = await fetch(`${url}/chat?preflight`, { method: 'OPTIONS' });
    expect([status, headers.get('access-control-allow-origin')]).toEqual([204, '*']);
    expect(await priceOf('/free?socket', 'GET', { connection: 'upgrade', upgrade: 'websocket' })).toBe(501);
    expect((await echo(ask('/free'))).seen.join()).not.toMatch(/preflight|socket/);
  });

  it('charges nothing if the server fails', async () => {
    const statuses: number[] = [];
    const cost = await costOf(async () => {
      for (const query of ['status=404', 'status=500', 'hangup=1', 'cut=1'])
        statuses.push((await ask(`/dear?${query}`)).status);
      statuses.push((await ask('/chat?charge=much', { method: 'POST' })).status);
    });
    expect([statuses, cost]).toEqual([[404, 500, 502, 502, 502], 0]);
  });

  it('charges what the server says, up to the maximum', async () => {
    const chat = async (query: string): Promise<string | undefined> => {
      const answer = await ask(`/chat?${query}`, { method: 'POST' });
      expect(answer.headers.has('runnel-charge-msat')).toBe(false);
      await answer.text();
      return receiptOf(answer).spentMsat;
    };
    expect([await chat('charge=70'), await chat('charge=9000'), await chat('')]).toEqual(['70', '2000', '2000']);
  });

  it('charges streams by the byte and by the second', async () => {
    expect(await costOf(async () => (await ask('/files/a?lines=6')).text())).toBe(600);
    const listen = async (): Promise<void> => expect(await (await ask('/radio?lines=6')).text()).toHaveLength(600);
    expect(await costOf(listen)).toBeGreaterThan(0);
  });

  it('passes an upload on', async () => {
    const body = Buffer.alloc(5_000_000, 'upload');
    const { sha256 } = await echo(ask('/upload', { method: 'POST', body }));
    expect(sha256).toBe(createHash('sha256').update(body).digest('hex'));
  });

  it('charges once for work whose client has left, and keeps the answer for it', async () => {
    const [path, headers] = ['/job?wait=0.5', { 'idempotency-key': 'job' }];
    const runs = async (): Promise<number> => (await echo(ask('/free'))).seen.filter((seen) => seen === path).length;
    const cost = await costOf(async () => {
      const leaving = new AbortController();
      const first = ask(path, { method: 'POST', headers, signal: leaving.signal }).catch(() => {});
      await expect.poll(runs).toBe(1);
      leaving.abort();
      await first;
      expect((await ask(path, { method: 'POST', headers })).status).toBe(200);
    });
    expect([cost, await runs()]).toEqual([250, 1]);
  });

  it('lets answers end at Ctrl-C, and keeps the credit for its next start behind TLS', async () => {
    const before = await leftMsat();
    const answer = await ask('/files/a?lines=10');
    proxy.child.kill('SIGINT');
    expect(await answer.text()).toHaveLength(1_000);
    expect(await proxy.ended).toBe(0);
    await start('--behind-proxy');
    expect(await leftMsat()).toBe(before - 1_250);
    expect((await ask('/', { headers: { 'x-forwarded-proto': 'http' } })).status).toBe(403);
    const { headers } = await echo(ask('/', { headers: { 'x-forwarded-for': '192.0.2.9, 192.0.2.1' } }));
    expect(headers).toMatchObject({ 'x-forwarded-for': '192.0.2.1', 'x-forwarded-proto': 'https' });
  });

  it('charges nothing while the server is down, and says so', async () => {
    python.kill();
    await once(python, 'exit');
    const answer = await ask('/dear');
    expect([answer.status, answer.headers.has('payment-receipt')]).toEqual([502, false]);
    await proxy.says(/no answer from \S+: connect ECONNREFUSED/);
  });
});
