/** Shows the progress of `runnel join` on standard error: a line for each step that is done, and what it waits for. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiError } from '../../api/errors.ts';
import { harmless } from '../../common/text.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { createProgress, type Progress } from '../follow.ts';
import type { Surroundings } from '../main.ts';

const FIRST_POLL_MS = 50;
const LAST_POLL_MS = 500;
/** A step may take any time while it advances, as a first sync of headers does. */
const STALL_MS = 180_000;

/** Resolves with a step's result, or with a text that says what the step is waiting for. */
type Probe<Result extends object> = () => Promise<Result | string>;

/** A node that starts on an overloaded machine may not read a request in time. */
function whileBusy(error: unknown): string {
  if (error instanceof ApiError && error.code === 'request_timeout') return 'waiting for the node, which is busy';
  throw error;
}

export class Steps {
  readonly #err: Surroundings['err'];
  readonly #progress: Progress;
  readonly #startedMs = performance.now();

  /** Beside JSON, standard error has only errors. */
  constructor({ err, terminal }: Surroundings, isJson: boolean) {
    this.#err = isJson ? () => {} : err;
    this.#progress = createProgress(isJson ? undefined : terminal);
  }

  done(text: string): void {
    const seconds = ((performance.now() - this.#startedMs) / 1_000).toFixed(1);
    this.#err(`${seconds.padStart(6)} s  ${harmless(text)}\n`);
  }

  /** Calls `probe` until it has a result. Resolves with its text instead if that stays the same for `stallMs`. */
  async attempt<Result extends object>(probe: Probe<Result>, stallMs: number): Promise<Result | string> {
    let [shown, sinceMs] = ['', performance.now()];
    try {
      for (let pauseMs = FIRST_POLL_MS; ; pauseMs = Math.min(1.1 * pauseMs, LAST_POLL_MS)) {
        const result = await probe().catch(whileBusy);
        if (typeof result !== 'string') return result;
        if (result !== shown) [shown, sinceMs] = [result, performance.now()];
        if (performance.now() - sinceMs > stallMs) return result;
        this.#progress.show(`          ${result} …`);
        await sleep(pauseMs);
      }
    } finally {
      this.#progress.clear();
    }
  }

  /** Like `attempt`, but throws `NotDoneError` if the step stalls. */
  async until<Result extends object>(probe: Probe<Result>): Promise<Result> {
    const result = await this.attempt(probe, STALL_MS);
    if (typeof result !== 'string') return result;
    const hint = '`runnel doctor` checks the node, and `runnel join` continues';
    throw new NotDoneError(exitStatus.failed, 'join_stalled', `no progress for three minutes: ${result}`, hint);
  }
}
