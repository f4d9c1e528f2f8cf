import { isWorkWaiting } from '../../common/runtime/other-work.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { MeshError } from '../testing/mesh-error.ts';
import type { MeshClock } from '../testing/simulated/clock.ts';
import { settled } from '../testing/virtual-clock.ts';
import type { Site } from '../topology/site.ts';

/** The virtual clock may be this far ahead of real time, and catches up this much after a delay. */
const SLACK_MS = 50;
/** A timer runs this often also in a mesh at rest, so that a visitor's step finds the clock up to date. */
const BEAT_MS = 250;
const [PATIENCE_MS, POLL_MS] = [120_000, 50];
/** In a mesh that never gets quiet, nobody waits longer than this for it. */
const MAX_BUSY_MS = 2_000;

/**
 * Moves the playground's clock, which nothing else may do. It runs either one timer or one job from outside, and lets all
 * promises settle before the next. Virtual time passes only by timers. So the state follows from the seed, the jobs, and
 * the number of timers before each job. Real time decides only how soon the next timer runs.
 */
export class Timeline {
  readonly #clock: MeshClock;
  readonly #onError: (error: unknown) => void;
  readonly #jobs: (() => Promise<void>)[] = [];
  readonly #waits = new Set<{ readonly holds: () => boolean; readonly resolve: () => void }>();
  #position = 0;
  #isStopped = false;
  #wake = (): void => {};

  /** `onError` gets what a timer throws. */
  constructor(clock: MeshClock, onError: (error: unknown) => void) {
    this.#clock = clock;
    this.#onError = onError;
    const beat = (): void => void clock.forWaiting.setTimer(BEAT_MS, beat);
    beat();
  }

  /** The number of timers that have run. */
  get position(): number {
    return this.#position;
  }

  /** Runs timers as fast as it can, until `isThere`. Call it only before `play`. */
  async rush(isThere: () => boolean): Promise<void> {
    await this.settle();
    while (!isThere()) await this.#runTimer();
  }

  /** Runs jobs, and timers at the pace of real time, until `stop`. During a pause the nodes only finish their work. */
  async play(isPaused: () => boolean): Promise<void> {
    const clock = this.#clock;
    let offsetMs = clock.now() - performance.now();
    while (!this.#isStopped) {
      const job = this.#jobs.shift();
      const dueMs = isPaused() && clock.isQuiet ? Infinity : (clock.nextDueMs ?? Infinity);
      offsetMs = Math.min(offsetMs, dueMs - performance.now() + SLACK_MS);
      const waitMs = dueMs - offsetMs - performance.now();
      // A timer gets its turn after each job, so that a page that reads all the time does not stop the mesh.
      if (waitMs <= SLACK_MS) await this.#runTimer();
      else if (job === undefined) await this.#sleep(waitMs);
      if (!this.#isStopped) await job?.();
    }
  }

  /** Runs a job between two timers. No timer runs until it resolves, so it must wait for none. */
  between<Result>(job: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#jobs.push(() => job().then(resolve, reject));
      this.#wake();
    });
  }

  /** Resolves when nothing more can happen without a timer. */
  async settle(): Promise<void> {
    for (;;) {
      do await settled();
      while (isWorkWaiting());
      const due = [...this.#waits].find(({ holds }) => !this.#isStopped && holds());
      if (due === undefined) return;
      this.#waits.delete(due);
      due.resolve();
    }
  }

  /** Resolves at the first place between two timers where something holds. */
  when(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => void this.#waits.add({ holds, resolve }));
  }

  /** Resolves when no message or turn is under way. */
  quiet(): Promise<void> {
    const latestMs = this.#clock.now() + MAX_BUSY_MS;
    return this.when(() => this.#clock.isQuiet || this.#clock.now() >= latestMs);
  }

  readonly until: Site['until'] = async (what, missing) => {
    const latestMs = this.#clock.now() + PATIENCE_MS;
    for (let lack = await missing(); lack !== undefined; lack = await missing()) {
      if (this.#clock.now() > latestMs) throw new MeshError('timeout', `waited in vain until ${what}: ${lack}`);
      await sleep(this.#clock.forWaiting, POLL_MS);
    }
  };

  stop(): void {
    this.#isStopped = true;
    this.#wake();
  }

  #runTimer(): Promise<void> {
    this.#position += 1;
    try {
      this.#clock.runNext();
    } catch (error) {
      this.#onError(error);
    }
    return this.settle();
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.min(durationMs, PATIENCE_MS));
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
