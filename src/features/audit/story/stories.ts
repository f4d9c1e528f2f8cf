/** Tells the stories of channels from journals that need no check. Nodes and audit files share this. */
import type { SegmentedJournals } from '../../../api/sequence/trace-journal.ts';
import { BoundedMap } from '../../../common/runtime/bounded-map.ts';
import { letOthersWork } from '../../../common/runtime/other-work.ts';
import { ChannelReplay } from '../../../lightning/channels/replay.ts';
import type { NodeNotes } from '../notes.ts';
import { StoryRecord } from './record.ts';
import { storyOf } from './story.ts';
import type { BalancePlot, ChannelStory } from './types.ts';

export interface Told {
  /** Absent for a journal without entries. */
  readonly story?: ChannelStory;
  readonly plot: BalancePlot;
}

/** An entry takes a millisecond or more to replay. Further from its end than this, a journal is read at checkpoints. */
const MOST_REPLAYED = 2_000;
const MOST_SAMPLES = 200;
/** After this many entries, other tasks of the process get their turn. */
const ENTRIES_AT_ONCE = 10;
/** The records of this many channels are kept, so that the next call reads only new entries. */
const MOST_KEPT = 20;

interface Reading {
  /** The journal began with this entry when the reading did. */
  readonly start: number;
  readonly record: StoryRecord;
  replay: ChannelReplay;
  next: number;
}

export class JournalStories {
  readonly #journals: SegmentedJournals;
  readonly #mostReplayed: number;
  readonly #readings = new BoundedMap<number, Reading>(MOST_KEPT);

  constructor(journals: SegmentedJournals, mostReplayed = MOST_REPLAYED) {
    this.#journals = journals;
    this.#mostReplayed = mostReplayed;
  }

  /** Calls that overlap share one reading. Rejects if the journal contradicts itself. */
  async of(channelIndex: number, notes?: NodeNotes): Promise<Told> {
    const reading = this.#readingOf(channelIndex);
    const length = this.#journals.journalHead(channelIndex)?.length ?? 0;
    try {
      while (reading.next < length && this.#readOn(channelIndex, reading, length)) await letOthersWork();
    } catch (error) {
      this.#readings.delete(channelIndex);
      throw error;
    }
    const { facts, plot } = reading.record;
    return { ...(facts && { story: storyOf(facts, notes) }), plot };
  }

  /** Begins anew once entries were dropped, since the story links to entries and must be that of an export. */
  #readingOf(channelIndex: number): Reading {
    const start = this.#journals.journalStart(channelIndex) ?? 0;
    const kept = this.#readings.get(channelIndex);
    const reading =
      kept?.start === start
        ? kept
        : { start, record: new StoryRecord(), replay: new ChannelReplay({ isTrusted: true }), next: start };
    this.#readings.set(channelIndex, reading);
    return reading;
  }

  /** Reads a few entries. Returns false if there are none. */
  #readOn(channelIndex: number, reading: Reading, length: number): boolean {
    const journals = this.#journals;
    const goTo = (checkpoint: number): void => {
      reading.replay = new ChannelReplay({ isTrusted: true });
      reading.next = checkpoint;
    };
    const start = journals.journalStart(channelIndex) ?? 0;
    if (reading.next < start) goTo(start);
    const entries = journals.journal(channelIndex, reading.next, ENTRIES_AT_ONCE);
    for (const chained of entries) {
      reading.replay.step(chained);
      reading.record.take(chained.entry, reading.replay);
      reading.next += 1;
    }
    if (length - reading.next > this.#mostReplayed) {
      const ahead = journals.nextCheckpoint(channelIndex, reading.next + Math.floor((length - start) / MOST_SAMPLES));
      if (ahead !== undefined) goTo(ahead);
    }
    return entries.length > 0;
  }
}
