import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { transitionsDuring } from '../../../machines/stepping/cached-logic.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { hopsOf, type Hop } from './hops.ts';
import type { JournalEvent, Journals } from './journal.ts';
import { ChannelReplay, type ReplayStep } from './replay.ts';
import type { Waypoints } from './waypoints.ts';

/** A channel's state after a given journal entry, together with the changes that the entry caused. */
export interface Moment extends ReplayStep {
  readonly hash: Uint8Array;
  /**
   * The most recent block height recorded in the journal as of this entry. The real chain tip may have been higher,
   * since the journal omits blocks that did not affect the channel.
   */
  readonly blockHeight: number;
  /**
   * The channel's state before the entry. Undefined if the entry is the first in the journal. Also undefined for a
   * checkpoint, since a checkpoint changes nothing.
   */
  readonly previous: ChannelSnapshot | undefined;
  /** The statechart transitions that the entry caused. */
  readonly hops: readonly Hop[];
  /** The replayed channel after this entry, including its HTLCs and per-commitment points. */
  readonly channel: ChannelReplay;
}

/** A replay yields to the event loop after this many entries. */
const ENTRIES_AT_ONCE = 20;
/**
 * The maximum number of journal entries that `heightBefore` searches for a block height, going back from a checkpoint.
 */
const MAX_SEARCHED = 500;

/**
 * Reconstructs a channel's state after entry `sequence` of our own journal, by replaying from the preceding checkpoint.
 * Returns undefined if the entry does not exist or was pruned. Throws `ReplayError` if the journal is inconsistent.
 *
 * `waypoints` is an optional cache of intermediate states. The replay resumes from the nearest cached state, and adds
 * new states to the cache.
 */
export async function replayTo(
  store: Journals,
  channelIndex: number,
  sequence: number,
  waypoints?: Waypoints,
): Promise<Moment | undefined> {
  const start = store.lastCheckpoint(channelIndex, sequence) ?? 0;
  const near = waypoints?.nearest(channelIndex, start, sequence);
  const replay = near?.resume() ?? new ChannelReplay({ isTrusted: true });
  let blockHeight = near?.blockHeight;
  for (let from = near?.next ?? start; from <= sequence; from += ENTRIES_AT_ONCE) {
    const entries = store.journal(channelIndex, from, Math.min(ENTRIES_AT_ONCE, sequence - from + 1));
    // The journal may have been pruned while we yielded to the event loop.
    if (entries[0]?.entry.sequence !== from) return undefined;
    for (const chained of entries) {
      const previous = chained.entry.sequence === sequence && sequence > start ? replay.snapshot : undefined;
      const [step, microsteps] = transitionsDuring(() => replay.step(chained));
      blockHeight = heightIn(chained.entry.event) ?? blockHeight;
      if (chained.entry.sequence !== sequence) continue;
      return {
        ...step,
        hash: chained.hash,
        blockHeight: blockHeight ?? heightBefore(store, channelIndex, start) ?? heightOf(replay.data),
        previous,
        hops: hopsOf(chained.entry, microsteps),
        channel: replay,
      };
    }
    waypoints?.add({ channelIndex, next: replay.next, blockHeight, resume: replay.save() });
    await letOthersWork();
  }
  return undefined;
}

/** Returns the height of the chain tip, if the event reveals it. */
function heightIn(event: JournalEvent): number | undefined {
  switch (event.type) {
    case 'blockConnected':
      return event.height;
    case 'blockDisconnected':
      return event.height - 1;
    case 'fundingDepth':
    case 'spliceDepth':
    case 'fundingSpent':
    case 'spliceFound':
      return event.depth > 0 ? event.blockHeight + event.depth - 1 : undefined;
    default:
      return undefined;
  }
}

/**
 * Searches the journal entries shortly before `checkpoint`, and returns the last block height that they mention.
 * Returns undefined if those entries mention no height or were pruned.
 */
function heightBefore(store: Journals, channelIndex: number, checkpoint: number): number | undefined {
  const from = Math.max(store.journalStart(channelIndex) ?? 0, checkpoint - MAX_SEARCHED);
  const heights = store
    .journal(channelIndex, from, checkpoint - from)
    .flatMap(({ entry }) => heightIn(entry.event) ?? []);
  return heights.at(-1);
}

const tipOf = ({ confirmation }: Pick<ChannelData, 'confirmation'>): number =>
  confirmation === undefined ? 0 : confirmation.blockHeight + confirmation.depth - 1;

/** Returns the highest block height that occurs in a channel's data. */
const heightOf = ({ openedAtHeight, confirmation, splices = [], fundingSpend, outputs = [] }: ChannelData): number =>
  Math.max(
    openedAtHeight,
    ...[{ confirmation }, ...splices].map(tipOf),
    fundingSpend?.blockHeight ?? 0,
    ...outputs.map(({ blockHeight, spend }) => spend?.blockHeight ?? blockHeight),
  );
