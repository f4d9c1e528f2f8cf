/** An operator keeps one machine's dashboard open while its role changes. */
import { expect, it, onTestFinished } from 'vitest';
import { fakeDaemon, LEADER, PAUSED, STANDBY } from '../harness/api/fake-daemons.ts';
import { TOKEN } from '../harness/api/fake-node.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';

describeInBrowser('the dashboard of a daemon with failover', () => {
  it('follows the role without a reload', async () => {
    const daemon = await fakeDaemon(STANDBY, { showtoken: async () => ({ all: true }) });
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const visitor = await Visitor.open(browser, `${daemon.directUrl}/#token=${TOKEN}`);
    await visitor.seesHeading('berlin-2 is a standby');
    await visitor.sees('berlin-1 leads');
    expect(await visitor.page.getByText(/^block \d/).count()).toBe(0);
    expect(await visitor.accessibilityProblems()).toEqual([]);

    daemon.become({ ...LEADER, name: 'berlin-2', standbys: [{ name: 'berlin-1', lagRecords: 1 }] });
    await visitor.sees('berlin-1, 1 record behind');
    await visitor.find('button', 'Receive').waitFor();

    daemon.become({ ...PAUSED, problem: 'PostgreSQL says <img src=x>' });
    await visitor.seesHeading('berlin-2 is paused');
    await visitor.sees('PostgreSQL says <img src=x>');
    expect(await visitor.find('button', 'Receive').count()).toBe(0);
    expect(visitor.offences).toEqual([]);
  });
});
