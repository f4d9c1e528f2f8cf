import { uniqueIdsOf } from '../../machines/channel/announcement/short-ids.ts';
import type { Fake } from './fakes.ts';

/** Returns the lookups of `ChannelTable` for fake channels, which tests add, change and remove without notice. */
export const channelLookups = (all: () => readonly Fake[]): Fake => ({
  where: (test: Fake) => all().filter((each) => test(each)),
  count: (test: Fake) => all().filter((each) => test(each)).length,
  withKey: (keysOf: Fake, key: Fake) => all().filter((each) => keysOf(each).includes(key)),
  withId: (id: bigint) => all().filter(({ data }) => uniqueIdsOf(data).includes(id)),
  watch() {
    const seen = new Set<number>();
    return {
      size: Infinity,
      add: (index: number) => seen.add(index),
      delete() {},
      clear() {},
      [Symbol.iterator]() {
        for (const { index } of all()) seen.add(index);
        return seen.values();
      },
    };
  },
});
