import type { ChannelTable } from './channel-table.ts';
import type { LiveChannel } from './live-channel.ts';

export interface Rank<Group> {
  readonly groups: readonly Group[];
  /** Within a group, the channel with the highest score comes first. Ties go to the older channel. */
  readonly score: bigint;
}

type Entry<Group> = Rank<Group> & { readonly index: number };
type Channels = Pick<ChannelTable, 'get' | 'watch'>;

/** Keeps channels sorted within groups. A query examines only the channels that have changed since the last one. */
export class ChannelRanking<Group extends string = string> {
  readonly #channels: Channels;
  readonly #rankOf: (channel: LiveChannel) => Rank<Group> | undefined;
  readonly #entries = new Map<number, Entry<Group>>();
  readonly #groups = new Map<Group, Entry<Group>[]>();
  #changed: Set<number> | undefined;

  /** If `rankOf` depends on anything but the channel's statechart, call `invalidate` when that changes. */
  constructor(channels: Channels, rankOf: (channel: LiveChannel) => Rank<Group> | undefined) {
    this.#channels = channels;
    this.#rankOf = rankOf;
  }

  invalidate(channelIndex: number): void {
    this.#changed?.add(channelIndex);
  }

  /** Returns the groups that have channels. */
  groups(): Group[] {
    return [...this.#current().keys()];
  }

  count(group: Group): number {
    return this.#current().get(group)?.length ?? 0;
  }

  /** Yields a group's channels, best first. No channel may change during the iteration. */
  *of(group: Group): Generator<LiveChannel, void> {
    for (const { index } of this.#current().get(group) ?? []) yield this.#channels.get(index) as LiveChannel;
  }

  #current(): ReadonlyMap<Group, readonly Entry<Group>[]> {
    const changed = (this.#changed ??= this.#channels.watch());
    for (const index of changed) {
      this.#remove(index);
      const channel = this.#channels.get(index);
      const rank = channel && this.#rankOf(channel);
      if (rank !== undefined) this.#add({ index, ...rank });
    }
    changed.clear();
    return this.#groups;
  }

  #add(entry: Entry<Group>): void {
    this.#entries.set(entry.index, entry);
    for (const group of entry.groups) {
      const sorted = this.#groups.get(group) ?? [];
      sorted.splice(positionOf(entry, sorted), 0, entry);
      this.#groups.set(group, sorted);
    }
  }

  #remove(index: number): void {
    const entry = this.#entries.get(index);
    if (entry === undefined) return;
    this.#entries.delete(index);
    for (const group of entry.groups) {
      const sorted = this.#groups.get(group) ?? [];
      sorted.splice(positionOf(entry, sorted), 1);
      if (sorted.length === 0) this.#groups.delete(group);
    }
  }
}

function positionOf({ score, index }: Entry<unknown>, sorted: readonly Entry<unknown>[]): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const other = sorted[middle] as Entry<unknown>;
    if (other.score > score || (other.score === score && other.index < index)) low = middle + 1;
    else high = middle;
  }
  return low;
}
