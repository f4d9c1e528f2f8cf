import type { Msat } from '../../../protocols/units.ts';
import { problemAnswer, type Answer } from '../admission/answer.ts';
import type { PauseNotice } from '../admission/holder.ts';
import type { KeyedRun } from '../admission/keyed-run.ts';
import type { Meter, Visit } from './visit.ts';

export interface ServedOptions {
  readonly visit: Visit;
  /** Makes the receipt once the visit has begun. A request that never costs anything has none. */
  readonly receipt: () => string | undefined;
  /** Undefined unless the client gave the request a key. */
  readonly run?: KeyedRun | undefined;
  /** True if a whole answer is kept with its key. */
  readonly isKept: boolean;
  /** Describes a pause of the body to the client. A request that never costs anything has none. */
  readonly pauseNotice: (missingMsat: Msat) => PauseNotice | undefined;
  /** Hears why a debit could not be written. */
  readonly onProblem: (error: unknown) => void;
}

/** A request that is served, as those see it who send the answer. */
export class Served {
  readonly #options: ServedOptions;

  constructor(options: ServedOptions) {
    this.#options = options;
  }

  get meter(): Meter {
    return this.#options.visit.meter;
  }

  /** True if the body costs something too: then `pass` and `finish` must be called. */
  get isMetered(): boolean {
    return this.#options.visit.isMetered;
  }

  /** True if a whole answer is kept, so that it is worth the time to gather it. */
  get isKept(): boolean {
    return this.#options.isKept;
  }

  /**
   * To be called before a good answer leaves. Resolves with the receipt for its headers once the cost is on disk. If
   * the disk refuses, resolves with the answer to send instead. `wholeAnswer` returns the answer if it has ended.
   */
  async begin(
    wholeAnswer: () => Answer | undefined,
    status = 200,
  ): Promise<{ readonly receipt: string | undefined } | { readonly answer: Answer }> {
    const { visit, receipt, run, isKept, onProblem } = this.#options;
    run?.begin(status, isKept ? wholeAnswer : undefined);
    try {
      await visit.begin();
    } catch (error) {
      this.cancel();
      onProblem(error);
      return { answer: diskRefuses };
    }
    if (visit.isMetered) run?.flow(() => this.finish());
    else run?.end();
    return { receipt: receipt() };
  }

  /** To be called before bytes of a metered body leave: see `Visit.pass`. */
  pass(bytes: number, onPause: (notice: PauseNotice) => void): number | Promise<number> {
    const { visit, pauseNotice } = this.#options;
    const pause = (missingMsat: Msat): void => {
      const notice = pauseNotice(missingMsat);
      if (notice !== undefined) onPause(notice);
    };
    return visit.pass?.(bytes, pause) ?? bytes;
  }

  /**
   * To be called when the whole body is there, or the client has gone. Resolves once all it cost is on disk, with false
   * if the disk refuses.
   */
  async finish(): Promise<boolean> {
    const { visit, run, onProblem } = this.#options;
    try {
      await visit.finish();
      return true;
    } catch (error) {
      onProblem(error);
      return false;
    } finally {
      run?.end();
    }
  }

  /** To be called when the handler failed. Nothing is charged. */
  cancel(): void {
    this.#options.visit.cancel();
    this.#options.run?.end();
  }
}

const diskRefuses = problemAnswer(
  503,
  { title: 'Out of order', detail: 'This server cannot write down payments, so it sells nothing.' },
  { 'retry-after': '60' },
);
