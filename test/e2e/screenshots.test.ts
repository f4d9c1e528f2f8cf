/** Takes the pictures in docs/screenshots. Skipped unless `./scripts/screenshots` asks for them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { dashboardForPictures } from '../../scripts/animate/dashboard.ts';
import { readAudit } from '../../src/adapters/files/audit-file.ts';
import { packageFile } from '../../src/adapters/process/version.ts';
import { cheat } from '../../src/devnet/cluster/lessons/stories/cheat.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { Traffic } from '../../src/devnet/cluster/traffic.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { startMesh } from '../../src/devnet/testing/testing.ts';
import { viewerPage } from '../../src/web/viewer/page.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';
import { submits } from '../harness/owner.ts';

const folder = process.env.RUNNEL_SCREENSHOTS;

const edge = (opener: number, accepter: number, capacitySat: bigint) => ({ opener, accepter, capacitySat });
const edges = [
  edge(0, 1, 10_000_000n),
  edge(1, 2, 10_000_000n),
  edge(2, 3, 10_000_000n),
  edge(3, 4, 10_000_000n),
  edge(0, 4, 1_000_000n),
  edge(1, 3, 1_000_000n),
];

/** What is drawn comes to rest. */
const rest = (seconds: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, seconds * 1_000));

/** Reports sales of `trader` over a week, and buys from `seller` at three hosts. */
async function trade(trader: NodeProcess, seller: NodeProcess): Promise<void> {
  const now = Math.floor(Date.now() / 60_000);
  const routes = ['GET /quote', 'GET /forecast', 'GET /radio', 'POST /translate'];
  const rows = Array.from({ length: 7 }, (_, day) =>
    routes.map((route, index) => {
      const requests = 900 - 200 * index - 40 * ((day * 3) % 5);
      return { route, minute: now - day * 1_440, requests, msat: BigInt(requests) * 250n };
    }),
  );
  await trader.client.reportsales({ shop: 'quotes', sequence: 1, rows: rows.flat() });
  for (const [index, host] of ['api.example', 'maps.example', 'weather.example'].entries()) {
    const amountMsat = 100_000n * BigInt(index + 1);
    const { invoice } = await seller.client.invoice({ amountMsat });
    const purchase = { url: `https://${host}/today`, challenge: 'L402' };
    const { paymentHash } = await trader.client.pay({ invoice: invoice!, purchase });
    await trader.client.updatepurchase({
      paymentHash,
      requests: 120,
      spentMsat: 30_000n,
      leftMsat: amountMsat - 30_000n,
    });
  }
}

