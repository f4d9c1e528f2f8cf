/** Brings calls to whichever daemon leads, and waits through a takeover. */
import { unfakedClock } from '../../adapters/process/timers.ts';
import { ApiError } from '../../api/errors.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { LeaderWatch, type Leader } from './leader-watch.ts';
import { outcomeOf, type CallKind } from './repeating.ts';
import type { ClientOptions } from './transport.ts';

const RETRY_MS = 200;

/** Makes one attempt at a call. It must reject with the signal's reason when that is aborted. */
export type Attempt<Result> = (leader: Leader, signal: AbortSignal) => Promise<Result>;

/** An attempt whose outcome is not known, and who made it. */
interface Doubt {
  readonly error: unknown;
  readonly caller: string;
}

export class LeaderCalls {
  readonly watch: LeaderWatch;
  readonly #takeoverMs: number;

  constructor(addresses: readonly ClientOptions[], takeoverMs: number) {
    this.watch = new LeaderWatch(addresses, takeoverMs);
    this.#takeoverMs = takeoverMs;
  }

  /**
   * Repeats the attempt for as long as that is safe. Rejects with `no_leader` only if nothing was done. After an attempt
   * with an unknown outcome it rejects with that attempt's error instead.
   */
  async run<Result>(kind: CallKind, attempt: Attempt<Result>, signal: AbortSignal | undefined): Promise<Result> {
    let doubt: Doubt | undefined;
    let refusal: unknown;
    let deadlineMs: number | undefined;
    for (;;) {
      signal?.throwIfAborted();
      const startMs = performance.now();
      const leader = this.watch.fresh ?? (await unlessAborted(this.watch.look(), signal));
      if (leader === undefined) deadlineMs ??= startMs + this.#takeoverMs;
      else {
        if (doubt !== undefined && doubt.caller !== leader.caller) throw doubt.error;
        try {
          return await this.#attempt(leader, attempt, signal);
        } catch (error) {
          signal?.throwIfAborted();
          const outcome = outcomeOf(error);
          // A daemon that refuses the token has not looked whether the first attempt was carried out.
          if (outcome === 'answered') throw doubt !== undefined && isUnauthorized(error) ? doubt.error : error;
          this.watch.doubt(leader);
          if (outcome === 'notDone' || kind === 'read') refusal = error;
          else if (kind === 'keyed') doubt = { error, caller: leader.caller };
          else throw error;
        }
        // A payment may have waited long before its leader was lost, so the time counts from the loss.
        deadlineMs ??= performance.now() + this.#takeoverMs;
      }
      if (performance.now() >= deadlineMs) throw doubt?.error ?? this.#noLeader(refusal);
      await sleep(unfakedClock, RETRY_MS, signal);
    }
  }

  async #attempt<Result>(leader: Leader, attempt: Attempt<Result>, signal: AbortSignal | undefined): Promise<Result> {
    const waiting = new AbortController();
    const passOn = (): void => waiting.abort(signal?.reason);
    signal?.addEventListener('abort', passOn);
    const release = this.watch.guard(leader, waiting);
    try {
      const result = await attempt(leader, waiting.signal);
      this.watch.heardFrom(leader);
      return result;
    } finally {
      release();
      signal?.removeEventListener('abort', passOn);
    }
  }

  #noLeader(cause: unknown): ApiError {
    const reasons = [this.watch.reasons, (cause as Error | undefined)?.message].filter(Boolean).join('; ');
    const message = `no daemon has accepted the call within ${this.#takeoverMs / 1_000} s: ${reasons}`;
    const hint = 'nothing was done; `runnel doctor` on each machine says why it does not lead';
    return new ApiError('unavailable', 'no_leader', message, { hint, cause });
  }
}

const isUnauthorized = (error: unknown): boolean => error instanceof ApiError && error.kind === 'unauthorized';

/** Stops waiting for a promise that others share, when the signal is aborted. */
export function unlessAborted<Result>(promise: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
