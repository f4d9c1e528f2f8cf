import { awaitedAnswers } from '../../../machines/channel/connection/awaited-answers.ts';
import { promptAnswers, type PromptAnswer } from '../../../machines/channel/events.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { backoff } from '../../common/runtime/tasks.ts';
import type { LiveChannel } from './live-channel.ts';

/**
 * The initial timeout for a peer's response. lnd and eclair also allow one minute, and LDK allows one to two minutes.
 */
const INITIAL_TIMEOUT_MS = 60_000;

/**
 * The upper limit for the timeout, which doubles each time it expires. We back off because each expiry causes a
 * reconnect, and a reconnect also interrupts any healthy channels with the same peer.
 */
const MAX_TIMEOUT_MS = 3_600_000;

export interface ResponseTimeoutsOptions {
  readonly clock: Clock;
  readonly overdue: (channelIndex: number, message: PromptAnswer) => void;
}

interface Wait {
  /**
   * A counter, such as a commitment number, that identifies which message of this type we are waiting for. Undefined if
   * we are not waiting.
   */
  due: number | undefined;
  /**
   * The last value that `due` had while we were waiting for a message. Unlike `due`, this field survives a disconnect.
   */
  last: number | undefined;
  /** The current timeout. It doubles each time that it expires, and is reset when the message arrives. */
  timeoutMs: number;
  cancelTimer: () => void;
}

/**
 * Sends `answerOverdue` to a channel if its peer does not respond in time. The timers are kept here because the
 * statechart must be replayable from its journal, and therefore has no clock.
 */
export class ResponseTimeouts {
  readonly #options: ResponseTimeoutsOptions;
  readonly #waits = new Map<number, Map<PromptAnswer, Wait>>();

  constructor(options: ResponseTimeoutsOptions) {
    this.#options = options;
  }

  /** Call this for each channel that a turn touched, once the turn is on disk. */
  changed({
    index,
    isEnded,
    value,
    data,
    htlcs,
  }: Pick<LiveChannel, 'index' | 'isEnded' | 'value' | 'data' | 'htlcs'>): void {
    const awaited = awaitedAnswers(value, data, htlcs.size > 0);
    for (const message of promptAnswers) {
      const due = awaited[message];
      const wait = this.#waitFor(index, message);
      if (value.connection === 'online' && due !== wait.last) wait.timeoutMs = INITIAL_TIMEOUT_MS;
      if (due !== wait.due) this.#expect(index, message, wait, due);
    }
    if (isEnded) this.#waits.delete(index);
  }

  #waitFor(index: number, message: PromptAnswer): Wait {
    const waits = this.#waits.get(index) ?? new Map<PromptAnswer, Wait>();
    const wait = waits.get(message) ?? {
      due: undefined,
      last: undefined,
      timeoutMs: INITIAL_TIMEOUT_MS,
      cancelTimer: () => {},
    };
    this.#waits.set(index, waits.set(message, wait));
    return wait;
  }

  #expect(index: number, message: PromptAnswer, wait: Wait, due: number | undefined): void {
    const { clock, overdue } = this.#options;
    wait.cancelTimer();
    wait.due = due;
    if (due === undefined) return;
    wait.last = due;
    wait.cancelTimer = clock.setTimer(wait.timeoutMs, () => {
      wait.timeoutMs = backoff(wait.timeoutMs, MAX_TIMEOUT_MS);
      overdue(index, message);
    });
  }
}
