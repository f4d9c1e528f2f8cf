import { quiescenceOf } from '../../../machines/channel/channel.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LiveChannel } from './live-channel.ts';

/**
 * The quiescence timeout. BOLT 2, "Channel Quiescence", requires a timeout only when a quiescent channel has pending
 * HTLCs. We apply the timeout even without HTLCs, since quiescence also blocks new payments. The timer starts as soon
 * as quiescence is requested.
 */
export const QUIESCENCE_MS = 60_000;

export interface QuiescenceWatchOptions {
  readonly clock: Clock;
  readonly timedOut: (channelIndex: number) => void;
}

/**
 * Sends `quiescenceTimedOut` to a channel that stays quiescent for too long. The timer is kept here because the
 * statechart must be replayable from its journal, and therefore has no clock.
 */
export class QuiescenceWatch {
  readonly #options: QuiescenceWatchOptions;
  readonly #cancelTimers = new Map<number, () => void>();

  constructor(options: QuiescenceWatchOptions) {
    this.#options = options;
  }

  /** Call this for each channel that a turn touched, once the turn is on disk. */
  changed({ index, value }: Pick<LiveChannel, 'index' | 'value'>): void {
    const { clock, timedOut } = this.#options;
    const cancel = this.#cancelTimers.get(index);
    if (quiescenceOf(value) === undefined) {
      cancel?.();
      this.#cancelTimers.delete(index);
    } else if (cancel === undefined) {
      const end = (): void => {
        this.#cancelTimers.delete(index);
        timedOut(index);
      };
      this.#cancelTimers.set(index, clock.setTimer(QUIESCENCE_MS, end));
    }
  }
}
