import { awaitedAnswers } from '../../../machines/channel/connection/awaited-answers.ts';
import { promptAnswers, type PromptAnswer } from '../../../machines/channel/events.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { backoff } from '../../common/runtime/tasks.ts';
import type { LiveChannel } from './live-channel.ts';

/** A peer has this long for an answer. lnd and eclair also give it a minute, LDK one to two. */
const FIRST_PATIENCE_MS = 60_000;

/**
 * The wait grows up to this limit. A peer that never answers for one channel may serve others well, and each new
 * connection interrupts them.
 */
const LONGEST_PATIENCE_MS = 3_600_000;

export interface AnswerWatchOptions {
  readonly clock: Clock;
  readonly overdue: (channelIndex: number, message: PromptAnswer) => void;
}

interface Wait {
  /** The number of the message that is due, or undefined if none is. */
  due: number | undefined;
  /** The number of the last message that was due. A lost connection does not answer it. */
  last: number | undefined;
  /** The wait doubles each time the message does not come, until one comes. */
  patienceMs: number;
  cancelTimer: () => void;
}

/**
 * Sends `answerOverdue` to channels whose peer owes an answer. The timers are here and not in the chart, because a
 * chart that is replayed from a journal has no clock.
 */
export class AnswerWatch {
  readonly #options: AnswerWatchOptions;
  readonly #waits = new Map<number, Map<PromptAnswer, Wait>>();

  constructor(options: AnswerWatchOptions) {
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
      if (value.connection === 'online' && due !== wait.last) wait.patienceMs = FIRST_PATIENCE_MS;
      if (due !== wait.due) this.#expect(index, message, wait, due);
    }
    if (isEnded) this.#waits.delete(index);
  }

  #waitFor(index: number, message: PromptAnswer): Wait {
    const waits = this.#waits.get(index) ?? new Map<PromptAnswer, Wait>();
    const wait = waits.get(message) ?? {
      due: undefined,
      last: undefined,
      patienceMs: FIRST_PATIENCE_MS,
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
    wait.cancelTimer = clock.setTimer(wait.patienceMs, () => {
      wait.patienceMs = backoff(wait.patienceMs, LONGEST_PATIENCE_MS);
      overdue(index, message);
    });
  }
}
