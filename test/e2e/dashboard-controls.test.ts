/** The dashboard sets a channel's policy, chooses and freezes UTXOs, and steers payments. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startInProcess } from '../../src/devnet/testing/in-process/mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { channelWith, diamond } from '../harness/mesh/diamond.ts';
import { expectSound } from '../harness/owner.ts';

type Mesh = Awaited<ReturnType<typeof startInProcess>>['mesh'];

describeInBrowser("an operator's controls in the dashboard", () => {
  let browser: Browser;
  let mesh: Mesh;

  beforeAll(async () => {
    const topology = topologyOf({ channels: [['alice', 'bob', 1_000_000n]] });
    ({ mesh } = await startInProcess(topology, { seed: 'controls', date: 'today' }));
    browser = await startBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await mesh?.stop();
  });

  it('change the policy and the UTXOs', async () => {
    const alice = mesh.node('alice');
    const { channelId: channel, nodeId } = (await alice.channels()).channels[0]!;
    const visitor = await Visitor.open(browser, `${alice.url}/#token=${alice.token}&to=/channel/${channel}`);
    await visitor.clicks('button', 'Forwarding …');
    await visitor.fills('Maximum HTLC in msat', '5000000');
    await visitor.fills('Inbound discount in ppm', '30');
    await visitor.find('checkbox', /^Forward payments/).uncheck();
    await expectSound(visitor);
    await visitor.clicks('button', 'Set the policy');
    await visitor.sees('The policy is set');
    expect((await alice.channel({ channel })).policies.local).toMatchObject({
      htlcMaximumMsat: 5_000_000n,
      inboundFeeProportionalMillionths: -30,
      forwarding: 'off',
    });

    await visitor.goTo('#/wallet');
    await visitor.clicks('button', 'UTXOs');
    await visitor.page.getByRole('button', { name: 'Freeze', exact: true }).first().click();
    await visitor.find('button', 'Unfreeze').waitFor();
    await expectSound(visitor);
    await visitor.press('Escape');
    await visitor.sees(/^Of which frozen/);
    const { utxos } = await alice.utxos();
    expect(utxos.filter(({ frozen }) => frozen)).toHaveLength(1);

    const chosen = utxos.findLast(({ frozen }) => !frozen)!.outpoint;
    await visitor.goTo('#/channels');
    await visitor.page.getByRole('button', { name: 'Open channel', exact: true }).click();
    await visitor.find('checkbox', 'Use all but the fee reserve').check();
    await visitor.fills('Node', nodeId);
    await visitor.fills('UTXOs to spend', chosen);
    await visitor.press('Enter');
    await visitor.clicks('button', /^Open for /);
    await expect.poll(async () => (await alice.channels()).channels).toHaveLength(2);
    await visitor.leave();
    expect(visitor.offences).toEqual([]);
  });

  it('open a channel with a suggested peer', async () => {
    const topology = topologyOf({
      channels: [
        ['alice', 'bob'],
        ['bob', 'carol'],
        ['carol', 'dave'],
        ['carol', 'erin'],
      ],
    });
    const { mesh: line } = await startInProcess(topology, { seed: 'suggestions', date: 'today' });
    onTestFinished(() => line.stop());
    const alice = line.node('alice');
    const visitor = await Visitor.open(browser, `${alice.url}/#token=${alice.token}&to=/channels`);
    await visitor.page.getByRole('button', { name: 'Open channel', exact: true }).click();
    await visitor.fills('Capacity in sat', '500k');
    await visitor.sees(/^Suggested peers for 500.000 sat/);
    await visitor.clicks('button', /^carol .*best route to/);
    await expectSound(visitor);
    await visitor.clicks('button', 'Review');
    await visitor.clicks('button', /^Open for 500/);
    await visitor.sees('The channel with carol is being opened');
    await visitor.leave();
    expect(visitor.offences).toEqual([]);
  });

  it('rebalance a channel, and pay over a chosen one', async () => {
    const { alice, carol, dave, routesOf } = await diamond();
    const { channelId, localMsat } = await channelWith(alice, carol);
    const visitor = await Visitor.open(browser, `${alice.url}/#token=${alice.token}&to=/channel/${channelId}`);
    await visitor.clicks('button', 'Rebalance …');
    await visitor.fills('Amount in sat', '20000');
    await visitor.fills('Other channel', 'bob');
    await expectSound(visitor);
    await visitor.press('Enter');
    await visitor.clicks('button', /^Move it for at most/);
    await visitor.sees(/moved, for a fee of/);
    await expect.poll(async () => (await channelWith(alice, carol)).localMsat).toBe(localMsat + 20_000_000n);

    const { invoice } = await dave.invoice({ amountMsat: 1_000_000n, amp: true });
    await visitor.goTo('#/');
    await visitor.clicks('button', /^Send/);
    await visitor.fills('To', invoice);
    await visitor.press('Enter');
    await visitor.sees(/allow it under/i);
    await visitor.page.getByText('Route and AMP', { exact: true }).click();
    await visitor.fills('First channels', 'carol');
    await visitor.find('checkbox', /^Pay an AMP invoice/).check();
    await expectSound(visitor);
    await visitor.clicks('button', 'Review');
    await visitor.clicks('button', /^Pay at most/);
    await visitor.sees(/paid, for a fee of/);
    expect(routesOf((await alice.payments()).payments[0]!)).toEqual(['carol dave']);
  });
});
