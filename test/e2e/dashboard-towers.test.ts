/** A cluster with a tower in the browser: the cover of a node, a cheat from its first step to the victim's page. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { startDashboard, type Dashboard } from '../../src/devnet/cluster/dashboard.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { Traffic } from '../../src/devnet/cluster/traffic.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { expectOnFirstScreen, PAYMENT_HEADINGS } from '../harness/channel/first-screen.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';
import { unfold } from '../harness/mesh-page.ts';

/** `./scripts/screenshots` names a folder. Its picture has more nodes than the test needs. */
const pictures = process.env.RUNNEL_SCREENSHOTS;
const numNodes = pictures === undefined ? 2 : 4;
const edges = Array.from({ length: numNodes - 1 }, (_, opener) => ({
  opener,
  accepter: opener + 1,
  capacitySat: 10_000_000n,
}));

describeInBrowser('the dashboard of a cluster with a tower', () => {
  let cluster: TestCluster;
  let dashboard: Dashboard;
  let browser: Browser;
  let visitor: Visitor;
  let logs: string;

  beforeAll(async () => {
    logs = mkdtempSync(join(tmpdir(), 'runnel-towers-'));
    cluster = await startTestCluster(numNodes, edges, [], [], { hasTower: true });
    const traffic = new Traffic(cluster.nodes, new HashSeeded('towers'));
    const logPath = join(logs, 'log');
    const options = { cluster, edges, traffic, logPath, blockIntervalSeconds: 0, port: 0, cheatPauseMs: 0 };
    dashboard = await startDashboard(options);
    dashboard.control.setReady();
    browser = await startBrowser();
    visitor = await Visitor.open(browser, dashboard.link, { calm: true });
    visitor.page.setDefaultTimeout(60_000);
  });
  afterEach(() => expect(visitor.offences).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    await dashboard?.close();
    await cluster?.stop();
    rmSync(logs, { recursive: true, force: true });
  });

  it('says that a node and its channel are covered, and checks the tower', async () => {
    const [alice, bob] = cluster.nodes;
    await alice!.client.keysend({ nodeId: bob!.id, amountMsat: 1_000_000n });
    await visitor.goTo('#/@bob/overview');
    await visitor.sees(/^Watched by attic, /);
    await visitor.clicks('button', 'Check now');
    await visitor.sees('attic passed the check');
    await visitor.goTo(`#/@bob/channel/${(await alice!.client.channel({ channel: 'bob' })).channelId}`);
    await visitor.sees('Watched by attic (own)');
    await expectOnFirstScreen(visitor, PAYMENT_HEADINGS);
    expect(await visitor.page.locator('.page-head .badge').textContent()).toBe('open for payments');
  });

  it('says by itself that the cover is gone with the tower, and back with it', async () => {
    await visitor.goTo('#/overview');
    await visitor.page.getByRole('region', { name: 'Tower' }).getByRole('button', { name: 'Kill' }).click();
    await visitor.goTo('#/@bob/overview');
    await visitor.sees(/no tower is known to watch \d channels? with/i);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await visitor.clicks('button', 'Check now');
    await visitor.sees(/^the check failed: /);
    await dashboard.control.command('attic', 'restart');
    await visitor.sees(/^Watched by attic, /);
  });

  it("shows each step of a cheat, the tower's breach, and the penalty at the victim", async () => {
    await visitor.goTo('#/mesh');
    await visitor.find('img', `The mesh: ${numNodes} nodes, ${edges.length} channels, and a tower`).waitFor();
    await unfold(visitor.page, 'Find');
    await visitor.clicks('option', /alice – bob|bob – alice/);
    await visitor.clicks('button', 'Cheat …');
    await visitor.page.getByLabel('Cheater').selectOption('alice');
    await visitor.clicks('button', /^Cheat$/);
    await visitor.seesHeading('alice cheats bob');
    await visitor.clicks('option', 'attic (tower)');
    await visitor.sees('bob is killed, and alice stops its node');
    await visitor.sees(/^bob is back, finds [\d\s]+ sat from the penalty/);
    await visitor.sees(/punished A peer of bob cheated in block \d+/);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    if (pictures !== undefined) {
      mkdirSync(pictures, { recursive: true });
      await visitor.page.getByText('alice begins to cheat').waitFor({ state: 'hidden' });
      await visitor.page.screenshot({ path: join(pictures, 'cheat.png') });
    }
    await visitor.clicks('link', 'See the channel at bob');
    await visitor.sees("a watchtower's penalty transaction, to the wallet");
    await visitor.seesHeading('alice cheated, and was punished by a watchtower');
    await expectOnFirstScreen(visitor, ['Lifecycle']);
    expect(cluster.failed).toEqual([]);
  });

  it('does not warn of a force close once the unverified channel is closing on chain', async () => {
    // Whether the killed victim's state is still unverified depends on a race between the tower and the chain.
    await visitor.page.route(/\/channels\/\w+$/, async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, json: { ...(await response.json()), doubt: 'unconfirmed' } });
    });
    await visitor.page.reload();
    await visitor.sees('state unverified');
    await expectOnFirstScreen(visitor, ['Lifecycle']);
    expect(await visitor.page.getByText('a force close lets the peer').count()).toBe(0);
    await visitor.page.unrouteAll({ behavior: 'wait' });
  });

  it('shows the tower’s guests in the tower’s own `runnel dashboard`', async () => {
    const args = [programPath('runnel'), '--datadir', cluster.tower!.options.dataDir, 'dashboard'];
    const owner = await Visitor.open(browser, execFileSync(process.execPath, args, { encoding: 'utf8' }).trim());
    await owner.seesHeading('Watchtower clients');
    await owner.find('row', /^bob own connected/).waitFor();
    await owner.sees('live');
    expect(await owner.page.getByRole('navigation').getByRole('link').allTextContents()).toEqual([
      'Overview',
      'Statecharts',
    ]);
    expect(await owner.accessibilityProblems()).toEqual([]);
    await owner.goTo('#/channels');
    await owner.seesHeading('This daemon is only a tower');
    await owner.clicks('link', 'Statecharts');
    await owner.sees('watched-channel');
    expect(owner.offences).toEqual([]);
  });
});
