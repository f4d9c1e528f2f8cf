import { expect, it } from 'vitest';
import { DueChannels } from '../../../../src/lightning/fees/due-channels.ts';
import { channelsOf, fake, fakeChannel } from '../../../harness/chain/fakes.ts';

it('an unchanged channel is due when any estimate changes, and once after it was kept', () => {
  const channels = channelsOf([1, 2].map((index) => fakeChannel({}, { index })));
  const due = new DueChannels(fake({ ...channels, watch: () => new Set() }));
  const take = (...estimates: number[]) => due.take(...estimates).map(({ index }) => index);
  expect([take(1_000, 253), take(1_000, 253), take(1_000, 500)]).toEqual([[1, 2], [], [1, 2]]);
  due.keep(2);
  expect([take(1_000, 500), take(1_000, 500)]).toEqual([[2], []]);
});
