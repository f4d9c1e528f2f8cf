import { test as base, expect } from '@playwright/test';
import { meshFixtures, type MeshFixtures } from 'runnel/playwright';
import { meshOptions } from './mesh.ts';
import { startShop } from './start-shop.ts';

const test = base.extend<MeshFixtures<'customer' | 'shop'>>(meshFixtures(meshOptions)).extend({
  baseURL: async ({ mesh }, use) => {
    const shop = await startShop(mesh);
    await use(shop.url);
    shop.close();
  },
});

test('a customer buys a coffee', async ({ page, mesh }) => {
  await page.goto('/');
  await page.getByRole('button', { name: 'Buy a coffee for $2.50' }).click();

  await mesh.customer.pay({ invoice: await page.getByRole('textbox', { name: 'Invoice' }).inputValue() });
  await page.waitForURL('/thanks.html');
  await expect(page.getByText('Your coffee is on its way.')).toBeVisible();
});
