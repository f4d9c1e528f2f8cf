/** A shop without coins buys channels in the browser, from a provider that it knows only by gossip. */

import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { withFirstSales } from '../../src/devnet/cluster/first-sales.ts';
import { layoutOf, PROVIDER, SHOP } from '../../src/devnet/cluster/layout.ts';
import { takeSnapshot } from '../../src/devnet/cluster/snapshot.ts';
import { ProcessHost } from '../../src/devnet/testing/processes/host.ts';
import { processMesh } from '../../src/devnet/testing/processes/mesh.ts';
import type { TestMesh } from '../../src/devnet/testing/test-mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { submits } from '../harness/owner.ts';

/** `./scripts/screenshots` names a folder. */
const pictures = process.env.RUNNEL_SCREENSHOTS;
const layout = topologyOf({
  nodes: ['alice', { ...PROVIDER, provider: { ...PROVIDER.provider, batchSeconds: 0 } }, { ...SHOP, peers: 'alice' }],
  channels: [['alice', 'provider']],
});

describeInBrowser('inbound liquidity in the dashboard', () => {
  let host: ProcessHost;
  let mesh: TestMesh;
  let browser: Browser;
  let visitor: Visitor;
  const seesRow = (name: RegExp): Promise<void> => visitor.find('row', name).waitFor();
  const receive = async (amount: string): Promise<void> => {
    await visitor.goTo('#/@shop/invoices');
    await visitor.clicks('button', 'Receive');
    await visitor.fills('Amount', amount);
    await visitor.clicks('button', 'Create invoice');
  };
  const expectFitsPhone = async (): Promise<void> => {
    await visitor.page.setViewportSize({ width: 390, height: 844 });
    expect(await visitor.accessibilityProblems()).toEqual([]);
    expect(await visitor.page.evaluate('document.documentElement.scrollWidth')).toBe(390);
    expect((await visitor.page.getByRole('banner').boundingBox())?.height).toBeLessThan(120);
    const scrolling =
      "[...document.querySelectorAll('.cards')].filter((table) => table.scrollWidth > table.clientWidth)";
    expect(await visitor.page.evaluate(`${scrolling}.length`)).toBe(0);
    await visitor.page.setViewportSize({ width: 1_280, height: 860 });
  };

  beforeAll(async () => {
    compilePrograms();
    host = await ProcessHost.start(layout, { seed: 'liquidity', chain: 'embedded' });
    mesh = await processMesh(host);
    browser = await startBrowser();
    visitor = await Visitor.open(browser, host.dashboard.link, { calm: true });
  });
  afterEach(() => expect([...visitor.offences, ...host.crashes]).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    await host?.stop();
  });

  it('warns of an amount that is too small to buy a channel', async () => {
    await receive('100');
    await visitor.sees(/smallest|at least/);
    await visitor.clicks('button', 'Done');
  });

  it('shows the price, and is paid although provider and shop were killed after the invoice', async () => {
    await receive('50000');
    await visitor.sees(/buys a channel from provider, which deducts [\d\s]+ sat/);
    const invoice = await visitor.page.getByLabel('The invoice', { exact: true }).inputValue();
    for (const name of ['provider', 'shop']) await mesh.kill(name);
    for (const name of ['provider', 'shop']) await mesh.restart(name);
    expect(await mesh.node('alice').pay({ invoice })).toMatchObject({ status: 'succeeded' });
    await visitor.sees(/of which you spent [\d\s]+ sat on the new channel/);
    await visitor.clicks('button', 'Done');
    await visitor.goTo('#/@shop/overview');
    await visitor.find('link', /^Channel price.*−\s?[\d\s]+ sat/).waitFor();
    await visitor.page.getByText(/If all peers cheat now, you can lose at most/).click();
    await seesRow(/^all peers/);
    await expectFitsPhone();
    await visitor.goTo('#/@shop/liquidity');
    await seesRow(/provider confirming just in time/);
    await mesh.mine(6);
    await seesRow(/provider leased just in time/);
  });

  it('orders a channel at the price that was confirmed, and follows the order', async () => {
    const purchases = async () => (await mesh.node('shop').liquidityPurchases()).purchases;
    await visitor.clicks('button', 'Get quotes');
    await visitor.clicks('button', 'Buy …');
    const confirm = visitor.find('button', /^Buy for/);
    const priceSat = BigInt((await confirm.innerText()).replace(/\D/g, ''));
    expect(await purchases()).toHaveLength(1);
    await confirm.click();
    await seesRow(/provider confirming order/);
    await mesh.settle();
    await seesRow(/provider leased order/);
    expect((await purchases())[0]).toMatchObject({ capacitySat: 1_000_000n, feePaidMsat: priceSat * 1_000n });
    if (pictures !== undefined) {
      await visitor.page.getByText('The channel is ordered').waitFor({ state: 'hidden' });
      await visitor.page.setViewportSize({ width: 1_280, height: 1_600 });
      await visitor.page.screenshot({ path: join(pictures, 'liquidity.png') });
    }
    await expectFitsPhone();
    expect(await mesh.faults()).toEqual([]);
  });

  it('names what a refund lacks, then refunds the sale and lists it as refunded', async () => {
    const [alice, shop] = [mesh.node('alice'), mesh.node('shop')];
    await visitor.goTo('#/@shop/overview');
    await submits(visitor, 'Refund …', { "The payer's invoice": (await alice.invoice({})).invoice! });
    await visitor.clicks('button', /^Refund at most 50\s000 sat/);
    await visitor.sees(/needs at least [\d\s]+ sat more/);
    await alice.pay({ invoice: (await shop.invoice({ amountMsat: 100_000_000n })).invoice });
    await mesh.settle();
    await visitor.clicks('button', 'Back');
    await visitor.clicks('button', 'Review');
    await visitor.clicks('button', /^Refund at most/);
    await visitor.find('link', /^Refund to alice.*−/).waitFor();
    await visitor.clicks('link', 'All received');
    await seesRow(/50\s000 sat refunded/);
  });

  it("shows the channels' amounts on a phone", async () => {
    await visitor.goTo('#/@shop/channels');
    await visitor.page
      .locator('.cards')
      .getByText(/^1\s000\s000 sat$/)
      .first()
      .waitFor();
    await expectFitsPhone();
  });

  it('pays an empty node that joins later, as --check does', async () => {
    await mesh.addNode({ ...SHOP, name: 'kiosk', peers: 'alice' });
    const before = { nodes: await takeSnapshot(host.cluster), outcomes: [], problems: [] };
    const report = await withFirstSales(host.cluster, layoutOf(host.state.settings()), before, () => {});
    expect(report).toMatchObject({ problems: [], outcomes: [{ from: 'alice', to: 'kiosk', status: 'succeeded' }] });
  });

  it('shows the provider its sales, and closes a leased channel only once that is confirmed', async () => {
    await visitor.goTo('#/@provider/liquidity');
    await visitor.sees(/^2\s000\s000 sat$/);
    await expectFitsPhone();
    await visitor
      .find('row', /shop leased order/)
      .getByRole('link')
      .click();
    await visitor.clicks('button', /^Close …/);
    const consent = visitor.page.getByLabel('Break the lease');
    await consent.waitFor();
    expect(await visitor.find('button', 'Close the channel').count()).toBe(0);
    await consent.check();
    await visitor.clicks('button', 'Close the channel');
    await visitor.sees('Closing the channel with');
  });

  it('pays and closes from the mesh, without a selection', async () => {
    await visitor.goTo('#/mesh');
    await submits(visitor, 'Pay …', { 'Amount in sat': '700' });
    await visitor.sees(/^700 sat paid/);
    await visitor.clicks('button', 'Close a channel');
    await visitor.clicks('button', 'Close the channel');
    await visitor.sees('alice: Closing the channel with provider');
    expect((await mesh.node('alice').channels({ state: 'normal' })).channels).toEqual([]);
  });
});
