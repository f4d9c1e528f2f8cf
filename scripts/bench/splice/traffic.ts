import { waitUntil } from '../../../src/devnet/cluster/wait.ts';

/** This is longer than the minute that a pause may last. */
const PATIENCE_MS = 90_000;

/** Makes one payment, and resolves with the reason if that fails. */
export type Payer = () => Promise<string | undefined>;

/** Keeps one payment of each payer under way, until it is stopped. */
export class Traffic {
  /** Each payment that succeeded has the time of its end here, by `performance.now`. */
  readonly endsMs: number[] = [];
  /** Each payment that failed has its reason here. */
  readonly failures: string[] = [];
  #numRunning: number;
  #isStopped = false;

  constructor(payers: readonly Payer[]) {
    this.#numRunning = payers.length;
    for (const pay of payers) void this.#run(pay);
  }

  get numEnded(): number {
    return this.endsMs.length + this.failures.length;
  }

  /** Resolves once so many more payments have ended. */
  pass(count: number): Promise<void> {
    const goal = this.numEnded + count;
    return waitUntil(`${count} payments have ended`, PATIENCE_MS, () =>
      this.numEnded >= goal
        ? undefined
        : `${goal - this.numEnded} are missing; ${this.failures.at(-1) ?? 'none failed'}`,
    );
  }

  /** Resolves once the payments that are under way have ended. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return waitUntil('all payments have ended', PATIENCE_MS, () =>
      this.#numRunning === 0 ? undefined : `${this.#numRunning} are under way`,
    );
  }

  /** A payer that throws counts as one failure, and makes no more payments. */
  async #run(pay: Payer): Promise<void> {
    try {
      while (!this.#isStopped) {
        const failure = await pay();
        if (failure === undefined) this.endsMs.push(performance.now());
        else this.failures.push(failure);
      }
    } catch (error) {
      this.failures.push(String(error));
    }
    this.#numRunning--;
  }
}
