import type { UnreliableOptions } from 'runnel/testing';
import { meshTest } from 'runnel/vitest';
import { meshOptions } from './mesh.ts';
import { startShop, type TestShop } from './start-shop.ts';

/** Each test gets the mesh, and a new shop on its node. */
export function shopTest(faults: Partial<UnreliableOptions> = {}) {
  const unreliable = { ...meshOptions.unreliable, ...faults };
  return meshTest({ ...meshOptions, unreliable }).extend<{ shop: TestShop }>({
    shop: async ({ mesh }, use) => {
      const shop = await startShop(mesh);
      await use(shop);
      shop.close();
    },
  });
}
