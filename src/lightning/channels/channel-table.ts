import type { LiveChannel } from './live-channel.ts';

/**
 * Returns the keys under which a channel can be found. The result may depend only on the channel itself. Pass the
 * same function each time, because the table keeps one lookup for each function.
 */
export type KeysOf<Key> = (channel: LiveChannel) => readonly Key[];

/** Selects channels. The same rules apply as for `KeysOf`. */
export type ChannelTest = (channel: LiveChannel) => boolean;

/** More lookups than this mean that a caller creates a new function for each call. */
const MAX_LOOKUPS = 200;

const NONE: readonly never[] = [];
const SELECTED = [true] as const;

/**
 * Holds the channels in memory, and finds them without visiting every channel. A lookup is built on first use. After
 * that, it examines only the channels that have changed since its previous use.
 */
export class ChannelTable {
  readonly #channels = new Map<number, LiveChannel>();
  readonly #watchers: Set<number>[] = [];
  readonly #lookups = new Map<KeysOf<unknown> | ChannelTest, Lookup>();

  get size(): number {
    return this.#channels.size;
  }

  all(): IterableIterator<LiveChannel> {
    return this.#channels.values();
  }

  get(channelIndex: number): LiveChannel | undefined {
    return this.#channels.get(channelIndex);
  }

  /** Returns the channels that pass the test, ordered by index. */
  where(test: ChannelTest): LiveChannel[] {
    return this.#inOrder(this.#selected(test));
  }

  count(test: ChannelTest): number {
    return this.#selected(test)?.size ?? 0;
  }

  /** Returns the channels that have the key, ordered by index. */
  withKey<Key>(keysOf: KeysOf<Key>, key: Key): LiveChannel[] {
    return this.#inOrder(this.#lookup(keysOf, keysOf).find(key));
  }

  /**
   * Returns a set with the indexes of all channels. The caller removes the indexes that it has handled. The table adds
   * an index again as soon as its channel is added, changed or removed, even within a turn.
   */
  watch(): Set<number> {
    const changed = new Set(this.#channels.keys());
    this.#watchers.push(changed);
    return changed;
  }

  /** Adds or replaces a channel. */
  protected put(channel: LiveChannel): void {
    this.#channels.set(channel.index, channel);
    channel.onChange = () => this.#changed(channel.index);
    this.#changed(channel.index);
  }

  protected remove(channelIndex: number): void {
    this.#channels.delete(channelIndex);
    this.#changed(channelIndex);
  }

  #changed(channelIndex: number): void {
    for (const changed of this.#watchers) changed.add(channelIndex);
  }

  #selected(test: ChannelTest): ReadonlySet<number> | undefined {
    return this.#lookup(test, (channel) => (test(channel) ? SELECTED : NONE)).find(true);
  }

  #inOrder(indexes: Iterable<number> = NONE): LiveChannel[] {
    return [...indexes].sort((a, b) => a - b).map((index) => this.#channels.get(index) as LiveChannel);
  }

  #lookup(id: KeysOf<unknown> | ChannelTest, keysOf: KeysOf<unknown>): Lookup {
    let lookup = this.#lookups.get(id);
    if (lookup !== undefined) return lookup;
    if (this.#lookups.size >= MAX_LOOKUPS) throw new TypeError('expected the same function in each lookup of channels');
    this.#lookups.set(id, (lookup = new Lookup(this, keysOf)));
    return lookup;
  }
}

class Lookup {
  readonly #table: ChannelTable;
  readonly #keysOf: KeysOf<unknown>;
  readonly #changed: Set<number>;
  readonly #keys = new Map<number, readonly unknown[]>();
  readonly #indexes = new Map<unknown, Set<number>>();

  constructor(table: ChannelTable, keysOf: KeysOf<unknown>) {
    this.#table = table;
    this.#keysOf = keysOf;
    this.#changed = table.watch();
  }

  find(key: unknown): ReadonlySet<number> | undefined {
    if (this.#changed.size > 0) {
      for (const index of this.#changed) this.#update(index);
      this.#changed.clear();
    }
    return this.#indexes.get(key);
  }

  #update(index: number): void {
    const channel = this.#table.get(index);
    const [before = NONE, keys] = [this.#keys.get(index), channel === undefined ? NONE : this.#keysOf(channel)];
    if (keys.length === before.length && keys.every((key, place) => key === before[place])) return;
    for (const key of before) {
      const indexes = this.#indexes.get(key);
      if (indexes?.delete(index) === true && indexes.size === 0) this.#indexes.delete(key);
    }
    for (const key of keys) this.#indexes.set(key, (this.#indexes.get(key) ?? new Set<number>()).add(index));
    if (keys.length === 0) this.#keys.delete(index);
    else this.#keys.set(index, keys);
  }
}
