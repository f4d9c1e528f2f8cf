import type { UnreliableOptions } from 'runnel/testing';
import { meshTest } from 'runnel/vitest';
import { Shop } from '../src/shop.ts';
import { meshOptions } from './mesh.ts';

/** Each test gets the mesh, a new shop on its node, and the list of the orders that this shop has delivered. */
export function shopTest(faults: Partial<UnreliableOptions> = {}) {
  const unreliable = { ...meshOptions.unreliable, ...faults };
  return meshTest({ ...meshOptions, unreliable }).extend<{ deliveries: string[]; shop: Shop }>({
    deliveries: async ({}, use) => use([]),
    shop: async ({ mesh, deliveries }, use) => {
      const shop = new Shop(mesh.shop, (order) => deliveries.push(order));
      await use(shop);
      await shop.close();
    },
  });
}
