import { test as base, expect } from '@playwright/test';
import { meshFixtures, type MeshFixtures } from 'runnel/playwright';
import { startServer } from '../src/server.ts';
import { meshOptions } from './mesh.ts';

const test = base.extend<MeshFixtures<'customer' | 'shop'>>(meshFixtures(meshOptions)).extend({
  baseURL: async ({ mesh }, use) => {
    const server = await startServer({ url: mesh.shop.url, token: mesh.shop.token });
    await use(server.url);
    await server.close();
  },
});

test('a customer buys a coffee', async ({ page, mesh }) => {
  await page.goto('/');
  await page.getByRole('button', { name: 'Buy for 2500 sat' }).click();
  await expect(page.getByRole('status')).toHaveText('Please pay this invoice.');

  await mesh.customer.pay({ invoice: await page.getByRole('code').innerText() });
  await expect(page.getByRole('status')).toHaveText('Your coffee is on its way.');
});
