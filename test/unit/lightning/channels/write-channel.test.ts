import { expect, it, vi } from 'vitest';
import { rowText } from '../../../../src/lightning/channels/journal.ts';
import { writeChannel } from '../../../../src/lightning/channels/write-channel.ts';
import { fake } from '../../../harness/fakes.ts';

it('encodes an unchanged part of a row once in 200 writes, and always stores the whole row', () => {
  const read = vi.fn(() => 7n);
  const part = Object.defineProperty({}, 'amountMsat', { enumerable: true, get: read });
  const value = { lifecycle: 'normal' };
  const store = { save: vi.fn(), append: vi.fn(), htlcs: { save: vi.fn() } };
  const channel = { value, htlcs: { takeChanges: () => [] }, takeEntries: () => [], entriesSinceCheckpoint: 0 };
  const write = (count: number): void => {
    writeChannel(fake({ store }), fake({ ...channel, data: { count, part } }));
    expect(store.save.mock.lastCall?.[1]).toBe(rowText(fake({ value, data: { count, part: { amountMsat: 7n } } })));
  };
  write(0);
  read.mockClear();
  for (let count = 1; count <= 400; count++) write(count);
  expect(read).toHaveBeenCalledTimes(2);
});
