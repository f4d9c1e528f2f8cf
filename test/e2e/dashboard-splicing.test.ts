/** The owner resizes a channel on its page. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startInProcess } from '../../src/devnet/testing/in-process/mesh.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { expectSound, submits } from '../harness/owner.ts';

describeInBrowser('splicing from the dashboard', () => {
  let browser: Browser;
  let mesh: Awaited<ReturnType<typeof startInProcess>>['mesh'];

  beforeAll(async () => {
    const topology = topologyOf({ channels: [['alice', 'bob', 1_000_000n]] });
    ({ mesh } = await startInProcess(topology, { seed: 'splicing', date: 'today' }));
    browser = await startBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    await mesh?.stop();
  });

  it('shows each fee first, the pending splice, and the former funding', async () => {
    const alice = mesh.node('alice');
    const channel = () => alice.channel({ channel: 'bob' });
    const { channelId } = await channel();
    const visitor = await Visitor.open(browser, `${alice.url}/#token=${alice.token}&to=/channel/${channelId}`);

    await submits(visitor, 'Splice out …', { 'Amount in sat': '2000000' });
    await visitor.sees(/at most [\d\s]+ sat can be spliced out/);
    await visitor.fills('Amount in sat', '100000');
    await visitor.fills('Feerate in sat/vB', '2');
    await visitor.press('Enter');
    await visitor.sees(/^New capacity899.637 sat$/);
    expect((await channel()).splice).toBeUndefined();
    await visitor.clicks('button', /^Splice out 100.363 sat/);
    await visitor.seesHeading('Pending splice');
    await visitor.find('button', /Funding pending, active/).waitFor();

    await submits(visitor, 'Bump fee …', { 'Feerate in sat/vB': '2.5' });
    await visitor.sees('expected a feerate of at least 3.1 sat/vB');
    await visitor.fills('Feerate in sat/vB', '5');
    await visitor.press('Enter');
    await visitor.clicks('button', 'Pay a fee of 907 sat');
    await visitor.sees('The fee is now 907 sat');
    await visitor.find('cell', '5.0 sat/vB').waitFor();
    await expectSound(visitor);

    await mesh.mine(3);
    await visitor.seesHeading('Previous funding outputs');
    await submits(visitor, 'Splice in …', { 'Amount in sat': '50000' });
    await visitor.clicks('button', /^Splice in for 5/);
    await visitor.sees('our splice to 949\u202f093 sat is unconfirmed');
    await visitor.leave();
    expect(visitor.offences).toEqual([]);
  });
});
