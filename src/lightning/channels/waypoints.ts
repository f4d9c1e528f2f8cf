import type { ChannelReplay } from './replay.ts';

/** A replay of a channel's journal can go on from here. */
export interface Waypoint {
  readonly channelIndex: number;
  /** The number of the entry that comes next. */
  readonly next: number;
  /** The last height that the entries since the checkpoint have named. */
  readonly blockHeight: number | undefined;
  readonly resume: () => ChannelReplay;
}

/** A replay leaves a waypoint every 20 entries, so these cover the stretches of two checkpoints. */
const MOST_KEPT = 100;

/**
 * Keeps the places that the latest replays passed. A person who steps through a journal, forwards or backwards, then
 * waits for a few entries and not for all since the last checkpoint.
 */
export class Waypoints {
  readonly #kept: Waypoint[] = [];

  add(waypoint: Waypoint): void {
    if (this.#kept.push(waypoint) > MOST_KEPT) this.#kept.shift();
  }

  /** Returns the last waypoint between the entries `start` and `sequence`. */
  nearest(channelIndex: number, start: number, sequence: number): Waypoint | undefined {
    return this.#kept
      .filter((each) => each.channelIndex === channelIndex && each.next > start && each.next <= sequence)
      .sort((a, b) => a.next - b.next)
      .at(-1);
  }
}
