/** The main paths through the dashboard of a real cluster, as a person walks them: with eyes, mouse and keyboard. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { startDashboard, type Dashboard } from '../../src/devnet/cluster/dashboard.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { Traffic } from '../../src/devnet/cluster/traffic.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';
import { unfold } from '../harness/mesh-page.ts';
import { scans, submits } from '../harness/owner.ts';

const TIMEOUT_MS = 90_000;
const [alice, bob, carol] = [0, 1, 2];
const edges = [
  { opener: alice, accepter: bob, capacitySat: 1_000_000n },
  { opener: bob, accepter: carol, capacitySat: 1_000_000n },
];

describeInBrowser("a person at a cluster's dashboard", () => {
  let cluster: TestCluster;
  let dashboard: Dashboard;
  let logs: string;
  let browser: Browser;
  let visitor: Visitor;

  beforeAll(async () => {
    cluster = await startTestCluster(3, edges);
    logs = mkdtempSync(join(tmpdir(), 'runnel-dashboard-'));
    const traffic = new Traffic(cluster.nodes, new HashSeeded('test'));
    dashboard = await startDashboard({
      cluster,
      edges,
      traffic,
      blockIntervalSeconds: 0,
      port: 0,
      logPath: join(logs, 'log'),
    });
    dashboard.control.setReady();
    browser = await startBrowser();
    visitor = await Visitor.open(browser, dashboard.link, { calm: true });
  });

  afterAll(async () => {
    await browser?.close();
    await dashboard?.close();
    await cluster?.stop();
    if (logs !== undefined) rmSync(logs, { recursive: true });
  });

  /** Waits for a transaction in the mempool, since a node responds before it has broadcast. */
  const broadcast = () => expect.poll(() => cluster.chain.mempool()).not.toEqual([]);

  /** Chooses a node or a channel in the mesh's lists. */
  async function select(list: 'Nodes' | 'Channels', name: RegExp): Promise<void> {
    await visitor.goTo('#/mesh');
    await unfold(visitor.page, 'Find');
    await listed(list, name).click();
  }

  const listed = (list: 'Nodes' | 'Channels', name: RegExp) =>
    visitor.find('listbox', list).getByRole('option', { name });

  async function mine(blocks: number): Promise<void> {
    const goal = (await cluster.chain.height()) + blocks;
    await visitor.goTo('#/mesh');
    await unfold(visitor.page, 'Change');
    await visitor.clicks('button', 'Mine blocks');
    await visitor.fills('Blocks', String(blocks));
    await visitor.clicks('button', /^Mine$/);
    await visitor.sees(`The chain has ${goal}`);
    await vi.waitFor(async () => {
      const infos = await Promise.all(cluster.nodes.map(({ client }) => client.getinfo()));
      for (const { blockHeight } of infos) expect(blockHeight).toBe(goal);
    }, TIMEOUT_MS);
  }

  it('comes in by the link, whose token is not left in the address', async () => {
    await visitor.seesHeading('Mesh');
    await visitor.sees('live');
    expect(visitor.page.url()).not.toContain('token');
    await visitor.sees('3 nodes, 2 channels');
    expect(await visitor.page.locator('main').getByRole('button').allTextContents()).toEqual([
      'Pay …',
      'Open a channel …',
      'Close a channel …',
      'Find',
      'Change',
      'Fit',
    ]);
  });

  it('pays over two hops by keyboard, and looks at the way that the payment took', async () => {
    await visitor.find('button', 'Find').press('Enter');
    await listed('Nodes', /^alice/).focus();
    await visitor.press('End');
    await visitor.seesHeading('carol');
    await visitor.find('button', 'Invoice and pay').focus();
    await visitor.press('Enter');
    await visitor.fills('Amount in sat', '25000');
    await visitor.press('Enter');
    await visitor.sees('Pay at most 25 250 sat');
    await visitor.press('Tab', 'Tab', 'Enter');
    await visitor.sees(/^25.000(\.000)? sat paid, for a fee of 3\.5 sat/);
    await visitor.goTo('#/@alice/payments');
    await visitor.page.getByRole('rowheader').getByRole('link').first().click();
    await visitor.seesHeading(/^Payment/);
    const route = visitor.page.getByRole('list', { name: 'Route' });
    // The hops come with the payment, their names with the mesh.
    await vi.waitFor(async () => {
      expect(await route.getByRole('listitem').allTextContents()).toEqual([
        expect.stringMatching(/^alice.*pays/),
        expect.stringMatching(/^bob.*keeps/),
        expect.stringMatching(/^carol/),
      ]);
    }, TIMEOUT_MS / 3);
    await visitor.sees('What the node learned:');
  });

  it('draws that payment on the mesh, and opens its onion by keyboard', async () => {
    const paymentPage = visitor.place;
    const records = () => visitor.find('region', 'Drawn payment').getByRole('definition').allTextContents();
    const terms = ['25\u202f000 sat', expect.stringMatching(/^block \d+$/)];
    await visitor.clicks('link', 'Open its route and onion');
    await visitor.find('button', 'alice (payer)').focus();
    await visitor.press('Tab', 'Enter');
    await visitor.seesHeading('What bob cannot read');
    expect(await records()).toEqual([...terms, expect.stringMatching(/^\d+x\d+x\d+$/)]);
    await visitor.press('Tab', 'Enter');
    await visitor.seesHeading('What carol can read');
    expect(await records()).toEqual([...terms, '25\u202f000 sat', '32 bytes']);
    await visitor.clicks('link', 'Hide the route');
    await visitor.page.getByText('Draw a payment').click();
    await visitor.clicks('link', /^25.000 sat to carol/);
    await visitor.find('region', 'Drawn payment').getByRole('heading').getByRole('link').click();
    await expect.poll(() => visitor.place).toBe(paymentPage);
  });

  it('follows that payment message by message, into a journal and back', async () => {
    const paymentHash = visitor.place.slice(-64);
    const arrows = visitor.find('list', 'Messages and events').getByRole('listitem');
    await visitor.clicks('link', 'Message sequence');
    await expect.poll(() => arrows.getByRole('link').count(), { timeout: TIMEOUT_MS / 3 }).toBe(2 * 20);
    expect(await visitor.find('list', 'Nodes').locator('strong').allTextContents()).toEqual(['alice', 'bob', 'carol']);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    expect(await visitor.smallestText('main')).toBeGreaterThanOrEqual(11);

    await arrows
      .nth(6)
      .getByRole('link', { name: /^carol, entry/ })
      .click();
    await visitor.seesHeading('Channel with bob');
    await visitor.clicks('link', /^Sequence of/);
    await visitor.clicks('link', "alice's payment");
    await visitor.seesHeading(/^Payment/);

    await visitor.fills('Search', 'nobody');
    await visitor.press('Enter');
    await visitor.sees('Nothing found for “nobody”');
    await visitor.fills('Search', ` "${paymentHash.slice(0, 12).toUpperCase()}" `);
    await visitor.press('Enter');
    await visitor.clicks('link', /^Forward/);
    await visitor.seesHeading('Its messages');
  });

  it('names the command for a withdraw link or a login link', async () => {
    await visitor.fills('Search', 'LNURLW://shop.test/w/1');
    await visitor.press('Enter');
    await visitor.sees('This is a withdraw link: runnel claim collects its money.');
    await visitor.goTo('#/@alice/payments');
    await visitor.clicks('button', 'Send');
    await visitor.fills('To', `keyauth://shop.test/?tag=login&k1=${'ab'.repeat(32)}`);
    await visitor.sees('This is a login link: runnel login signs in with it.');
    await visitor.press('Escape');
  });

  it("shows a node's invoice as a QR code, and then as paid and as income", async () => {
    await visitor.goTo('#/@bob/invoices');
    await submits(visitor, 'Receive', { Amount: '1200' });
    await cluster.nodes[alice]!.client.pay({ invoice: await scans(visitor) });
    await visitor.sees('✓ Paid');
    await visitor.clicks('button', 'Done');
    await visitor.clicks('link', 'Income');
    await visitor.sees(/^Payments received1.200 sat$/);
  });

  it('opens a channel, and sees it become usable', async () => {
    await select('Nodes', /^carol/);
    await visitor.clicks('button', 'Open channel');
    await visitor.fills('Capacity in sat', '500000');
    await visitor.clicks('button', 'Review');
    await visitor.clicks('button', /^Open for 500/);
    await visitor.sees('The channel with carol is being opened');
    await broadcast();
    await mine(6);
    await vi.waitFor(async () => {
      const { channels } = await cluster.nodes[alice]!.client.channels({ state: 'normal' });
      expect(channels).toHaveLength(2);
    }, TIMEOUT_MS);
    await visitor.sees('3 nodes, 3 channels');
  });

  it('kills a node, sees it down, and starts it again', async () => {
    await select('Nodes', /^bob/);
    await visitor.clicks('button', 'Kill');
    await visitor.sees('bob is killed');
    await listed('Nodes', /^bob.*down/).waitFor();
    await visitor.clicks('button', 'Start');
    await visitor.sees('bob is started');
    await listed('Nodes', /^bob.*up/).waitFor();
  });

  it('cuts a link, and mends it', async () => {
    await select('Channels', /^(bob – carol|carol – bob)/);
    await visitor.clicks('button', 'Cut the link');
    await visitor.sees(/^The link between .* is cut/);
    await visitor.clicks('button', 'Restore the link');
    await visitor.sees(/^The link between .* is restored/);
  });

  it('goes back in the journal of a channel by the arrow keys, and returns to now', async () => {
    await visitor.goTo('#/@alice/channels');
    await visitor.page.getByRole('rowheader').getByRole('link', { name: 'bob' }).click();
    await visitor.seesHeading('Channel with bob');
    await visitor.seesHeading('Our commitment');
    await visitor.seesHeading('The channel is open');
    const boxes = () =>
      Promise.all(
        ['.slider input', '.story', '.statechart .chart-scroll'].map((part) =>
          visitor.page.locator(part).first().boundingBox(),
        ),
      );
    await visitor.page.getByRole('slider').focus();
    const live = await boxes();
    await visitor.press('Home');
    await visitor.sees(/^entry 0 of/);
    await visitor.press('ArrowRight', 'ArrowRight');
    await visitor.sees(/^entry 2 of/);
    await visitor.seesHeading('Entry 2');
    await visitor.seesHeading(/accept.channel/);
    await visitor.sees(/^dust.limit/i);
    expect(await boxes()).toEqual(live);
    await visitor.clicks('button', 'Both ends');
    await visitor.find('button', 'accept_channel from bob, arrived').waitFor();
    await visitor.clicks('button', /^Lifecycle$/);
    await visitor.clicks('button', 'Count transitions');
    await visitor.sees(/^Entries 0 to \d+ took/);
    await visitor.clicks('button', 'Hide the counts');
    await visitor.clicks('button', 'Now');
    await visitor.sees(/entries in the journal$/);
  });

  it('closes a channel by force, and watches it to its end', async () => {
    const before = await cluster.nodes[alice]!.client.balance();
    const { channels: open } = await cluster.nodes[alice]!.client.channels();
    const { localMsat } = open.find(({ nodeId }) => nodeId === cluster.nodes[bob]!.id)!;
    // A peer that hears of the close broadcasts its own commitment, and chance would decide which one the chain takes.
    await cluster.nodes[alice]!.client.disconnect({ nodeId: cluster.nodes[bob]!.id, stay: true });
    await visitor.clicks('button', /^Force close/);
    await visitor
      .find('dialog', /Force close the channel/)
      .getByRole('button', { name: 'Force close' })
      .click();
    await visitor.seesHeading('Why it closed');
    await visitor.sees('asked to force close');
    const { place } = visitor;

    await broadcast();
    await mine(1);
    await visitor.goTo(place);
    await visitor.seesHeading('On chain');
    await visitor.sees(/^1 of 100 confirmations/);
    await visitor.sees(/blocks until its CSV delay ends/);

    await mine(150);
    await broadcast();
    await mine(110);
    await visitor.goTo(place);
    await visitor.find('heading', /^Channel with bob/).waitFor();
    await vi.waitFor(async () => {
      const { channels } = await cluster.nodes[alice]!.client.channels({ closed: true });
      expect(channels.map(({ state }) => state).sort()).toEqual(['closed', 'normal']);
    }, TIMEOUT_MS);
    await visitor.page.locator('.page-head').getByText('closed', { exact: true }).waitFor();
    const after = await cluster.nodes[alice]!.client.balance();
    const gainedSat = after.onchain.confirmedSat - before.onchain.confirmedSat;
    // All of hers but what the commitment, its anchors, its bump and the sweep cost.
    const costSat = localMsat / 1_000n - gainedSat;
    expect(Number(costSat)).toBeGreaterThan(0);
    expect(Number(costSat)).toBeLessThan(5_000);
  });

  it('exports audit files that verify, unless one is tampered with', async () => {
    const runnel = (...args: readonly string[]) => {
      const { status, stdout, stderr } = spawnSync(process.execPath, [programPath('runnel'), ...args], {
        encoding: 'utf8',
      });
      return { status, text: stdout + stderr };
    };
    const { channels } = await cluster.nodes[alice]!.client.channels({ closed: true });
    const { channelId } = channels.find(({ state }) => state === 'closed')!;
    const files = [alice, bob].map((node) => {
      const file = join(logs, `${node}.audit`);
      expect(
        runnel('--datadir', cluster.nodes[node]!.options.dataDir, 'audit', 'export', channelId, '--out', file),
      ).toMatchObject({ status: 0 });
      expect(runnel('audit', 'verify', file)).toMatchObject({ status: 0 });
      return file;
    });
    expect(runnel('audit', 'compare', ...files)).toMatchObject({ status: 0 });
    const lines = readFileSync(files[0]!, 'utf8').split('\n');
    const amount = lines.findIndex((line) => line.includes('"toLocalMsat"') && line.includes('"created"'));
    lines[amount] = lines[amount]!.replace('"isOpener":true', '"isOpener":false');
    writeFileSync(files[0]!, lines.join('\n'));
    expect(runnel('audit', 'verify', files[0]!)).toMatchObject({
      status: 1,
      text: expect.stringMatching(/^ +entry +0$/m),
    });
  });

  it('has met no error, dialog or request to another origin on the way', () => {
    expect(visitor.offences).toEqual([]);
  });

  for (const [theme, rules] of [
    ['light', 'all'],
    ['dark', 'contrast'],
  ] as const) {
    it(`meets no fault that axe finds in the main views, ${theme} (${rules})`, async () => {
      const other = await Visitor.open(browser, dashboard.link, { theme, calm: true });
      const { channels } = await cluster.nodes[alice]!.client.channels({ closed: true });
      const { payments } = await cluster.nodes[alice]!.client.payments();
      const views = [
        ['#/mesh', 'Mesh'],
        ['#/overview', /./],
        ['#/@alice/overview', 'alice'],
        ...channels.map(({ channelId }) => [`#/@alice/channel/${channelId}`, /^Channel with/] as const),
        [`#/@alice/payment/${payments[0]!.paymentHash}`, /^Payment/],
        ['#/charts', 'Statecharts'],
      ] as const;
      for (const [place, heading] of views) {
        await other.goTo(place);
        await other.seesHeading(heading);
        expect([place, await other.accessibilityProblems(rules)]).toEqual([place, []]);
      }
      await other.leave();
      expect(other.offences).toEqual([]);
    });
  }
});
