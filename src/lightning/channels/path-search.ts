/**
 * Finds a channel's path: the statechart transitions that led to a given journal entry. The search does not need to
 * replay every payment in the channel's history.
 */
import { wholeValue, type ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { Hop } from './hops.ts';
import { ReplayError } from './journal-keys.ts';
import type { Journals } from './journal.ts';
import { replayTo, type Moment } from './moment.ts';
import type { Waypoints } from './waypoints.ts';

type Region = 'lifecycle' | 'funding';

/** The search yields to the event loop after this many entries. */
const PAGE = 100;
/**
 * The maximum number of state-changing journal entries that a search collects for each statechart region. If there are
 * more such entries, the search keeps the latest ones.
 */
const MAX_ENTRIES = 100;
/** Results are cached for this many channels. */
const MAX_CHANNELS = 20;

/**
 * Searches channel journals and caches the results by channel index. The cache never becomes stale, because journal
 * entries are immutable and we never reuse the index of a channel that has a journal.
 */
export class PathSearch {
  readonly #journals: Journals;
  readonly #waypoints: Waypoints;
  readonly #searches = new BoundedMap<number, Search>(MAX_CHANNELS);

  constructor(journals: Journals, waypoints: Waypoints) {
    this.#journals = journals;
    this.#waypoints = waypoints;
  }

  /**
   * Returns the channel's lifecycle transitions up to the journal entry of `moment`, followed by the transitions of the
   * latest splice. If earlier journal entries are corrupt, returns undefined instead of throwing, so that the caller
   * can still display the channel's state at `moment`.
   */
  async of(channelIndex: number, moment: Moment): Promise<Hop[] | undefined> {
    const search = this.#searches.get(channelIndex) ?? new Search(this.#journals, channelIndex, this.#waypoints);
    this.#searches.set(channelIndex, search);
    try {
      return [...(await search.hops('lifecycle', moment)), ...(await search.hops('funding', moment))];
    } catch (error) {
      if (isDamage(error)) return undefined;
      throw error;
    }
  }
}

/** Returns true if the error indicates a corrupt journal, as opposed to an I/O error or a bug. */
const isDamage = (error: unknown): boolean =>
  error instanceof StorageError ? error.code === 'storage_damaged' : error instanceof RunnelError;

/**
 * A fingerprint for each region of the statechart. If two snapshots have the same fingerprint for a region, the search
 * can skip the entries between them. An undefined fingerprint never matches.
 */
type Rest = Readonly<Record<Region, string | undefined>>;

function restOf({ value, data }: ChannelSnapshot): Rest {
  const { lifecycle, funding } = wholeValue(value);
  return {
    // A channel never returns to `normal` after leaving that state. If two snapshots are both `normal`, the lifecycle
    // therefore did not change between them.
    lifecycle: lifecycle === 'normal' ? lifecycle : undefined,
    // Use the funding output as the fingerprint of the statechart's `funding` region. The search skips the journal
    // entries between two equal fingerprints. A failed splice leaves the funding output unchanged, so the search may
    // skip over failed splices.
    funding: funding === 'single' ? encodeJson([data.funding ?? null]) : undefined,
  };
}

/** A journal entry that changed the state of at least one statechart region. `states` holds the new states. */
interface Change {
  readonly sequence: number;
  readonly states: Partial<Record<Region, unknown>>;
}

class Search {
  readonly #journals: Journals;
  readonly #index: number;
  readonly #waypoints: Waypoints;
  /**
   * `#rests` caches the fingerprints of the channel's state, and `#read` caches the state changes found so far. Both
   * maps hold one value per interval between two checkpoints. The key is the sequence number of the interval's first
   * journal entry.
   */
  readonly #rests = new Map<number, Rest | undefined>();
  readonly #read = new Map<number, { next: number; readonly changes: Change[] }>();
  readonly #hops = new Map<number, readonly Hop[]>();

  constructor(journals: Journals, index: number, waypoints: Waypoints) {
    this.#journals = journals;
    this.#index = index;
    this.#waypoints = waypoints;
  }

  async hops(region: Region, { entry: { sequence }, hops, channel }: Moment): Promise<Hop[]> {
    const isOwn = ({ to }: Hop): boolean => to.startsWith(`channel.${region}.`);
    const first = this.#journals.journalStart(this.#index) ?? 0;
    const own = hops.filter(isOwn);
    // The search normally skips a range of journal entries if the region's state has the same fingerprint at both ends
    // of the range. An aborted splice leaves the fingerprint unchanged, so the search would miss a splice that this
    // entry aborted. Therefore, pass no fingerprint if this entry changed the region. That forces the search to read
    // the preceding entries.
    const rest = own.length > 0 ? undefined : restOf(channel.snapshot)[region];
    const entries: number[] = [];
    for await (const change of this.#changes(region, first, sequence, rest)) {
      const isEarlierSplice = change.states.funding === 'single' && (entries.length > 0 || own.length > 0);
      if (entries.length === MAX_ENTRIES || (region === 'funding' && isEarlierSplice)) break;
      entries.unshift(change.sequence);
    }
    const earlier: Hop[] = [];
    for (const each of entries) earlier.push(...(await this.#hopsAt(each)).filter(isOwn));
    return [...earlier, ...own];
  }

  /**
   * Yields the changes to `region` in the entries from `start` up to but excluding `end`, latest first. Splits the
   * range recursively at checkpoints. A subrange is skipped if the region's state has the same fingerprint (see `Rest`)
   * at both ends.
   */
  async *#changes(region: Region, start: number, end: number, restAtEnd?: string): AsyncGenerator<Change> {
    if (start >= end || (restAtEnd !== undefined && this.#restAt(start)?.[region] === restAtEnd)) return;
    const middle = this.#checkpointBetween(start, end);
    if (middle === undefined) {
      const changes = await this.#changesFrom(start, end);
      yield* changes.filter(({ sequence, states }) => sequence < end && states[region] !== undefined).toReversed();
      return;
    }
    yield* this.#changes(region, middle, end, restAtEnd);
    yield* this.#changes(region, start, middle, this.#restAt(middle)?.[region]);
  }

  /**
   * Returns a checkpoint near the middle of the range from `start` to `end`. If the first half of the range has no
   * checkpoint, looks progressively closer to `end`.
   */
  #checkpointBetween(start: number, end: number): number | undefined {
    for (let distance = Math.ceil((end - start) / 2); distance > 0; distance = Math.floor(distance / 2)) {
      const checkpoint = this.#journals.lastCheckpoint(this.#index, end - distance);
      if (checkpoint !== undefined && checkpoint > start) return checkpoint;
    }
    return undefined;
  }

  #restAt(start: number): Rest | undefined {
    if (!this.#rests.has(start)) {
      const event = this.#journals.journal(this.#index, start, 1)[0]?.entry.event;
      this.#rests.set(start, event?.type === 'checkpoint' ? restOf(event.snapshot) : undefined);
    }
    return this.#rests.get(start);
  }

  async #changesFrom(start: number, end: number): Promise<readonly Change[]> {
    const read = this.#read.get(start) ?? { next: start, changes: [] };
    this.#read.set(start, read);
    while (read.next < end) {
      const page = this.#journals.journal(this.#index, read.next, Math.min(PAGE, end - read.next));
      if (page[0]?.entry.sequence !== read.next) throw new ReplayError(`the journal lacks entry ${read.next}`);
      for (const { entry } of page) {
        const { lifecycle, funding } = entry.transitions;
        if ((lifecycle ?? funding) !== undefined)
          read.changes.push({ sequence: entry.sequence, states: { lifecycle, funding } });
      }
      read.next += page.length;
      await letOthersWork();
    }
    return read.changes;
  }

  async #hopsAt(sequence: number): Promise<readonly Hop[]> {
    const hops =
      this.#hops.get(sequence) ?? (await replayTo(this.#journals, this.#index, sequence, this.#waypoints))?.hops;
    if (hops === undefined) throw new ReplayError(`the journal lacks entry ${sequence}`);
    this.#hops.set(sequence, hops);
    return hops;
  }
}
