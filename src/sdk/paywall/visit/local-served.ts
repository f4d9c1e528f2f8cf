import type { Msat } from '../../../../protocols/units.ts';
import type { Answer } from '../admission/answer.ts';
import type { PauseNotice } from '../admission/holder.ts';
import type { KeyedRun } from '../admission/keyed-run.ts';
import { outOfOrder, Served, type Begun } from './served.ts';
import type { Meter, Visit } from './visit.ts';

export interface ServedOptions {
  readonly visit: Visit;
  /** Makes the receipt once the visit has begun. A request that never costs anything has none. */
  readonly receipt: () => string | undefined;
  /** Undefined unless the client gave the request a key. */
  readonly run?: KeyedRun | undefined;
  /** True if a whole answer is kept with its key. */
  readonly isKept: boolean;
  /** If this is given, only the answers that it accepts are kept. */
  readonly keeps?: ((answer: Answer) => boolean) | undefined;
  /** Describes a pause of the body to the client. A request that never costs anything has none. */
  readonly pauseNotice: (missingMsat: Msat) => PauseNotice | undefined;
  /** Hears why a debit could not be written. */
  readonly onProblem: (error: unknown) => void;
}

/** A request that is served by the process that keeps the ledger. */
export class LocalServed extends Served {
  readonly #options: ServedOptions;

  constructor(options: ServedOptions) {
    super();
    this.#options = options;
  }

  get meter(): Meter {
    return this.#options.visit.meter;
  }

  get isMetered(): boolean {
    return this.#options.visit.isMetered;
  }

  get isKept(): boolean {
    return this.#options.isKept;
  }

  async begin(wholeAnswer: () => Answer | undefined, status = 200): Promise<Begun> {
    const { visit, receipt, run, isKept, keeps, onProblem } = this.#options;
    run?.begin(status, () => {
      const answer = isKept ? wholeAnswer() : undefined;
      return answer && keeps?.(answer) === false ? undefined : answer;
    });
    try {
      await visit.begin();
    } catch (error) {
      this.cancel();
      onProblem(error);
      return { answer: outOfOrder };
    }
    if (visit.isMetered) run?.flow(() => this.finish());
    else run?.end();
    return { receipt: receipt() };
  }

  pass(bytes: number, onPause: (notice: PauseNotice) => void): number | Promise<number> {
    const { visit, pauseNotice } = this.#options;
    const pause = (missingMsat: Msat): void => {
      const notice = pauseNotice(missingMsat);
      if (notice !== undefined) onPause(notice);
    };
    return visit.pass?.(bytes, pause) ?? bytes;
  }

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

  cancel(): void {
    this.#options.visit.cancel();
    this.#options.run?.end();
  }
}
