import { quiescenceOf } from '../../../machines/channel/channel.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { LiveChannel } from './live-channel.ts';

/**
 * The quiescence timeout. BOLT 2, "Channel Quiescence", requires it only for a quiescent channel with pending HTLCs. We
 * always apply it, from the first request, since quiescence also blocks new payments.
 */
export const QUIESCENCE_MS = 60_000;

export interface QuiescenceWatchOptions {
  readonly clock: Clock;
  readonly timedOut: (channelIndex: number) => void;
}

/**
 * Sends `quiescenceTimedOut` to quiescent channels. The statechart has no clock, since it is replayed from a journal.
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
