/** Plays the cheats that people ask a running cluster for, one at a time, and says how far the last one has come. */
import { ApiError } from '../../../api/errors.ts';
import { messageOf } from '../../../lightning/network/errors.ts';
import type { Cluster } from '../cluster.ts';
import type { Cheat } from '../control/contract.ts';
import { planCheat, playCheat } from './play.ts';

export interface CheatsOptions {
  readonly cluster: Cluster;
  /** A cheat waits this long between its steps. */
  readonly pauseMs: number;
  /** Gets a line for each step, and for a failure. */
  readonly say: (text: string) => void;
}

export class Cheats {
  readonly #options: CheatsOptions;
  readonly #ending = new AbortController();
  #last: Cheat | undefined;

  constructor(options: CheatsOptions) {
    this.#options = options;
  }

  get last(): Cheat | undefined {
    return this.#last;
  }

  /** Resolves once the cheat has begun, and calls `onChange` as it goes on. Throws `ApiError` if it cannot begin. */
  async begin(cheater: string, channel: string, onChange: () => void): Promise<void> {
    const { cluster, pauseMs, say } = this.#options;
    this.#assertNone();
    const plan = await planCheat(cluster, cheater, channel);
    this.#assertNone();
    let cheat: Cheat = { cheater, victim: plan.victim.name, channelId: plan.channelId, state: 'playing', steps: [] };
    const change = (changes: Partial<Cheat>): void => {
      this.#last = cheat = { ...cheat, ...changes };
      onChange();
    };
    change({});
    const { signal } = this.#ending;
    playCheat(plan, {
      pauseMs,
      signal,
      onStep: (step) => {
        say(step.text);
        change({ steps: [...cheat.steps, step] });
      },
    }).then(
      () => change({ state: 'done' }),
      (error: unknown) => {
        if (signal.aborted) return;
        say(`the cheat failed: ${messageOf(error)}`);
        change({ state: 'failed', failure: messageOf(error) });
      },
    );
  }

  /** Throws `ApiError` if a cheat needs this daemon now: it kills and starts its parties itself. */
  assertFree(name: string): void {
    if ([this.#last?.cheater, this.#last?.victim, this.#options.cluster.tower?.name].includes(name)) this.#assertNone();
  }

  close(): void {
    this.#ending.abort();
  }

  #assertNone(): void {
    if (this.#last?.state !== 'playing') return;
    throw new ApiError('conflict', 'cheat_under_way', `${this.#last.cheater} is cheating ${this.#last.victim} now`, {
      hint: 'try again once that is over',
    });
  }
}
