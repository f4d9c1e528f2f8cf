/** Somebody who looks at the dashboard: headless Chromium, driven by what a person sees and does. */
import axe from 'axe-core';
import type { Browser, Locator, Page } from 'playwright-core';
import { describe } from 'vitest';
import { findChromium, startBrowser } from '../../scripts/bench/viewer/chromium.ts';
import { PATIENCE_MS } from './time-limits.ts';

export { findChromium, startBrowser };

const RULES = {
  all: { type: 'tag', values: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] },
  // Only these rules can judge a page differently in another theme.
  contrast: { type: 'rule', values: ['color-contrast', 'link-in-text-block'] },
};

export type Role = Parameters<Page['getByRole']>[0];

/** `describe` for tests in a browser: they are skipped, and say so, where there is none. */
export function describeInBrowser(title: string, tests: () => void): void {
  if (findChromium() !== undefined) describe(title, tests);
  else describe.skip(`${title} (skipped: no Chromium; install it, or name one with RUNNEL_CHROMIUM)`, tests);
}

export interface Look {
  readonly theme?: 'light' | 'dark';
  readonly width?: number;
  readonly height?: number;
  readonly calm?: boolean;
  readonly offline?: boolean;
}

/** One visitor with a fresh tab of their own. */
export class Visitor {
  readonly page: Page;
  /** What no visit may bring: errors, violations of the page's policy, requests to elsewhere. */
  readonly offences: string[] = [];

  private constructor(page: Page) {
    this.page = page;
  }

  /** Opens a link in a new tab. */
  static async open(
    browser: Browser,
    link: string,
    { theme = 'light', width = 1_280, height = 860, calm = false, offline = false }: Look = {},
  ): Promise<Visitor> {
    const context = await browser.newContext({
      viewport: { width, height },
      offline,
      colorScheme: theme,
      reducedMotion: calm ? 'reduce' : 'no-preference',
      // The visitor has read the browser's warning of the node's own certificate, and goes on.
      ignoreHTTPSErrors: link.startsWith('https:'),
    });
    const visitor = new Visitor(await context.newPage());
    // Before a test's own time is up, so that it says what was waited for.
    visitor.page.setDefaultTimeout(PATIENCE_MS);
    visitor.#watch(link);
    await visitor.page.goto(link);
    return visitor;
  }

  async leave(): Promise<void> {
    await this.page.context().close();
  }

  /** What stands after the `#` of the address. */
  get place(): string {
    return new URL(this.page.url()).hash;
  }

  async goTo(hash: string): Promise<void> {
    await this.page.evaluate(
      (to) => ((globalThis as unknown as { location: { hash: string } }).location.hash = to),
      hash,
    );
  }

  /** Waits until it is there to be seen. */
  async sees(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).first().waitFor({ state: 'visible' });
  }

  async seesHeading(name: string | RegExp): Promise<void> {
    await this.page.getByRole('heading', { name }).first().waitFor({ state: 'visible' });
  }

  async press(...keys: readonly string[]): Promise<void> {
    for (const key of keys) await this.page.keyboard.press(key);
  }

  async clicks(role: Role, name: string | RegExp): Promise<void> {
    await this.find(role, name).click();
  }

  async fills(label: string | RegExp, text: string): Promise<void> {
    await this.page.getByLabel(label, { exact: true }).and(this.page.locator('input')).fill(text);
  }

  find(role: Role, name: string | RegExp): Locator {
    return this.page.getByRole(role, { name }).first();
  }

  /** Returns the texts that are drawn smaller than `pixels`, after any scaling of a picture, each with its size. */
  textsBelow(pixels: number): Promise<string[]> {
    return this.page.evaluate(`[...document.body.querySelectorAll('*')].flatMap((element) => {
      const text = [...element.childNodes].find((node) => node.nodeType === Node.TEXT_NODE && node.data.trim() !== '');
      if (text === undefined || !element.checkVisibility()) return [];
      const { a = 1, d = 1 } = element.getScreenCTM?.() ?? {};
      const size = parseFloat(getComputedStyle(element).fontSize) * Math.min(a, d);
      return size < ${pixels} - 0.005 ? [size.toFixed(2) + ' px: ' + text.data] : [];
    })`);
  }

  /** What axe finds against WCAG 2.2 AA, or against its contrast alone, each as a line. */
  async accessibilityProblems(of: keyof typeof RULES = 'all'): Promise<string[]> {
    for (const frame of this.page.frames())
      if (await frame.evaluate("typeof axe === 'undefined'")) await frame.evaluate(`${axe.source}; undefined`);
    // Axe would also describe each element that passes, which takes longer than its checks.
    const options = JSON.stringify({ runOnly: RULES[of], resultTypes: ['violations'] });
    const violations = await this.page.evaluate<axe.Result[]>(`axe.run(${options}).then((all) => all.violations)`);
    return violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 160)} ${failureSummary ?? ''}`),
    );
  }

  /** The size in pixels of the smallest text that is shown within what a selector names. */
  async smallestText(selector: string): Promise<number> {
    return this.page.evaluate(`Math.min(...[...document.querySelectorAll(${JSON.stringify(`${selector} *`)})]
      .filter((each) => each.checkVisibility() && [...each.childNodes].some((node) => node.nodeType === 3 && node.data.trim()))
      .map((each) => parseFloat(getComputedStyle(each).fontSize)))`);
  }

  #watch(link: string): void {
    const { origin } = new URL(link);
    this.page.on('console', (message) => {
      // What a test provokes (a refusal, a node that is gone) the browser logs by itself.
      if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
        this.offences.push(message.text());
    });
    this.page.on('pageerror', (error) => this.offences.push(String(error.stack ?? error)));
    this.page.on('request', (request) => {
      const url = request.url();
      if (url.split('#')[0] !== link.split('#')[0] && !url.startsWith(`${origin}/`) && !/^(?:data|blob):/.test(url))
        this.offences.push(`a request to ${url}`);
    });
    this.page.on('websocket', (socket) => {
      if (new URL(socket.url()).host !== new URL(origin).host) this.offences.push(`a WebSocket to ${socket.url()}`);
    });
    this.page.on('dialog', (dialog) => {
      this.offences.push(`a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
  }
}
