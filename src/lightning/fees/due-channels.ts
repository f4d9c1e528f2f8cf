import type { ChannelTable } from '../channels/channel-table.ts';
import type { LiveChannel } from '../channels/live-channel.ts';

export type WatchedChannels = Pick<ChannelTable, 'all' | 'count' | 'get' | 'watch'>;

/** Spares a block the check of every channel's feerates, unless the estimates have changed. */
export class DueChannels {
  readonly #channels: WatchedChannels;
  readonly #due: Set<number>;
  #estimates: string | undefined;

  constructor(channels: WatchedChannels) {
    this.#channels = channels;
    this.#due = channels.watch();
  }

  /** Returns the channels that have not been checked against these estimates in their present state. */
  take(...estimates: readonly (number | undefined)[]): LiveChannel[] {
    const due =
      estimates.join() === this.#estimates
        ? [...this.#due].sort((a, b) => a - b).flatMap((index) => this.#channels.get(index) ?? [])
        : [...this.#channels.all()];
    this.#estimates = estimates.join();
    this.#due.clear();
    return due;
  }

  /** Makes the next `take` return this channel, even if nothing changes. */
  keep(channelIndex: number): void {
    this.#due.add(channelIndex);
  }
}
