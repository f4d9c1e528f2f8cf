import { defineConfig } from '@playwright/test';

export default defineConfig({
  testMatch: 'test/*.browser.ts',
  timeout: 60_000,
  expect: { timeout: 20_000 },
  // `CHROMIUM` may name a browser that the machine has, in place of the one that Playwright installs.
  use: { launchOptions: { executablePath: process.env.CHROMIUM } },
});
