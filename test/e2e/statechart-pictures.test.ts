/** The pictures of docs/reference/statecharts in Chromium at 1440 × 900: their text sizes, and their colours. */
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeInBrowser, startBrowser } from '../harness/browser.ts';

const folder = resolve(import.meta.dirname, '../../docs/reference/statecharts');

const OVERFLOWING = `[...document.querySelectorAll('.node text, .edge text')].filter((text) => {
  const [inner, outer] = [text.getBBox(), text.parentNode.querySelector('rect').getBBox()];
  return inner.width > outer.width || inner.y < outer.y || inner.y + inner.height > outer.y + outer.height;
}).map((text) => text.textContent)`;

describeInBrowser('the pictures of the charts', () => {
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    browser = await startBrowser();
    page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  });
  afterAll(() => browser.close());

  const open = (file: string) => page.goto(pathToFileURL(join(folder, file)).href);
  const styleOf = (selector: string, property: string): Promise<string> =>
    page.evaluate(`getComputedStyle(document.querySelector('${selector}')).${property}`);

  it('fit the window, with no text below 12 px, and all text in its box', async () => {
    for (const file of readdirSync(folder).filter((name) => name.endsWith('.svg'))) {
      await open(file);
      const smallest = await page.evaluate<number>(`Math.min(...[...document.querySelectorAll('text, tspan')]
        .map((text) => parseFloat(getComputedStyle(text).fontSize) * document.documentElement.getScreenCTM().a))`);
      expect(smallest, file).toBeCloseTo(12, 1);
      expect(await page.evaluate(OVERFLOWING), file).toEqual([]);
      expect(await page.evaluate('document.documentElement.getBoundingClientRect().width'), file).toBeLessThan(1440);
    }
  });

  it('light an arrow on hover, and tell its actions', async () => {
    await open('payment.svg');
    await page.getByText('give up', { exact: true }).last().hover();
    expect(await styleOf('.edge:hover .wire', 'strokeWidth')).toBe('2.6px');
    expect(await page.locator('.edge:hover title').textContent()).toMatch(
      /^cancel \[isNothingOut\] \/ noteCanceled\n(?:giveUp \[\w+\] \/ \w+\n){3}giveUp \/ \w/,
    );
  });

  it('are dark on a dark screen, and light in print', async () => {
    await open('channel.svg');
    await page.emulateMedia({ colorScheme: 'dark' });
    expect(await styleOf('.paper', 'fill')).toBe('rgb(15, 19, 21)');
    await page.emulateMedia({ media: 'print' });
    expect(await styleOf('.paper', 'fill')).toBe('rgb(255, 255, 255)');
  });
});
