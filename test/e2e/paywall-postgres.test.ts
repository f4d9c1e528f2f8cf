/** Instances of an app as processes of their own, which die, freeze and lose their PostgreSQL. */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { TOKEN } from '../harness/api/fake-node.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { Instances, sellAt } from '../harness/paywall/instances.ts';
import { payFor, receiptOf } from '../harness/paywall/shop.ts';
import { openStream } from '../harness/paywall/stream-payer.ts';
import { hasPostgres, PostgresServer } from '../harness/postgres/postgres.ts';

interface App {
  readonly child: ChildProcessWithoutNullStreams;
  readonly url: string;
}

describe.skipIf(!hasPostgres)('a paywall on PostgreSQL', () => {
  const instances = new Instances();
  const { shop } = instances;
  const children: ChildProcessWithoutNullStreams[] = [];
  let server: PostgresServer;

  beforeAll(async () => {
    compilePrograms();
    [server] = await Promise.all([PostgresServer.create(), shop.startNode()]);
  });
  afterAll(() => Promise.all([server.remove(), shop.end()]));
  beforeEach(() => server.query('DROP SCHEMA IF EXISTS runnel_paywall CASCADE'));
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    await instances.reset();
  });

  async function startApp(): Promise<App> {
    const env = { ...process.env, NODE: shop.nodeUrl, TOKEN, STORE: server.url() };
    const child = spawn(process.execPath, [join(repo, 'test/harness/paywall/store-app.mjs')], { env });
    children.push(child);
    child.stderr.pipe(process.stderr, { end: false });
    return { child, url: String(await once(child.stdout, 'data')).trim() };
  }
  const buy = async ({ url }: App, requests: number): Promise<string> =>
    payFor(shop, await fetch(url, { headers: { prefer: `credit-msat=${250 * requests}` } }));
  const spentMsat = async (): Promise<unknown> =>
    (await server.query<{ spent: string }>('SELECT sum(spent_msat) AS spent FROM runnel_paywall.accounts'))[0]?.spent;
  /** Spares a test the wait for a lease. */
  const expireLeases = (): Promise<unknown> =>
    server.query(`UPDATE runnel_paywall.holds SET expires_at = now();
      UPDATE runnel_paywall.answers SET claimed_until = now() WHERE claimed_until IS NOT NULL`);

  it('grants exactly what was paid, though instances are killed and the server crashes', async () => {
    const PAID = 600;
    const apps = await Promise.all([startApp(), startApp(), startApp(), startApp()]);
    const authorization = await buy(apps[0], PAID);
    let turn = 0;
    let failures = 0;
    /** Repeats a request with its key at one instance after another, as a buyer behind a load balancer does. */
    async function ask(key: string): Promise<Response> {
      for (; ; failures++, await sleep(50)) {
        const { url } = apps[turn++ % apps.length]!;
        const answer = await fetch(url, { headers: { authorization, 'idempotency-key': key } }).catch(() => undefined);
        // The holds of a dead instance make the end of the credit look spent for a while.
        if (answer?.status === 200) return answer;
        await answer?.body?.cancel();
      }
    }
    const faults = new Map<number, () => unknown>([
      [100, () => apps[0].child.kill('SIGKILL')],
      [200, () => server.stop('immediate').then(() => server.start())],
      [350, () => apps[1].child.kill('SIGKILL')],
    ]);
    const bodies = new Map<string, string>();
    const happening: unknown[] = [];
    let sent = 0;
    async function askMany(): Promise<void> {
      while (sent < PAID) {
        const key = String(++sent);
        const asking = ask(key);
        happening.push(faults.get(sent)?.());
        bodies.set(key, await (await asking).text());
      }
    }
    await Promise.all(Array.from({ length: 40 }, askMany));
    await Promise.all(happening);
    expect(failures).toBeGreaterThan(0);
    expect(new Set(bodies.values()).size).toBeGreaterThan(1);
    expect(await spentMsat()).toBe(String(250 * PAID));
    for (const { url } of apps.slice(2)) expect((await fetch(url, { headers: { authorization } })).status).toBe(402);
    // Each answer that left is the one that was kept, whichever instance made it.
    apps.splice(0, 2);
    await Promise.all([...bodies].map(async ([key, body]) => expect(await (await ask(key)).text()).toBe(body)));
    const pay = instances.start({ store: server.url() });
    await expect.poll(() => pay.runChores().then(() => instances.sold.requests)).toBe(PAID);
  });

  it.each([
    ['its credit', 1, {}],
    ['its key', 8, { 'idempotency-key': 'k' }],
  ])('withholds the answer of a frozen instance if another has taken %s', async (_what, requests, more) => {
    const [frozen, other] = await Promise.all([startApp(), startApp()]);
    const authorization = await buy(frozen, 8);
    for (let left = 8; left > requests; left--) await fetch(other.url, { headers: { authorization } });
    const before = 250 * (8 - requests);
    const headers = { authorization, ...more };
    const late = fetch(`${frozen.url}/hang`, { headers });
    await once(frozen.child.stdout, 'data');
    frozen.child.kill('SIGSTOP');
    other.child.stdout.once('data', () => other.child.kill('SIGUSR2'));
    let status: number | undefined;
    const askOther = async (): Promise<void> => {
      while (status !== 200) ({ status } = await fetch(`${other.url}/hang`, { headers }));
    };
    const asking = askOther();
    // A renewal may have been on its way when the instance froze, so the leases are ended more than once.
    await expect.poll(() => expireLeases().then(() => status)).toBe(200);
    await asking;
    frozen.child.kill('SIGCONT');
    frozen.child.kill('SIGUSR2');
    expect((await late).status).toBe(503);
    expect(await spentMsat()).toBe(String(before + 250));
  });

  it('has another instance report the vouchers of one that was killed', async () => {
    const pay = instances.start({ store: server.url() });
    const { child, url } = await startApp();
    const ask = (authorization?: string): Promise<Response> =>
      fetch(url, { headers: authorization === undefined ? {} : { authorization } });
    const payer = await openStream(ask, 250n);
    await shop.stopNode();
    for (const totalMsat of [500n, 750n]) expect((await ask(payer.pay(totalMsat))).status).toBe(200);
    child.kill('SIGKILL');
    await once(child, 'exit');
    await shop.startNode();
    expect(shop.streams.channels.get(payer.channel)?.paidMsat).toBe(250n);
    await pay.runChores();
    expect(shop.streams.channels.get(payer.channel)).toMatchObject({ paidMsat: 750n, spentMsat: 750n });
  });

  it('is what `runnel paywall import` fills and `runnel proxy --store` sells from', async () => {
    const cwd = mkdtempSync(join(tmpdir(), 'runnel-import-'));
    const upstream = createServer((_request, response) => void response.end('42')).listen(0, '127.0.0.1');
    onTestFinished(() => {
      upstream.close();
      rmSync(cwd, { recursive: true, force: true });
    });
    const ask = sellAt(instances.start({ folder: join(cwd, 'old') }), { msat: 250n, creditMsat: 5_000n });
    const authorization = payFor(shop, await ask());
    await ask(authorization);
    await instances.close();
    const run = (store: string, ...args: string[]): RunningProgram =>
      new RunningProgram('programs/runnel.js', args, cwd, {
        RUNNEL_HOST: shop.nodeUrl,
        RUNNEL_TOKEN: TOKEN,
        RUNNEL_DIR: cwd,
        RUNNEL_PAYWALL_STORE: store,
      });
    const importing = run(server.url(), 'paywall', 'import', 'old');
    expect([await importing.ended, importing.said]).toEqual([0, expect.stringContaining('4.75')]);

    const flags = [
      'proxy',
      '--to',
      String((upstream.address() as AddressInfo).port),
      '--price',
      '250msat',
      '--listen',
      '0',
    ];
    const refused = run(server.url('missing'), ...flags);
    expect([await refused.ended, refused.said]).toEqual([1, expect.stringContaining('"missing" does not exist')]);
    const proxy = run(server.url(), ...flags);
    onTestFinished(() => void proxy.child.kill('SIGKILL'));
    const url = await proxy.says(/Selling \S+ at (\S+)\n[^]*kept in PostgreSQL at/);
    expect(receiptOf(await fetch(url, { headers: { authorization } })).leftMsat).toBe('4500');
    expect(importing.said + refused.said + proxy.said).not.toContain(server.password);
  });

  it('loads no driver for an app that names no store', () => {
    const script = `import { createRequire } from 'node:module';
      await import('runnel/paywall');
      const loaded = () => Object.keys(createRequire(import.meta.url).cache).some((file) => file.includes('/pg/'));
      const before = loaded();
      await import('pg');
      console.log(before, loaded());`;
    const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
      cwd: repo,
      encoding: 'utf8',
    });
    expect(stdout).toBe('false true\n');
  });
});
