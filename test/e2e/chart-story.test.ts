/** A reader steps through a channel's life. The viewer of audit files shows it with the dashboard's own parts. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { viewerPage } from '../../src/web/viewer/page.ts';
import { describeInBrowser, startBrowser, Visitor, type Look } from '../harness/browser.ts';
import { expectOnFirstScreen, PAYMENT_HEADINGS } from '../harness/channel/first-screen.ts';
import { ordinary, type Moment } from '../harness/channel/stories.ts';

/** Measures where each state lies in the frame of the channel's picture, and whether anything scrolls. */
const PLACES = `(() => {
  const frame = document.querySelector('.statechart .chart-scroll');
  const { x, y } = frame.getBoundingClientRect();
  return {
    states: [...frame.querySelectorAll('.node .body')].map((body) => {
      const [box, { e, f }] = [body.getBBox(), body.getScreenCTM()];
      return [box.x + e - x, box.y + f - y, box.width, box.height].map(Math.round).join();
    }),
    scrolls: frame.scrollWidth > frame.clientWidth || frame.scrollHeight > frame.clientHeight,
    widensPage: document.documentElement.scrollWidth > innerWidth,
  };
})()`;

/** Measures the smallest letters of the pictures as they are on the screen. */
const SMALLEST = `Math.min(...[...document.querySelectorAll('.chart-scroll text')].map(
  (text) => parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().d))`;

