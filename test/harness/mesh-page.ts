/** What a visitor does on the dashboard's page of the mesh. */
import type { Page } from 'playwright-core';

/** Shows the lists or a cluster's controls, unless they are shown already. */
export async function unfold(page: Page, name: 'Find' | 'Change'): Promise<void> {
  const button = page.locator('.mesh-page > .page-head').getByRole('button', { name, exact: true });
  if ((await button.getAttribute('aria-expanded')) !== 'true') await button.click();
}
