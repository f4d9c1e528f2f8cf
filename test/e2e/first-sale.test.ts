/**
 * Sells with the code of the README, the checkout's page and the page on webhooks as it is written, on the cluster that
 * they name. Only the app's port differs from a reader's run.
 */
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ungrouped } from '../../src/common/amounts.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { repo } from '../harness/cluster/programs.ts';
import { ClusterRun } from '../harness/cluster/run.ts';

const textOf = (page: string): string => readFileSync(join(repo, page), 'utf8');
const blockOf = (page: string, part: string): string =>
  [...textOf(page).matchAll(/^```\w*\n([^]*?)^```/gm)].map(([, code]) => code!).find((code) => code.includes(part)) ??
  expect.fail(`${page} has no code with ${part}`);
const patiently = <Result>(check: () => Result | Promise<Result>) =>
  vi.waitFor(check, { timeout: 60_000, interval: 200 });

/** The pages leave it to the reader to keep the secret, to ship, and to put the README's lines into a route. */
const shopCode = (): string => `${blockOf('docs/building/checkout.md', 'checkout({')}
  const secret = process.env.SECRET;
  const shipOnce = (...args) => console.log('ship', ...args.map(String));
  ${blockOf('docs/building/webhooks.md', 'new Webhook(')}
  app.post('/readme', async (request, response) => {
    ${blockOf('README.md', 'pay.order(')}
  });`;

it("a new shop's first sale is paid in full, costs what the docs say, and leaves no red alarm", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-first-sale-'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(repo, join(folder, 'node_modules/runnel'));
  for (const name of ['express', 'standardwebhooks'])
    symlinkSync(join(repo, 'node_modules', name), join(folder, 'node_modules', name));
  writeFileSync(join(folder, 'shop.mjs'), shopCode());

  const [first = '', ...steps] = blockOf('docs/building/checkout.md', 'scripts/cluster').trim().split('\n');
  const command = first.replace(/ *#.*/, '');
  expect(textOf('README.md')).toContain(`\`${command}\``);
  const cluster = new ClusterRun(folder, command.split(' ').slice(1));
  onTestFinished(async () => {
    cluster.child.kill('SIGINT');
    await cluster.ended;
    rmSync(folder, { recursive: true, force: true });
  });
  const [, bin] = await vi.waitFor(
    () => /PATH=(\S+):\$PATH/.exec(cluster.stdout + cluster.stderr) ?? expect.fail(cluster.stderr),
    { timeout: 240_000, interval: 200 },
  );
  const [port] = await freePorts(1);
  const origin = `http://127.0.0.1:${port}`;
  const env = { ...process.env, PATH: `${bin}:${process.env.PATH}`, PORT: String(port), TMPDIR: folder };
  const ask = async (line: string) =>
    JSON.parse((await promisify(execFile)('bash', ['-c', `${line} --json`], { env })).stdout);

  const { secret } = await ask(`shop webhook create ${origin}/webhook --types invoice.paid`);
  const app = spawn('bash', ['-ec', steps.join('\n')], {
    cwd: folder,
    env: { ...env, SECRET: secret },
    detached: true,
  });
  onTestFinished(() => void process.kill(-app.pid!));
  let said = '';
  for (const stream of [app.stdout, app.stderr]) stream.on('data', (text) => (said += text));
  await patiently(async () => expect((await fetch(origin).catch(() => expect.fail(said))).status).toBe(200));

  const page = textOf('docs/building/checkout.md').replaceAll(/\s+/g, ' ');
  const grouped = (msat: string): string => (BigInt(msat) / 1_000n).toLocaleString('en-US');
  const { checks } = await ask('shop doctor');
  const [, leastSat] =
    /a payment of (\d+) sat to/.exec(ungrouped(JSON.stringify(checks))) ?? expect.fail(JSON.stringify(checks));
  expect(page).toContain(`at least ${grouped(`${leastSat}000`)} sat`);

  async function sell(path: string) {
    const answer = await fetch(`${origin}${path}`, { method: 'POST' });
    expect(answer.status).toBe(200);
    const { invoice } = (await (await fetch(`${answer.url}/status`)).json()) as { invoice: string };
    const { status, paymentHash } = await ask(`alice pay ${invoice}`);
    expect(status).toBe('succeeded');
    await patiently(() => expect(said).toMatch(new RegExp(`^ship ${paymentHash}.* 5000000\\b`, 'm')));
    return (await ask('shop invoices')).invoices.find(
      (each: { paymentHash: string }) => each.paymentHash === paymentHash,
    );
  }
  const { liquidityFeeMsat } = await sell('/readme');
  expect(page).toContain(`costs ${grouped(liquidityFeeMsat)} sat`);
  expect(await sell('/buy/1')).toMatchObject({ label: 'cart-1', receivedMsat: '5000000' });

  await ask('shop cluster mine 6');
  await patiently(async () =>
    expect((await ask('shop overview')).alarms).toMatchObject([{ code: 'fee_reserve_low', mild: true }]),
  );
  expect(await ask('shop doctor')).toMatchObject({ status: 'warning' });
  await ask('shop cluster faucet shop 10000');
  await patiently(async () => expect((await ask('shop overview')).alarms).toEqual([]));
});