describeInBrowser('the chart as a story', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-story-'));
  const path = join(folder, 'report.html');
  let browser: Browser;
  let visitor: Visitor;
  let moments: readonly Moment[];
  /** Alice signs the commitment with her payment in this entry. */
  let signing: number;

  async function open(look: Look): Promise<void> {
    visitor = await Visitor.open(browser, pathToFileURL(path).href, look);
    await visitor.sees('The file passes all checks');
  }

  const seesEntry = (sequence: number) => visitor.sees(new RegExp(`^as it was after entry ${sequence}$`));

  async function goTo(sequence: number): Promise<void> {
    await visitor.find('slider', /journal/).fill(`${sequence}`);
    await seesEntry(sequence);
  }

  const chart = () => visitor.page.locator('.statechart .chart-scroll').first();
  const texts = (selector: string) => chart().locator(selector).allTextContents();

  beforeAll(async () => {
    const [alice] = await ordinary();
    moments = alice!.moments;
    signing = moments.findIndex(({ sent }) => sent.some(({ name }) => name === 'commitment_signed'));
    const files = [{ name: 'alice.audit', bytes: new TextEncoder().encode(alice!.exported) }];
    writeFileSync(path, viewerPage({ files, summary: '' }));
    browser = await startBrowser();
  });
  afterEach(async () => {
    const { offences } = visitor;
    await visitor.leave();
    expect(offences).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
  });

  it('lights the transition, tells it, explains its words, and goes on by keys', async () => {
    await open({ width: 1_440, height: 900 });
    const { page } = visitor;
    await goTo(signing);
    await visitor.sees(/^We signed bob's commitment 1 with the new HTLC; now bob must revoke/);
    await chart().waitFor();
    expect(await texts('.heading')).toEqual(['Lifecycle']);
    expect(await texts('.step text')).toEqual(['1', '2']);
    expect(await texts('.edge.path text')).toEqual(['got', 'funding_signed', 'both ready']);
    expect(await texts('.node.faded .name')).toContain('Closed');
    expect(await chart().locator('.edge.spine').count()).toBe(0);
    expect(await visitor.find('group', 'Regions of the statechart').locator('[aria-expanded]').count()).toBe(6);
    await visitor.clicks('button', /^Peer's commitment Peer must revoke$/);
    await visitor.find('button', "Peer's commitment › Peer must revoke › We signed last, active").waitFor();
    expect(await texts('.edge.taken text')).toEqual(['we sign [online]', '/ send', 'commitment_signed']);
    expect(await texts('.edge.next text')).toContain('revoke_and_ack');
    expect(await visitor.find('link', 'BOLT 2').getAttribute('href')).toMatch(
      /02-peer-protocol.md#message-retransmission$/,
    );

    const terms = page.locator('.story .term');
    await terms.first().hover();
    await visitor.find('tooltip', /^A commitment is/).waitFor();
    await terms.nth(1).focus();
    await visitor.find('tooltip', /^An HTLC/).waitFor();
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await visitor.press('Escape');
    await page.getByRole('tooltip').waitFor({ state: 'detached' });

    await visitor.clicks('button', 'Whole chart');
    await visitor.clicks('button', 'Path: Force close');
    await expect.poll(() => texts('.node.route .name')).toEqual(['Force', 'closing', 'Closing on', 'chain', 'Closed']);
    await visitor.clicks('button', 'Path: Force close');
    await visitor.press('ArrowRight');
    await seesEntry(signing + 1);
    await visitor.press('ArrowLeft');
    await seesEntry(signing);

    const inner = chart().locator('[data-state="lifecycle.confirming.depth.deep"]');
    await chart().locator('[data-state="lifecycle.opening"]').focus();
    await visitor.press('ArrowRight');
    await visitor.press('Enter');
    await inner.waitFor();
    await visitor.sees(/^Lifecycle › Confirming$/);
    await visitor.press('Enter');
    await inner.waitFor({ state: 'detached' });

    await visitor.clicks('button', /^Zoom into/);
    await visitor.find('button', '125%').waitFor();
    const confirming = chart().locator('[data-state="lifecycle.confirming"]');
    await confirming.hover();
    const { x, y } = (await confirming.boundingBox())!;
    await page.mouse.down();
    await page.mouse.move(x - 30, y + 30, { steps: 4 });
    await page.mouse.up();
    expect((await confirming.boundingBox())!.x).toBeLessThan(x - 30);
    expect(await confirming.getAttribute('aria-expanded')).toBe('false');

    await goTo(moments.length - 2);
    await visitor.clicks('button', 'Play the journal');
    await seesEntry(moments.length - 1);
  });

  it('lights the transitions of a sentence, and the sentence of a transition', async () => {
    await open({ width: 1_280, height: 800 });
    const { page } = visitor;
    const chosen = () => page.locator('.channel-summary [aria-pressed="true"]').allTextContents();
    await expectOnFirstScreen(visitor, ['Lifecycle']);
    expect(await page.locator('.plot-bounds > *').allTextContents()).toEqual([
      "alice's balance",
      '700\u202f000 sat',
      '675\u202f000 sat',
    ]);

    await goTo(signing);
    await visitor.clicks('button', /alice asked to close/);
    await seesEntry(moments.length - 1);
    expect(await texts('.step.chosen text')).toEqual(['3', '4', '5']);
    await visitor.find('button', 'Transition: Opening → Confirming').locator('text').last().click();
    expect([await chosen(), await texts('.step.chosen text')]).toEqual([
      [expect.stringMatching(/alice opened/)],
      ['1', '2'],
    ]);
    await visitor.press('End', 'Enter');
    expect(await chosen()).toEqual([expect.stringMatching(/in the end, alice got/)]);
    await visitor.press('Space');
    expect([await chosen(), await texts('.chosen')]).toEqual([[], []]);

    await visitor.find('button', /alice paid bob/).press('Enter');
    await expectOnFirstScreen(visitor, PAYMENT_HEADINGS);
    const lit = await page.locator('.edge.chosen text').allTextContents();
    expect(lit).toEqual(expect.arrayContaining(['offer', 'release', 'revoke_and_ack']));
    expect(lit).not.toContain('receive');
    expect(await visitor.accessibilityProblems()).toEqual([]);

    await visitor.clicks('button', 'Whole chart');
    const arrow = visitor.find('img', 'Transition: Opening → Abandoned');
    expect(await arrow.textContent()).toBe('failure …');
    await arrow.focus();
    await visitor.find('tooltip', /opening timed out/).waitFor();
    await visitor.press('Escape');
    await page.getByRole('tooltip').waitFor({ state: 'detached' });
    await arrow.locator('text').hover();
    await visitor.find('tooltip', /opening timed out/).waitFor();
  });

  it('keeps each state in its place at 1280 × 800, in letters of 12 pixels', async () => {
    await open({ width: 1_280, height: 800 });
    await chart().waitFor();
    const places = await visitor.page.evaluate(PLACES);
    expect(places).toMatchObject({ scrolls: false, widensPage: false });
    expect(await visitor.page.evaluate(SMALLEST)).toBeCloseTo(12, 1);
    for (const { sequence, transitions } of moments) {
      if (Object.keys(transitions).length === 0) continue;
      await goTo(sequence);
      await visitor.page.locator('.channel-chart :is(.taken, .has-moved)').first().waitFor({ state: 'attached' });
      expect([await visitor.page.evaluate(PLACES), await visitor.textsBelow(11)], `entry ${sequence}`).toEqual([
        places,
        [],
      ]);
    }
  });

  it('lists the steps on a phone, and draws the chart on request', async () => {
    await open({ width: 390, height: 844 });
    const steps = visitor.find('list', 'Steps of the channel');
    await steps.waitFor();
    expect(await steps.locator('strong').allTextContents()).toEqual([
      'Opening',
      'Confirming',
      'Open for payments',
      'Shutting down',
      'Signing the close',
      'Closing on chain: Cooperative close',
      'Closed',
    ]);
    expect([await chart().count(), await visitor.textsBelow(11)]).toEqual([0, []]);
    await visitor.clicks('button', 'Whole chart');
    await chart().waitFor();
    expect(await visitor.page.evaluate(PLACES)).toMatchObject({ scrolls: true, widensPage: false });
    expect(await visitor.page.evaluate(SMALLEST)).toBeCloseTo(12, 1);
  });
});
