/** Finds and starts the headless Chromium that benchmarks and tests drive. */
import { chromium, type Browser } from 'playwright-core';
import { findNamedOrInstalled } from '../../../src/devnet/installed-programs.ts';

/**
 * Chromium of `RUNNEL_CHROMIUM`, or the first of its names on the PATH; undefined where there is none. The headless shell
 * is Playwright's own default: it builds no window around each page.
 */
export const findChromium = (): string | undefined =>
  ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable']
    .map((name) => findNamedOrInstalled('RUNNEL_CHROMIUM', name))
    .find((program) => program !== undefined);

export async function startBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: findChromium(),
    args: [
      '--no-sandbox',
      '--disable-gpu',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
}
