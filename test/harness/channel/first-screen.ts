import { expect } from 'vitest';
import type { Visitor } from '../browser.ts';

const FAULTS = `(() => {
  const story = document.querySelector('.channel-summary > :last-child').getBoundingClientRect();
  const faults = [...document.querySelectorAll('.statechart .chart-scroll')].flatMap((frame) => {
    const { left, right, bottom } = frame.getBoundingClientRect();
    return [
      left < story.right && 'is not beside the story',
      (right > innerWidth || bottom + scrollY > innerHeight) && 'is cut off',
      (frame.scrollWidth > frame.clientWidth || frame.scrollHeight > frame.clientHeight) && 'scrolls',
    ].flatMap((fault) => (fault ? frame.ariaLabel + ' ' + fault : []));
  });
  return (story.bottom + scrollY > innerHeight ? [...faults, 'the story is cut off'] : faults).join('; ');
})()`;

/** Checks that a channel's story and the regions with these headings are side by side and whole at 1280 × 800. */
export async function expectOnFirstScreen({ page }: Visitor, headings: readonly string[]): Promise<void> {
  const before = page.viewportSize()!;
  await page.setViewportSize({ width: 1_280, height: 800 });
  await page.locator('.channel-summary').waitFor();
  const patience = { timeout: 20_000 };
  await expect.poll(() => page.locator('.statechart .heading').allTextContents(), patience).toEqual(headings);
  await expect.poll(() => page.evaluate(FAULTS), patience).toBe('');
  await page.setViewportSize(before);
}

export const PAYMENT_HEADINGS = ["Peer's commitment", 'Our commitment', 'HTLCs in flight: 0'];