describeInBrowser('the pictures in docs/screenshots', () => {
  it.skipIf(folder === undefined)('are taken of the main views', async () => {
    mkdirSync(folder!, { recursive: true });
    const take = (visitor: Visitor, name: string): Promise<unknown> =>
      visitor.page.screenshot({ path: join(folder!, `${name}.png`) });
    const logs = mkdtempSync(join(tmpdir(), 'runnel-screenshots-'));
    const cluster = await startTestCluster(5, edges);
    const traffic = new Traffic(cluster.nodes, new HashSeeded('screenshots'));
    const dashboard = await dashboardForPictures({ cluster, edges, traffic, logPath: join(logs, 'log') });
    const browser = await startBrowser();
    try {
      traffic.set(3);
      const [alice, , , dave] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess, NodeProcess];
      const dark = await Visitor.open(browser, dashboard.link, { width: 1_280, height: 800, theme: 'dark' });
      await dark.goTo('#/mesh');
      await dark.sees('5 nodes, 6 channels');
      await rest(8);
      await take(dark, 'mesh');

      const light = await Visitor.open(browser, dashboard.link, { width: 1_280, height: 800, theme: 'light' });
      await light.goTo('#/@bob/overview');
      await light.seesHeading('bob');
      await rest(2);
      await take(light, 'overview');

      traffic.set(0);
      const phone = await Visitor.open(browser, dashboard.link, { width: 390, height: 844 });
      await phone.goTo('#/mesh');
      await rest(3);
      await take(phone, 'phone');

      const { invoice } = await dave.client.invoice({ amountMsat: 2_500_000_000n, description: 'coffee' });
      const paid = await alice.client.pay({ invoice: invoice! });
      await light.goTo(`#/@alice/payment/${paid.paymentHash}`);
      await light.seesHeading(/^Payment/);
      await rest(4);
      await take(light, 'payment');

      const small = await dave.client.invoice({ amountMsat: 25_000_000n, description: 'tea' });
      await alice.client.pay({ invoice: small.invoice! });
      await light.goTo(`#/sequence/${small.paymentHash}`);
      await light.seesHeading('Its messages');
      await rest(2);
      await take(light, 'sequence');

      await trade(alice, dave);
      await light.goTo('#/@alice/trade?days=7');
      await light.seesHeading('Latest purchases');
      await rest(2);
      await take(light, 'trade');

      const { channels } = await alice.client.channels();
      const channel = channels.find(({ capacitySat }) => capacitySat === 10_000_000n)!;
      const { entries } = await alice.client.journal({ channel: channel.channelId, from: 0, limit: 200 });
      const { sequence } = entries.find(({ sent }) => sent?.includes('commitment_signed'))!;
      await light.page.setViewportSize({ width: 1_440, height: 900 });
      await light.goTo(`#/@alice/channel/${channel.channelId}/at/${sequence}`);
      await light.seesHeading(`Entry ${sequence}`);
      await rest(2);
      await take(light, 'channel');

      await alice.client.close({ channel: channel.channelId, force: true });
      await cluster.chain.mine(2);
      await dark.page.setViewportSize({ width: 1_440, height: 1_500 });
      await dark.goTo(`#/@alice/channel/${channel.channelId}`);
      await dark.seesHeading('On chain');
      await rest(4);
      await take(dark, 'closing');

      expect([...dark.offences, ...light.offences, ...phone.offences]).toEqual([]);
    } finally {
      await browser.close();
      await dashboard.close();
      await cluster.stop();
      rmSync(logs, { recursive: true });
    }
  });

  it.skipIf(folder === undefined)("are taken of a shop's month", async () => {
    const mesh = await startMesh({
      seed: 'month',
      date: new Date(Date.now() - 29 * 86_400_000),
      channels: [
        ['alice', 'shop', 10_000_000n],
        ['shop', 'bob', 10_000_000n],
        ['bob', 'carol', 10_000_000n],
      ],
      rates: { sources: ['fixed:100000usd'] },
    });
    const { alice, shop, carol } = mesh;
    const browser = await startBrowser();
    try {
      for (let day = 1; day < 30; day++) {
        await mesh.warp('1d');
        await mesh.settle();
        const amountMsat = BigInt(20 + 2 * day + ((day * day * 17) % 41)) * 850_000n;
        await alice.pay({ invoice: (await shop.invoice({ amountMsat, description: 'Coffee beans' })).invoice });
        const { invoice } = await carol.invoice({ amountMsat: BigInt(10 + ((day * 53) % 67)) * 1_000_000n });
        await (day % 3 === 0 ? shop : alice).pay({ invoice });
        if (day % 7 === 0) await shop.withdraw({ address: (await carol.newaddress()).address, amountSat: 200_000n });
      }
      const owner = await Visitor.open(browser, `${shop.url}/#token=${shop.token}&to=/income`, { height: 800 });
      await owner.seesHeading('Payments received');
      await owner.page.screenshot({ path: join(folder!, 'income.png') });
      await owner.page.emulateMedia({ colorScheme: 'dark' });
      await owner.goTo('#/overview');
      await submits(owner, 'Receive', { Amount: '2.50usd', Description: 'Espresso' });
      await owner.sees('Waiting for the payment');
      await owner.page.screenshot({ path: join(folder!, 'receive.png') });
      expect(owner.offences).toEqual([]);
    } finally {
      await browser.close();
      await mesh.stop();
    }
  });

  it.skipIf(folder === undefined)('are taken of a payment across mainnet', async () => {
    const hub = '03864ef025fde8fb587d989186ce6a4a186895ee44a926bfc370e2c366597a3f8f';
    const channels = [['alice', hub, 5_000_000n]] as const;
    const mesh = await startMesh({ graph: 'mainnet', seed: 1, model: { heldShare: 0 }, channels, processes: true });
    const browser = await startBrowser();
    try {
      const { invoice, paymentHash } = await mesh.network.nodes()[1_360]!.invoice({ amountMsat: 200_000_000n });
      await mesh.alice.pay({ invoice });
      const visitor = await Visitor.open(browser, mesh.dashboard!, { width: 1_440, height: 900 });
      await visitor.goTo(`#/mesh?payment=${paymentHash}&payer=alice`);
      await visitor.sees('(temporary_channel_failure)');
      await rest(5);
      await visitor.page.screenshot({ path: join(folder!, 'network.png') });
      expect(visitor.offences).toEqual([]);
    } finally {
      await browser.close();
      await mesh.stop();
    }
  });

  it.skipIf(folder === undefined)('are taken of an audit and a lesson', async () => {
    const files = [{ name: 'alice.audit', bytes: readAudit(packageFile('docs/operating/breach.audit.gz')) }];
    const pages = mkdtempSync(join(tmpdir(), 'runnel-screenshots-'));
    const report = join(pages, 'report.html');
    writeFileSync(report, viewerPage({ files, summary: '' }));
    const browser = await startBrowser();
    try {
      const auditor = await Visitor.open(browser, pathToFileURL(report).href, { width: 1_440, height: 900 });
      await auditor.seesHeading(/^Proven by signatures/);
      await auditor.page.locator('.channel-chart .chart-scroll').first().waitFor();
      await auditor.page.screenshot({ path: join(folder!, 'audit-viewer.png') });

      const playground = new URL('../../dist/playground/runnel.html', import.meta.url).href;
      const student = await Visitor.open(browser, playground, { width: 1_200, height: 850, calm: true });
      await student.clicks('link', 'Lessons');
      await student.find('region', cheat.title).getByRole('button').click();
      await student.clicks('button', 'Pause');
      for (const step of [2, 3, 4]) {
        await student.clicks('button', 'Next step');
        await student.find('figure', `Figure of step ${step}`).waitFor();
      }
      await student.page.screenshot({ path: join(folder!, 'lesson.png') });
      expect([...auditor.offences, ...student.offences]).toEqual([]);
    } finally {
      await browser.close();
      rmSync(pages, { recursive: true });
    }
  });
});
