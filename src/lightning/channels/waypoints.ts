import type { ChannelReplay } from './replay.ts';

/** A cached state from which a journal replay can resume. */
export interface Waypoint {
  readonly channelIndex: number;
  /** The sequence number of the next journal entry to replay. */
  readonly next: number;
  /** The most recent block height that appears in a journal entry since the last checkpoint. */
  readonly blockHeight: number | undefined;
  readonly resume: () => ChannelReplay;
}

/**
 * The maximum number of waypoints, or saved replay states, in the cache. A replay adds a waypoint every 20 journal
 * entries. The cache therefore spans 2,000 entries, which is twice the default checkpoint interval.
 */
const MAX_KEPT = 100;

/**
 * Caches intermediate states of recent replays. When a user steps forwards or backwards through a journal, each step
 * only has to replay a few entries, instead of all entries since the last checkpoint.
 */
export class Waypoints {
  readonly #kept: Waypoint[] = [];

  add(waypoint: Waypoint): void {
    if (this.#kept.push(waypoint) > MAX_KEPT) this.#kept.shift();
  }

  /** Returns the latest cached replay state between the journal entries numbered `start` and `sequence`. */
  nearest(channelIndex: number, start: number, sequence: number): Waypoint | undefined {
    return this.#kept
      .filter((each) => each.channelIndex === channelIndex && each.next > start && each.next <= sequence)
      .sort((a, b) => a.next - b.next)
      .at(-1);
  }
}
