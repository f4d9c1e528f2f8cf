import { awaitedAnswers } from '../../../machines/channel/connection/awaited-answers.ts';
import { promptAnswers, type PromptAnswer } from '../../../machines/channel/events.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { backoff } from '../../common/runtime/tasks.ts';
import type { LiveChannel } from './live-channel.ts';

/** The initial timeout for a peer's response. lnd and eclair also allow one minute, and LDK one to two. */
const INITIAL_TIMEOUT_MS = 60_000;

/**
 * The timeout backs off up to this limit. Each timeout causes a reconnect, which also interrupts the peer's other
 * channels, even if they work well.
 */
const MAX_TIMEOUT_MS = 3_600_000;

export interface ResponseTimeoutsOptions {
  readonly clock: Clock;
  readonly overdue: (channelIndex: number, message: PromptAnswer) => void;
}

interface Wait {
  /** The sequence number of the message that we are waiting for, if any. */
  due: number | undefined;
  /** The last defined value of `due`. It is kept across a disconnect. */
  last: number | undefined;
  /** The current timeout. It doubles each time that it expires, and is reset when the message arrives. */
  timeoutMs: number;
  cancelTimer: () => void;
}

/**
 * Sends `answerOverdue` to a channel whose peer does not respond in time. The timers live outside the statechart, which
 * must be replayable from a journal without a clock.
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
