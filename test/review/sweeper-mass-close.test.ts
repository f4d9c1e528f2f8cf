/** Made by a model. A round for hundreds of force closes does little work for each, and in short slices. */
// @module-tag long
import { expect, it } from 'vitest';
import { massClose } from '../harness/sweep/mass-close.ts';

const COUNT = 200;

it.each(['confirmed', 'unconfirmed'] as const)(
  'divides the fee reserve once for all %s closes that lack a UTXO',
  async (kind) => {
    const { sweeper, counts, requests } = massClose(COUNT, 1, 8_000_000, (run) => run());
    await sweeper.update(requests[kind]);
    expect(counts.broadcasts).toBeGreaterThan(0);
    expect(counts.allocations).toBeLessThan(10);
  },
);

it('funds the fewer sweeps in a slice, the more channels each of them has to consider', async () => {
  const perSlice: number[] = [];
  const { sweeper, counts, requests } = massClose(COUNT, 25, 8_000_000, (run) => {
    perSlice.push(counts.allocations);
    counts.allocations = 0;
    run();
  });
  await sweeper.update(requests.confirmed);
  expect(counts.broadcasts).toBe(25);
  expect(Math.max(...perSlice)).toBeLessThanOrEqual(6);
});

it('finds new UTXOs in the next round, although no sweep has changed since the wallet was short', async () => {
  const { sweeper, counts, requests, rig } = massClose(3, 0, 0, (run) => run());
  await sweeper.update(requests.confirmed);
  expect(counts.broadcasts).toBe(0);
  rig.deposit(1_000_000n, 1_000_000n, 1_000_000n);
  await sweeper.update(requests.confirmed);
  expect(counts.broadcasts).toBe(3);
});
