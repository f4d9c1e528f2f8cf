/** The path and the story of a channel whose journal is long, cut short or damaged. */
import { describe, expect, it } from 'vitest';
import { StorageError } from '../../../../src/common/storage/database.ts';
import { JournalStories } from '../../../../src/features/audit/story/stories.ts';
import type { Journals } from '../../../../src/lightning/channels/journal.ts';
import { replayTo } from '../../../../src/lightning/channels/moment.ts';
import { PathSearch } from '../../../../src/lightning/channels/path-search.ts';
import { Waypoints } from '../../../../src/lightning/channels/waypoints.ts';
import { auditedChannel, entriesOf } from '../../../harness/audit/audited-channel.ts';

describe("a channel's path", async () => {
  const [end] = auditedChannel(5, 3);
  const { store } = end;
  const { length } = store.journalHead(0)!;
  const moment = (await replayTo(store, 0, length - 1))!;
  const pathIn = (changes: Partial<Journals>, at = moment) => {
    const journals: Journals = {
      journal: (...given) => store.journal(...given),
      journalHead: () => ({ length: at.entry.sequence + 1 }),
      journalStart: () => 0,
      lastCheckpoint: (...given) => store.lastCheckpoint(...given),
      ...changes,
    };
    return new PathSearch(journals, new Waypoints()).of(0, at);
  };
  const failing = (error: Error) =>
    pathIn({
      journal() {
        throw error;
      },
    });

  it('is absent if earlier entries are damaged or missing, and hides no other error', async () => {
    expect(await failing(new StorageError('storage_damaged', 'a row'))).toBeUndefined();
    expect(await pathIn({ journal: () => [] })).toBeUndefined();
    await expect(failing(new TypeError('a mistake'))).rejects.toThrow('a mistake');
  });

  it('takes few lookups among 100,000 checkpoints', async () => {
    const checkpoint = entriesOf(end).findLast(({ entry }) => entry.event.type === 'checkpoint')!;
    let numLookups = 0;
    const path = await pathIn(
      {
        journal: (index, from, limit) =>
          from < length
            ? store.journal(index, from, limit)
            : [{ ...checkpoint, entry: { ...checkpoint.entry, sequence: from } }],
        lastCheckpoint(index, sequence) {
          numLookups += 1;
          return sequence < length ? store.lastCheckpoint(index, sequence) : sequence;
        },
      },
      { ...moment, entry: { ...moment.entry, sequence: 100_000 } },
    );
    expect(path).toEqual(await pathIn({}));
    expect(path?.at(-1)?.to).toBe('channel.lifecycle.normal');
    expect(numLookups).toBeLessThan(100);
  });

  it('offers no end that needs a revocation, a second commitment or a shutdown before there is one', async () => {
    const opened = (await pathIn({}))!.at(-1)!.sequence;
    const ends = async (sequence: number): Promise<string[]> =>
      (await replayTo(store, 0, sequence))!.channel
        .ruledOut()
        .filter((id) => id.startsWith('channel.lifecycle:fundingSpent'));
    const [mutual, next, revoked] = [3, 6, 7].map((place) => `channel.lifecycle:fundingSpent:${place}`);
    expect(await ends(opened)).toEqual(expect.arrayContaining([mutual, next, revoked]));
    expect(await ends(length - 1)).not.toContain(revoked);
  });
});

it('a story that was told before entries were dropped is told anew', async () => {
  const [{ store, database }] = auditedChannel(5, 3);
  const stories = new JournalStories(store);
  await stories.of(0);
  database.transaction(() => store.pruneJournal(0, 10));
  const told = await stories.of(0);
  expect(told.story?.sentences[1]?.text).toContain(`before ${store.journalStart(0)} were dropped`);
  expect(told).toEqual(await new JournalStories(store).of(0));
});
