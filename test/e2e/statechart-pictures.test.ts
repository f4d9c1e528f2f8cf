/** The pictures of docs/reference/statecharts in Chromium at 1440 × 900: their text sizes, and what hover and the Tab key show. */
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeInBrowser, startBrowser } from '../harness/browser.ts';

const folder = resolve(import.meta.dirname, '../../docs/reference/statecharts');

describeInBrowser('the pictures of the charts', () => {
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    browser = await startBrowser();
    page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  }, 60_000);
  afterAll(() => browser.close());

  const open = (file: string) => page.goto(pathToFileURL(join(folder, file)).href);
  const litStates = (): Promise<string[]> =>
    page.evaluate(`[...document.querySelectorAll('[data-state]')]
      .filter((state) => getComputedStyle(state.firstChild).strokeWidth === '2.5px').map((state) => state.dataset.state)`);
  const litLines = (): Promise<string[]> =>
    page.evaluate(`[...document.querySelectorAll('.line')]
      .filter((line) => getComputedStyle(line.querySelector('.wire')).strokeWidth === '2.6px')
      .map((line) => line.firstChild.textContent)`);
  const tips = (): Promise<string[]> => page.locator('.tip:visible').allTextContents();

  it('fit the window, with no text below 11 px', async () => {
    for (const file of readdirSync(folder).filter((name) => name.endsWith('.svg'))) {
      await open(file);
      const smallest = await page.evaluate<number>(`Math.min(...[...document.querySelectorAll('text, tspan')]
        .map((text) => parseFloat(getComputedStyle(text).fontSize) * document.documentElement.getScreenCTM().a))`);
      expect(smallest, file).toBeCloseTo(11, 1);
      expect(await page.evaluate('document.documentElement.getBoundingClientRect().width'), file).toBeLessThan(1440);
    }
  }, 120_000);

  it('light a line and its ends on hover and on focus, and the lines that leave a state', async () => {
    await open('payment.svg');
    expect([await litLines(), await litStates()]).toEqual([[], []]);
    await page.locator('.line', { hasText: 'noteArrival' }).locator('text').first().hover();
    expect(await litLines()).toEqual(['routing, sending, waiting → probed']);
    expect(await litStates()).toEqual(['routing', 'sending', 'waiting', 'probed']);
    await page.locator('[data-state=queued] .title').hover();
    expect(await litLines()).toEqual(['queued → routing', 'queued → failed']);
    await page.mouse.move(0, 0);
    await page.locator('.line', { hasText: 'giveUp' }).focus();
    expect([await litLines(), await litStates()]).toEqual([['queued → failed'], ['queued', 'failed']]);
  });

  it('explain a term on hover and when the Tab key reaches it', async () => {
    await open('htlc-output.svg');
    expect(await tips()).toEqual([]);
    await page.keyboard.press('Tab');
    expect(await tips()).toEqual([expect.stringContaining('hashed time-locked contract')]);
    await open('payment.svg');
    await page.locator('[data-state=succeeded] .term', { hasText: 'preimage' }).hover();
    expect(await tips()).toEqual([expect.stringContaining('The preimage is the secret')]);
  });

  it('lead from the overview of the channel to a state in its part', async () => {
    await open('channel.svg');
    await page.locator('a', { hasText: 'awaitingAcceptance' }).click();
    await page.waitForURL(/channel\.lifecycle\.opening\.svg#/);
    expect(await litStates()).toEqual(['lifecycle.opening.awaitingAcceptance']);
  });
});
