/** What a node's owner does with the dashboard's dialogs. */
import { expect } from 'vitest';
import type { Visitor } from './browser.ts';
import { scanPng } from './qr.ts';

/** Opens a dialog by its button, fills its fields by their labels, and presses Enter. */
export async function submits(
  visitor: Visitor,
  button: string,
  fields: Readonly<Record<string, string>>,
): Promise<void> {
  await visitor.page.getByRole('button', { name: button, exact: true }).click();
  for (const [label, text] of Object.entries(fields)) await visitor.fills(label, text);
  await visitor.press('Enter');
}

/** Reads the QR code that is shown from a screenshot of it. */
export async function scans(visitor: Visitor): Promise<string> {
  const text = scanPng(await visitor.find('img', /^QR code/).screenshot());
  expect(text, 'the QR code can be read').toBeDefined();
  return text!;
}

/** Lets the next POST to a path reach the node, and drops its answer. */
export async function losesAnswer({ page }: Visitor, path: string): Promise<void> {
  let isLost = false;
  await page.route(`**${path}`, async (route) => {
    if (isLost || route.request().method() !== 'POST') return route.fallback();
    isLost = true;
    await route.fetch();
    await route.abort();
  });
}

/** Checks what is shown with axe, and that no stranger's text has become markup. */
export async function expectSound(visitor: Visitor): Promise<void> {
  expect(await visitor.accessibilityProblems()).toEqual([]);
  expect(await visitor.page.locator('img').count()).toBe(0);
  expect(await visitor.page.evaluate('document.body.innerText')).not.toMatch(/\p{Cf}/u);
}
