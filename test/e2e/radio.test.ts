/** A page listens to the radio of the demo, and pays by the second through a stream channel. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ungrouped } from '../../src/common/amounts.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

describeInBrowser('the radio of the demo', () => {
  let folder: string;
  let demo: RunningProgram;
  let link: string;

  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-radio-'));
    demo = new RunningProgram('programs/runnel.js', ['demo', 'radio', '--no-open'], folder);
    link = await demo.says(/Listen in the browser: +(\S+)/);
  });
  afterAll(async () => {
    demo?.child.kill('SIGINT');
    await demo?.ended;
    rmSync(folder, { recursive: true, force: true });
  });

  it('costs something while it plays, and nothing while it is paused', async () => {
    const browser = await startBrowser();
    try {
      const visitor = await Visitor.open(browser, link, { width: 1_100, height: 700 });
      expect(visitor.place).toBe('');
      const spentSat = async (): Promise<number> => {
        const text = ungrouped(await visitor.page.getByRole('status').innerText());
        return Number.parseFloat(text) / (text.endsWith(' msat') ? 1_000 : 1);
      };
      await visitor.clicks('button', 'Play');
      await vi.waitFor(async () => expect(await spentSat()).toBeGreaterThan(2), { timeout: 20_000 });
      expect(await visitor.accessibilityProblems()).toEqual([]);
      // `./scripts/screenshots` asks for a picture.
      const pictures = process.env.RUNNEL_SCREENSHOTS;
      if (pictures !== undefined) await visitor.page.screenshot({ path: resolve(repo, pictures, 'radio.png') });
      const dashboard = await Visitor.open(browser, await demo.says(/Where the money goes: +(\S+)/));
      await dashboard.goTo('#/@bob/streams');
      await dashboard.find('row', /is paid at radio open/).waitFor();
      await dashboard.find('list', 'Active states').getByText('open').waitFor();
      await vi.waitFor(
        async () => expect(await dashboard.find('row', /is paid at/).innerText()).toMatch(/\t\d\d sat\t/),
        {
          timeout: 20_000,
        },
      );
      expect([...(await dashboard.accessibilityProblems()), ...dashboard.offences]).toEqual([]);
      if (pictures !== undefined) await dashboard.page.screenshot({ path: resolve(repo, pictures, 'streams.png') });
      await dashboard.leave();
      await visitor.clicks('button', 'Pause');
      await visitor.find('button', 'Play').waitFor();
      // Until then the page has heard from the station what the last second cost.
      await visitor.page.waitForTimeout(1_500);
      const paused = await spentSat();
      await visitor.page.waitForTimeout(1_500);
      expect(await spentSat()).toBe(paused);
      await visitor.clicks('button', 'Close the channel');
      await visitor.find('list', 'Active states').getByText('closing').waitFor();
    } finally {
      await browser.close();
    }
  });
});
