/** A reader steps through a channel's life. The viewer of audit files shows it with the dashboard's own parts. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { viewerPage } from '../../src/web/viewer/page.ts';
import { describeInBrowser, startBrowser, Visitor, type Look } from '../harness/browser.ts';
import { ordinary, type Moment } from '../harness/channel/stories.ts';

const pictures = process.env.RUNNEL_SCREENSHOTS;

/** Lists what of the outline lies outside of its frame, and the frame if the window cannot hold it with the slider. */
const OUTSIDE = `(() => {
  const frame = document.querySelector('.chart-fit').getBoundingClientRect();
  const parts = [...document.querySelectorAll('.outline text, .outline rect, .outline .edge')].filter((part) => {
    const { left, right, top, bottom } = part.getBoundingClientRect();
    return left < frame.left || right > frame.right || top < frame.top || bottom > frame.bottom;
  });
  const isTooLarge = frame.height > innerHeight - 300 || document.documentElement.scrollWidth > innerWidth;
  return [...parts.map((part) => part.outerHTML), ...(isTooLarge ? ['the frame'] : [])];
})()`;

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
    await visitor.seesHeading('Everything in the file is correct.');
  }

  const seesEntry = (sequence: number) => visitor.sees(new RegExp(`^as it was after entry ${sequence}$`));

  async function goTo(sequence: number): Promise<void> {
    await visitor.find('slider', /journal/).fill(`${sequence}`);
    await seesEntry(sequence);
  }

  const shownRegion = () => visitor.find('list', 'Active states').getByRole('button', { pressed: true }).textContent();

  beforeAll(async () => {
    const [alice] = await ordinary();
    moments = alice!.moments;
    signing = moments.findIndex(({ sent }) => sent.some(({ name }) => name === 'commitment_signed'));
    const files = [{ name: 'alice.audit', bytes: new TextEncoder().encode(alice!.auditFile()) }];
    writeFileSync(path, viewerPage({ files, summary: '' }));
    browser = await startBrowser();
  }, 120_000);
  afterEach(async () => {
    const { offences } = visitor;
    await visitor.leave();
    expect(offences).toEqual([]);
  });
  afterAll(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true });
  });

  it('lights the transition, tells it, explains its words, and goes on by keys', { timeout: 120_000 }, async () => {
    await open({ width: 1_440, height: 900 });
    const { page } = visitor;
    await goTo(signing);
    await visitor.sees(/^We signed the peer's commitment 1 with the new HTLC; now the peer must revoke/);
    await visitor.find('button', 'remoteCommitment › awaitingRevocation › signedLast, active').waitFor();
    expect(await shownRegion()).toBe('remote commitment changed awaitingRevocation › signedLast');
    expect(await page.locator('.outline .events.taken').allTextContents()).toEqual(['turnEnded']);
    expect(await visitor.find('list', 'Active states').getByRole('listitem').count()).toBe(6);
    expect(await visitor.find('link', 'BOLT 2').getAttribute('href')).toMatch(
      /02-peer-protocol.md#message-retransmission$/,
    );
    if (pictures !== undefined)
      await page.screenshot({
        path: join(pictures, 'audit-viewer.png'),
        fullPage: true,
        clip: { x: 0, y: 0, width: 1_440, height: 1_148 },
      });

    const terms = page.locator('.story .term');
    await terms.first().hover();
    await visitor.find('tooltip', /^A commitment is/).waitFor();
    await terms.nth(1).focus();
    await visitor.find('tooltip', /^An HTLC/).waitFor();
    expect(await visitor.accessibilityProblems()).toEqual([]);
    await visitor.press('Escape');
    await page.getByRole('tooltip').waitFor({ state: 'detached' });

    await visitor.clicks('button', /^connection/);
    await visitor.press('ArrowRight');
    await seesEntry(signing + 1);
    expect(await shownRegion()).toMatch(/^connection\s+online$/);
    await visitor.clicks('button', 'Follow the changes');
    await visitor.press('ArrowLeft');
    await seesEntry(signing);
    expect(await shownRegion()).toMatch(/^remote commitment/);

    await visitor.clicks('button', 'Details');
    await page.locator('.detailed .edge.taken').first().waitFor();
    await visitor.clicks('button', /^Zoom out/);
    expect(await visitor.textsBelow(11)).toEqual([]);

    await goTo(moments.length - 2);
    await visitor.clicks('button', 'Play the journal');
    await seesEntry(moments.length - 1);
  });

  it.each([
    [1_440, 900],
    [390, 844],
  ])('fits both ways at %i × %i, with no text below 11 pixels', { timeout: 120_000 }, async (width, height) => {
    await open({ width, height });
    for (const { sequence, transitions } of moments) {
      if (Object.keys(transitions).length === 0) continue;
      await goTo(sequence);
      await visitor.page.locator('.outline .edge.taken').first().waitFor({ state: 'attached' });
      expect([await visitor.page.evaluate(OUTSIDE), await visitor.textsBelow(11)], `entry ${sequence}`).toEqual([
        [],
        [],
      ]);
    }
  });
});
