/** The dashboard shows a rebalance as a cost of its fee, and shows the inbound fees of other nodes. */
import { it, onTestFinished } from 'vitest';
import { startInProcess } from '../../src/devnet/testing/in-process/mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { LINE } from '../harness/mesh/test-meshes.ts';
import { expectSound } from '../harness/owner.ts';

describeInBrowser('a rebalance over a channel with a discount', () => {
  it('is apart from the payments in the dashboard', async () => {
    const topology = topologyOf({ channels: [...LINE, ['carol', 'alice']] });
    const { mesh } = await startInProcess(topology, { seed: 'transfers', date: 'today' });
    onTestFinished(() => mesh.stop());
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const alice = mesh.node('alice');
    await mesh.node('carol').setpolicy({ channel: 'bob', inboundFeeProportionalMillionths: -30 });
    await mesh.wait(120_000);
    await alice.rebalance({ amountMsat: 7_000_000n, from: 'bob' });

    const visitor = await Visitor.open(browser, `${alice.url}/#token=${alice.token}`);
    await visitor.sees('Fee of a transfer');
    await visitor.goTo('#/payments');
    await visitor.sees('No payments yet');
    await visitor.clicks('button', 'Show transfers');
    await visitor.seesHeading('Transfers');
    await visitor.sees('rebalance');
    await expectSound(visitor);

    await visitor.clicks('link', 'Mesh');
    await visitor.clicks('button', 'Find');
    await visitor.clicks('option', /(bob.*carol|carol.*bob)/);
    await visitor.sees('-30 ppm');
    await expectSound(visitor);
  });
});
