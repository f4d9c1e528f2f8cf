import type { Msat } from '../../../../protocols/units.ts';
import type { KeyedDebit, PaidBefore, RequestKey } from '../store.ts';
import type { Answer } from './answer.ts';

export interface KeyedRunOptions {
  readonly key: RequestKey;
  /** Called when a repeated request need not wait for this run any more. */
  readonly onEnd: () => void;
}

/**
 * One run of a handler for a request with an `Idempotency-Key`. What it costs is written under the key, in the
 * transaction of each debit, so that a repeated request is charged only above that.
 */
export class KeyedRun {
  /** Undefined if nobody has paid for the request yet. */
  before: PaidBefore | undefined;
  readonly #options: KeyedRunOptions;
  #isWritten = false;
  #hasWholeAnswer = false;
  #isRedirect = false;
  #wholeAnswer: (() => Answer | undefined) | undefined;
  #stop: (() => Promise<unknown>) | undefined;
  #resolveDecided = (): void => {};
  /** Resolves when it is sure what the request costs, or that this depends on how long its answer flows. */
  readonly decided = new Promise<void>((resolve) => (this.#resolveDecided = resolve));

  constructor(options: KeyedRunOptions) {
    this.#options = options;
  }

  /** Notes the status of the answer, and where it is found at the first debit if it is to be kept. */
  begin(status: number, wholeAnswer: (() => Answer | undefined) | undefined): void {
    this.#isRedirect = status >= 300 && status !== 304;
    this.#wholeAnswer = wholeAnswer;
  }

  /** Returns what a debit writes under the key, given what the request has cost so far. */
  debit(spentMsat: Msat): KeyedDebit {
    const { key } = this.#options;
    if (this.#isWritten || this.before !== undefined) return { key, spentMsat, first: undefined };
    this.#isWritten = true;
    const answer = this.#wholeAnswer?.();
    this.#hasWholeAnswer = answer !== undefined;
    return { key, spentMsat, first: { answer, isRedirect: this.#isRedirect } };
  }

  /** The answer has begun, and costs more while it flows, unless all of it was there. `stop` ends it. */
  flow(stop: () => Promise<unknown>): void {
    if (this.#hasWholeAnswer) return this.end();
    this.#stop = stop;
    this.#resolveDecided();
  }

  /** Ends an answer that still flows: the client repeats its request, so it does not hear this one. */
  async stop(): Promise<void> {
    await this.#stop?.();
  }

  end(): void {
    this.#options.onEnd();
    this.#resolveDecided();
  }
}
