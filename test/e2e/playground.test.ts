/** Visits the file of `runnel playground` from disk and offline, and does by clicks what its guide offers. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { catalog } from '../../src/devnet/cluster/lessons/catalog.ts';
import { payment } from '../../src/devnet/cluster/lessons/stories/payment.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { pack } from '../../src/web/playground/situation.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { unfold } from '../harness/mesh-page.ts';

/** `./scripts/screenshots` names a folder. */
const pictures = process.env.RUNNEL_SCREENSHOTS;
const PATIENT = { timeout: 120_000 };

const runnel = async (...args: string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, [programPath('runnel'), ...args])).stdout;

describeInBrowser('the playground', () => {
  let folder: string;
  let file: string;
  let browser: Browser;
  let visitor: Visitor;

  const visit = async (fragment = '', theme: 'light' | 'dark' = 'light'): Promise<void> => {
    expect(visitor?.offences ?? []).toEqual([]);
    await visitor?.leave();
    visitor = await Visitor.open(browser, file + fragment, {
      theme,
      offline: true,
      calm: true,
      width: 1_440,
      height: 900,
    });
    visitor.page.setDefaultTimeout(PATIENT.timeout);
  };
  const press = (name: string) => visitor.page.getByRole('button', { name, exact: true }).first().click();
  const submit = async (name: string): Promise<void> => {
    await visitor.page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
    await visitor.page.getByRole('dialog').waitFor({ state: 'hidden' });
  };
  const pay = async (amountSat: string): Promise<void> => {
    await press('Pay …');
    await visitor.fills('Amount in sat', amountSat);
    await submit('Pay');
  };
  const refusesCheat = async (reason: RegExp): Promise<void> => {
    await press('Cheat …');
    await press('Cheat');
    await visitor.sees(reason);
    await submit('Cancel');
  };
  const seesPaid = (amount: string) => visitor.sees(new RegExp(`^${amount} sat paid, for a fee`));
  const openLink = async (link: string): Promise<void> => {
    await press('Open link …');
    await visitor.fills('Link', link);
    await press('Replay');
  };
  /** Gossip and pings may wait among the messages of a payment. */
  const deliverUpTo = async (last: string): Promise<void> => {
    const words = () => visitor.find('region', 'Playground').getByRole('status').innerText();
    for (let next: string | undefined; next !== last;) {
      await visitor.sees(/^Next( of \d+)?: /);
      const before = await words();
      next = /Next.*: (\w+ → \w+ \w+)/.exec(before)?.[1];
      await press('Next message');
      await expect.poll(words, PATIENT).not.toBe(before);
      await visitor.sees(`Delivered: ${next}`);
    }
  };
  const bar = () => visitor.page.getByRole('region', { name: 'Lesson', exact: true });
  const look = () => bar().getByText('Look at:').getByRole('link').click();
  const pauseLesson = async (): Promise<void> => {
    await look();
    await bar().getByText('paused', { exact: true }).waitFor();
  };
  const stepTo = async (last: number): Promise<void> => {
    const numDone = Number(/step (\d+) of/.exec(await bar().innerText())?.[1]);
    for (let step = numDone + 1; step <= last; step++) {
      await press('Next step');
      await bar().getByText(`step ${step} of`).waitFor();
    }
  };
  const meshRows = async (): Promise<string[]> => {
    await unfold(visitor.page, 'Find');
    return visitor.page.getByRole('listbox').getByRole('option').allInnerTexts();
  };
  const seesFourNodes = () => visitor.find('img', 'The mesh: 4 nodes, 3 channels').waitFor();

  beforeAll(async () => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-playground-'));
    await runnel('playground', '--out', join(folder, 'runnel.html'));
    file = pathToFileURL(join(folder, 'runnel.html')).href;
    browser = await startBrowser();
    await visit();
  });
  afterEach(() => expect(visitor.offences).toEqual([]));
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('welcomes a visitor, who pays and sees the route', async () => {
    await visitor.sees('real nodes with play money');
    await seesFourNodes();
    const controls = visitor.page.locator('a:not(.skip), button, input, select, summary').filter({ visible: true });
    expect(await controls.allTextContents()).toEqual([
      'Lessons',
      'More',
      'Pay …',
      'Open a channel …',
      'Close a channel …',
    ]);
    expect(await visitor.page.getByText(/^(Sign out|Apps)$/).count()).toBe(0);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    if (pictures !== undefined) await visitor.page.screenshot({ path: join(pictures, 'playground.png') });
    await visitor.page.setViewportSize({ width: 390, height: 844 });
    const { y = NaN, height = NaN } = (await visitor.find('img', 'The mesh').boundingBox()) ?? {};
    expect(y + height).toBeLessThan(844);
    await visitor.page.setViewportSize({ width: 1_440, height: 900 });
    await pay('500');
    await seesPaid('500');
    expect(visitor.place).toMatch(/^#v1\.[\w-]+\/mesh\?payment=/);
  });

  it('delivers a payment message by message', async () => {
    await press('More');
    await press('Pause messages');
    await pay('50 000');
    await deliverUpTo('alice → bob update_add_htlc');
    await deliverUpTo('alice → bob commitment_signed');
    await deliverUpTo('bob → alice revoke_and_ack');
    await visitor.sees('in flight');
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await press('Resume');
    await seesPaid('50.000');
  });

  it('adds a node and a channel, cuts a link, and kills a node', async () => {
    await visitor.clicks('link', 'Mesh');
    await unfold(visitor.page, 'Find');
    await visitor.find('button', 'Cut the link').dblclick({ delay: 100 });
    await visitor.find('option', /(alice – bob|bob – alice).*cut/).waitFor();
    await refusesCheat(/link between alice and bob is cut/);
    await press('Restore the link');
    await press('Kill');
    await visitor.find('option', 'bob down').waitFor();
    await refusesCheat(/\bstart bob first/i);
    await press('Start');
    await visitor.find('option', 'bob up').waitFor();
    await unfold(visitor.page, 'Change');
    await press('Add node …');
    await visitor.fills('Name', 'erin');
    await submit('Add');
    await press('Open a channel …');
    await visitor.page.getByLabel('Opener').selectOption('dave');
    await submit('Open');
    await visitor.sees('5 nodes, 5 channels');
    await pay('700');
    await seesPaid('700');
  });

  it('punishes a cheat, and exports an audit file that verifies', async () => {
    await press('Cheat …');
    await visitor.sees('This plays as a lesson');
    await submit('Cheat');
    await bar().getByRole('figure', { name: 'Figure of step 1' }).waitFor();
    await pauseLesson();
    await visitor.clicks('link', 'Mesh');
    await visitor.page.getByRole('button', { name: 'Kill', disabled: true }).waitFor();
    await stepTo(4);
    await visitor.sees('bob punishes');
    await look();
    await visitor.seesHeading('Channel with alice');
    await visitor.page
      .getByRole('main')
      .getByText(/penalty/i)
      .filter({ visible: true })
      .first()
      .waitFor();
    await press('Export audit …');
    const [download] = await Promise.all([visitor.page.waitForEvent('download'), submit('Export')]);
    const path = join(folder, download.suggestedFilename());
    await download.saveAs(path);
    expect(await runnel('audit', 'verify', path, '--verbose')).toMatch(/state at the end:? +clos.*WHAT WAS CHECKED\n/s);
  });

  it("replays a copied link in another browser, whatever the sender's path", async () => {
    await visitor.page.goBack();
    await visitor.clicks('link', 'Mesh');
    await expect.poll(meshRows, PATIENT).toHaveLength(10);
    const rows = await meshRows();
    await visitor.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await press('Copy link');
    await visitor.sees('The link is copied');
    const { hash } = new URL(await visitor.page.evaluate<string>('navigator.clipboard.readText()'));

    await visit(hash.slice(0, 100), 'dark');
    await visitor.sees('This link is damaged or cut off');
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await openLink(`file:///C:/Downloads/runnel.html${hash}`);
    await visitor.sees('bob punishes');
    await press('More');
    await expect.poll(meshRows, PATIENT).toEqual(rows);
    expect(await visitor.page.getByRole('alert').allInnerTexts()).toEqual([]);
    expect(await visitor.accessibilityProblems()).toEqual([]);
  });

  it('starts again, and returns from a link in the address bar to its own steps and view', async () => {
    await press('Start again');
    await visitor.sees('real nodes with play money');
    await seesFourNodes();
    await pay('321');
    await seesPaid('321');
    await press('More');
    await visitor.clicks('link', 'Payments');
    await visitor.find('row', /321/).waitFor();
    await visitor.goTo(`#${pack({ seed: 'other', steps: [{ '<img src=x>': 1 }] })}/mesh`);
    await visitor.seesHeading('The playground cannot continue');
    expect(await visitor.page.locator('img').count()).toBe(0);
    await visitor.page.evaluate('history.back()');
    await visitor
      .find('row', /321/)
      .getByText(/just now|(s|min) ago/)
      .waitFor();
  });

  it('lets the reader drag a payment forward and back, lock by lock', async () => {
    await visitor.clicks('link', 'Lessons');
    await visitor.page.getByRole('region', { name: payment.title, exact: true }).getByRole('button').click();
    const drag = async (key: string, step: number, numLocks: number): Promise<void> => {
      await bar().getByRole('slider').press(key);
      const figure = bar().getByRole('figure', { name: `Figure of step ${step}` });
      await figure.waitFor();
      await expect.poll(() => figure.getByText('locked for').count(), PATIENT).toBe(numLocks);
    };
    await bar().getByRole('figure').waitFor();
    await drag('ArrowRight', 2, 0);
    await drag('ArrowRight', 3, 3);
    const deadlines = (await bar().getByRole('figure').innerText()).match(/\d+(?= blocks left)/g)?.map(Number) ?? [];
    expect(deadlines.map((blocks, hop) => blocks > (deadlines[hop + 1] ?? 0))).toEqual([true, true, true]);
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await drag('ArrowLeft', 3, 2);
    await drag('Home', 1, 0);
    await drag('End', 4, 0);
    await drag('ArrowLeft', 4, 1);
    await drag('End', 5, 0);
    await bar().getByText('done', { exact: true }).waitFor();
    await bar().getByRole('button', { name: 'Close' }).click();
    await press('More');
  });

  it.each(catalog.filter((lesson) => lesson !== payment))(
    'plays the lesson $name to its end',
    async ({ title, numSteps }) => {
      await visitor.clicks('link', 'Lessons');
      await visitor.page.getByRole('region', { name: title, exact: true }).getByRole('button').click();
      await pauseLesson();
      await stepTo(numSteps);
      await bar().getByText('done', { exact: true }).waitFor();
      await bar().getByRole('button', { name: 'Close' }).click();
    },
  );

  it('says so if the worker fails, or the browser lacks something', async () => {
    // The page may end the worker before that has answered.
    await visitor.page
      .workers()[0]!
      .evaluate("dispatchEvent(Object.assign(new Event('unhandledrejection'), { reason: '<b>broken' }))")
      .catch(() => {});
    await visitor.sees('<b>broken');
    await visitor.sees('The address holds your steps');
    await visitor.page.addInitScript('delete globalThis.WebAssembly');
    await visitor.page.reload();
    await visitor.sees('needs WebAssembly');
    expect(visitor.offences.splice(0)).toEqual([expect.stringContaining('needs WebAssembly')]);
  });
});
