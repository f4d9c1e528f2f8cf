/** `runnel demo checkout`, and `examples/shop` with real processes. Its customer is lnd where the machine has one. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { startMesh } from '../../src/devnet/testing/testing.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { lnd } from '../harness/foreign/programs.ts';
import { scanPng } from '../harness/qr.ts';

const SOURCE = join(repo, 'examples/shop/src');

it('the example shop has under 30 lines', () => {
  const code = ['shop.ts', 'main.ts'].map((file) => readFileSync(join(SOURCE, file), 'utf8')).join('');
  expect(code.trim().split('\n').length).toBeLessThan(30);
});

describeInBrowser('shops for people', () => {
  let folder: string;
  let browser: Browser;
  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-checkout-'));
    browser = await startBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  function run(program: string, args: string[], environment = {}) {
    const running = new RunningProgram(program, args, folder, environment);
    onTestFinished(async () => void (await Promise.all([running.child.kill('SIGINT'), running.ended])));
    return running;
  }

  it('the demo pays in each of its three ways at the press of a button', async () => {
    const demo = run('programs/runnel.js', ['demo', 'checkout', '--no-open']);
    const visitor = await Visitor.open(browser, await demo.says(/browser: +(\S+)/), { width: 1_040, height: 802 });
    const phone = visitor.page.frameLocator('iframe');
    const pay = async (result: string) => {
      await phone.getByRole('img', { name: 'QR code' }).waitFor();
      await visitor.clicks('button', 'Pay with alice');
      await phone.getByText(result).waitFor();
    };
    await phone.getByText('$2.50').waitFor();
    // `./scripts/screenshots` asks for a picture.
    const pictures = process.env.RUNNEL_SCREENSHOTS;
    if (pictures !== undefined) await visitor.page.screenshot({ path: resolve(repo, pictures, 'checkout.png') });
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await pay('Your coffee is on its way.');
    await visitor.clicks('button', 'In your own page');
    await pay('Paid.');
    await visitor.clicks('button', 'A paid article');
    await pay('Grind 15 g');
    await visitor.sees('alice has paid 50 sat');
  });

  const payer = lnd.path === undefined ? 'Runnel' : 'lnd';
  it(`the example delivers what ${payer} paid, although shop and node were killed`, async () => {
    const mesh = await startMesh({
      processes: true,
      nodes: ['shop', payer === 'lnd' ? { name: 'customer', implementation: 'lnd' } : 'customer'],
      channels: [['customer', 'shop']],
      rates: { sources: ['fixed:80000usd'] },
    });
    onTestFinished(() => mesh.stop());
    const node = mesh.node('shop');
    const [port] = await freePorts(1);
    const { secret } = await node.createwebhook({ url: `http://127.0.0.1:${port}/webhook` });
    const { token } = await node.createtoken({ can: ['invoice'] });
    const program = '../node_modules/.cache/example-shop.mjs';
    await build({
      entryPoints: [join(SOURCE, 'main.ts')],
      outfile: join(repo, 'dist', program),
      define: { 'import.meta.dirname': JSON.stringify(SOURCE) },
      bundle: true,
      packages: 'external',
      format: 'esm',
    });
    const start = () =>
      run(program, [], { RUNNEL_NODE: node.url, RUNNEL_TOKEN: token, WEBHOOK_SECRET: secret, PORT: port });
    const first = start();
    const visitor = await Visitor.open(browser, await first.says(/Open at (\S+)/));
    await visitor.clicks('button', 'Buy a coffee');
    await visitor.sees('Waiting for your payment');
    await visitor.sees('$2.50');
    const code = scanPng(await visitor.page.screenshot()) ?? '';

    first.child.kill('SIGKILL');
    await first.ended;
    const payment = await mesh.node('customer').pay({ invoice: code.replace('LIGHTNING:', '') });
    expect(payment).toMatchObject({ status: 'succeeded', amountMsat: 3_125_000n });
    const webhook = async () => (await node.webhooks()).webhooks[0];
    await expect.poll(webhook).toMatchObject({ waiting: 1, delivered: 0, lastError: expect.any(String) });
    await mesh.kill('shop');
    const second = start();
    await second.says(/Open at/);
    await visitor.sees('keeps trying');
    // The page shows "Paid" only for a moment.
    await Promise.all([visitor.page.getByText('Paid.').waitFor({ timeout: 120_000 }), mesh.restart('shop')]);
    await visitor.sees('Your coffee is on its way.');

    // The shop prints this only after the standard's own library has verified the signature.
    const label = await second.says(/One coffee for (\S+)/);
    await expect.poll(webhook).toMatchObject({ waiting: 0, delivered: 1 });
    expect((await node.invoices({ label })).invoices).toMatchObject([{ status: 'paid', price: { amount: '2.50' } }]);
    expect((first.said + second.said).match(/One coffee/g)).toHaveLength(1);
  });
});
