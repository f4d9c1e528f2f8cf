/** Plays lessons on a cluster of processes, by their buttons in the browser and by the verb. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { catalog } from '../../src/devnet/cluster/lessons/catalog.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { ProcessHost } from '../../src/devnet/testing/processes/host.ts';
import { topologyOf } from '../../src/devnet/topology/topology.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { DEFAULT_LAYOUT } from '../harness/cluster/classroom.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { isThorough } from '../harness/effort.ts';

/** Two nodes are enough for all lessons but the first. */
const layout = isThorough
  ? DEFAULT_LAYOUT
  : topologyOf({ channels: [{ from: 'alice', to: 'bob', capacitySat: 1_000_000n, pushMsat: 400_000_000n }] });

const SMALLEST_TEXT_PX = `Math.min(...[...document.querySelectorAll('main *')]
  .map((element) => parseFloat(getComputedStyle(element).fontSize)))`;

describeInBrowser('the lessons of a cluster', () => {
  let host: ProcessHost;
  let browser: Browser;
  let visitor: Visitor;
  const bar = () => visitor.page.getByRole('region', { name: 'Lesson', exact: true });
  const play = async (title: string): Promise<void> => {
    await visitor.goTo('#/lessons');
    await visitor.page.getByRole('region', { name: title, exact: true }).getByRole('button').click();
    await bar().getByRole('heading', { name: title }).waitFor();
  };
  const verb = async (...args: string[]): Promise<string> => {
    const all = [programPath('runnel'), 'cluster', 'lesson', ...args, '--cluster', host.dashboard.link];
    return (await promisify(execFile)(process.execPath, all)).stdout;
  };
  /** Presses "Next step" in a paused lesson until this step is shown. */
  const stepTo = async (last: number): Promise<void> => {
    const numDone = (): number => host.control.lastMesh.lesson?.steps.length ?? 0;
    for (let step = numDone() + 1; step <= last; step++) {
      await bar().getByRole('button', { name: 'Next step' }).click();
      await bar().getByText(`step ${step} of`).waitFor();
    }
  };

  beforeAll(async () => {
    compilePrograms();
    host = await ProcessHost.start(layout, { seed: 'lessons', chain: 'embedded' });
    host.control.setTraffic(2);
    browser = await startBrowser();
    visitor = await Visitor.open(browser, host.dashboard.link, { calm: true, width: 1_440, height: 900 });
    visitor.page.setDefaultTimeout(120_000);
  });
  afterEach(() => expect([...visitor.offences, ...host.crashes]).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    await host?.stop();
  });

  it('plays the cheat by its button, and keeps the words above the page that they link to', async () => {
    await play('Someone cheats with an old state');
    await bar().getByText('Look at:').getByRole('link').click();
    await bar().getByText('paused').waitFor();
    expect(visitor.place).toMatch(/^#\/@alice\/channel\//);
    expect(host.control.lastMesh.traffic.perSecond).toBe(0);
    await expect(host.control.command('bob', 'kill')).rejects.toMatchObject({ code: 'lesson_under_way' });

    await stepTo(3);
    await bar().getByText('Look at:').getByRole('link').click();
    await visitor.page
      .getByRole('main')
      .getByText(/cheated/)
      .first()
      .waitFor();
    await bar().getByText('alice broadcasts the old commitment').waitFor();
    const tree = visitor.page.getByRole('heading', { name: 'On chain', exact: true });
    await expect.poll(async () => (await tree.boundingBox())?.y).toBeLessThan(450);

    await visitor.clicks('link', 'Show the figure');
    await stepTo(4);
    const figure = bar().getByRole('figure', { name: 'Figure of step 4' });
    expect(await figure.innerText()).toMatch(/block \d+.*revoked.*taken by the penalty.*Penalty, signed by/s);
    expect(await visitor.page.getByText('has signed a penalty').count()).toBe(1);
    await visitor.page.setViewportSize({ width: 390, height: 844 });
    expect(await visitor.accessibilityProblems()).toEqual([]);
    expect((await figure.boundingBox())?.y).toBeLessThan(844 / 2);
    expect(await visitor.page.evaluate(SMALLEST_TEXT_PX)).toBeGreaterThanOrEqual(11);
    expect(await visitor.page.evaluate('document.documentElement.scrollWidth')).toBe(390);
    const lastLink = await visitor.find('link', 'Statecharts').boundingBox();
    expect(lastLink!.x + lastLink!.width).toBeLessThanOrEqual(390);
    await visitor.page.setViewportSize({ width: 1_440, height: 900 });

    await stepTo(5);
    await bar()
      .getByText(/and alice 0 sat\. Miners got/)
      .waitFor();
    await bar()
      .getByText(/a new channel joins alice – bob/)
      .waitFor();
    const { nodes, traffic, lesson } = host.control.lastMesh;
    expect([lesson?.state, traffic.perSecond]).toEqual(['done', 2]);
    expect(nodes.filter(({ state }) => state !== 'up')).toEqual([]);
    await expect.poll(() => host.control.lastMesh.traffic.succeeded).toBeGreaterThan(traffic.succeeded);
    await bar().getByRole('button', { name: 'Close' }).click();
    await bar().waitFor({ state: 'hidden' });
  });

  it('lists the lessons by the verb, and says what it cannot do', async () => {
    expect(await verb()).toMatch(/database +6 +A node loses its database/);
    await expect(verb('stop')).rejects.toThrow('no lesson is being played');
  });

  // The tests in one process play every lesson each time.
  it.runIf(isThorough).each(catalog)('plays $name to its end', async ({ title, numSteps }) => {
    await play(title);
    await bar().getByText('Look at:').getByRole('link').click();
    await bar().getByText('paused').waitFor();
    await stepTo(numSteps);
    await bar().getByText('done', { exact: true }).waitFor();
  });

  it.runIf(isThorough)('prints each step by the verb', async () => {
    expect(await verb('Payment', '--step-seconds', '0')).toMatch(/^1\/5 .*5\/5 .*The lesson is done\./s);
  });
});
