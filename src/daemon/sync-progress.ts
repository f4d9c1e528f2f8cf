import type { Sync } from '../api/contract/sync.ts';
import { roughly } from '../common/ago.ts';
import type { Logger } from '../common/logging.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { Tasks } from '../common/runtime/tasks.ts';

/** Says what a daemon does while it lacks blocks. */
export interface SyncStep {
  /** The words that follow "the node", up to the figures of `place`: `reads the chain: block`. */
  readonly doing: string;
  readonly place?: { readonly height: number; readonly targetHeight: number };
}

export interface SyncProgressOptions {
  /** Resolves with undefined if the daemon has all blocks. */
  readonly step: () => Promise<SyncStep | undefined>;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info'>;
  /** The subject of the lines in the log. */
  readonly daemon: 'node' | 'tower';
}

interface Sample {
  readonly atMs: number;
  readonly height: number;
}

const LOOK_MS = 2_000;
const LOG_MS = 10_000;
/** Blocks differ much in size over the years, so only the pace of this last stretch of time counts. */
const PACE_MS = 60_000;

/** Measures how fast a daemon catches up with its chain, and tells the log and whoever asks how long that will take. */
export class SyncProgress {
  readonly #options: SyncProgressOptions;
  /** The step that is being measured, with its first height and its samples, oldest first. */
  #run: { readonly doing: string; readonly fromHeight: number; samples: Sample[] } | undefined;
  #loggedAtMs = -Infinity;
  readonly #tasks: Tasks;

  constructor(options: SyncProgressOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
  }

  /** Takes samples until `stop`. */
  start(): void {
    this.#tasks.repeat(LOOK_MS, () => this.#look());
  }

  stop(): void {
    this.#tasks.stop();
  }

  /** Resolves with undefined if the daemon has all blocks. */
  async now(): Promise<Sync | undefined> {
    const step = await this.#options.step();
    if (step?.place === undefined) {
      this.#run = undefined;
      return step && { text: step.doing };
    }
    const { height, targetHeight } = step.place;
    const text = `${step.doing} ${height} of ${targetHeight}`;
    const measured = this.#measure(step.doing, height, targetHeight);
    if (measured === undefined) return { text, height, targetHeight };
    const { percent, secondsLeft } = measured;
    const left = secondsLeft === undefined ? 'no block for a minute' : `about ${roughly(secondsLeft * 1_000)} left`;
    return { text: `${text} (${percent}%, ${left})`, height, targetHeight, ...measured };
  }

  /** Adds a sample. Returns undefined until there is a pace. */
  #measure(doing: string, height: number, targetHeight: number): Pick<Sync, 'percent' | 'secondsLeft'> | undefined {
    const atMs = this.#options.clock.now();
    const last = this.#run?.samples.at(-1);
    // A node is at height 0 until it has chosen its first block, and the leap from there is no progress.
    if (this.#run?.doing !== doing || last === undefined || last.height === 0 || height < last.height) {
      this.#run = { doing, fromHeight: height, samples: [{ atMs, height }] };
      return undefined;
    }
    const run = this.#run;
    if (atMs - last.atMs >= LOOK_MS / 2) run.samples.push({ atMs, height });
    run.samples = run.samples.slice(
      Math.max(
        0,
        run.samples.findLastIndex((each) => atMs - each.atMs >= PACE_MS),
      ),
    );
    const [first = last] = run.samples;
    const elapsedMs = atMs - first.atMs;
    if (height >= targetHeight || elapsedMs < LOOK_MS) return undefined;
    const percent = Math.floor((100 * (height - run.fromHeight)) / (targetHeight - run.fromHeight));
    if (height === first.height) return elapsedMs < PACE_MS ? undefined : { percent };
    return { percent, secondsLeft: Math.ceil((elapsedMs * (targetHeight - height)) / (height - first.height) / 1_000) };
  }

  async #look(): Promise<void> {
    const { clock, logger, daemon } = this.#options;
    const sync = await this.now();
    if (this.#tasks.isStopped) return;
    // The connection to the chain logs why it waits.
    if (sync?.percent !== undefined && clock.now() - this.#loggedAtMs >= LOG_MS) {
      this.#loggedAtMs = clock.now();
      logger.info(`the ${daemon} ${sync.text}`);
    }
  }
}
