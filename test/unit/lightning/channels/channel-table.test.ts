// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it, vi } from 'vitest';
import { ChannelTable } from '../../../../src/lightning/channels/channel-table.ts';
import { fake } from '../../../harness/fakes.ts';

it('follows changes, and examines only the channels that have changed', () => {
  const table = fake(new ChannelTable());
  for (const index of [3, 1, 2]) table.put({ index, ids: ['shared', index] });
  const idsOf = vi.fn(({ ids }) => ids);
  const found = (key) => table.withKey(idsOf, key).map(({ index }) => index);
  expect([found('shared'), found(2)]).toEqual([[1, 2, 3], [2]]);
  Object.assign(table.get(2), { ids: ['new'] }).onChange();
  table.remove(3);
  expect([found('shared'), found(2), found('new')]).toEqual([[1], [], [2]]);
  expect(idsOf).toHaveBeenCalledTimes(4);
  const reloaded = { index: 2, ids: ['new'] };
  table.put(reloaded);
  expect(table.withKey(idsOf, 'new')[0]).toBe(reloaded);
});

it('refuses a caller that would create lookups without end', () => {
  const table = new ChannelTable();
  expect(() => Array.from({ length: 1_000 }, () => table.where(() => true))).toThrow('expected the same function');
});
