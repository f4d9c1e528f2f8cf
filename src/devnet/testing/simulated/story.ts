import type { Clock } from '../../../common/runtime/clock.ts';

/** A story keeps at least this many of its last lines, and at most twice as many. */
export const STORY_LINES = 20_000;

/** Notes what happens in a mesh, for whoever must find out why a test fails. Lines are worded only when they are read. */
export class Story {
  readonly #clock: Clock;
  readonly #startMs: number;
  readonly #lines: { readonly atMs: number; readonly line: () => string }[] = [];
  #dropped = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startMs = clock.now();
  }

  add(line: () => string): void {
    if (this.#lines.length >= 2 * STORY_LINES) this.#dropped += this.#lines.splice(0, STORY_LINES).length;
    this.#lines.push({ atMs: this.#clock.now(), line });
  }

  text(): string {
    const lines = this.#lines.map(({ atMs, line }) => `${this.moment(atMs)} ${line()}`);
    return [...(this.#dropped > 0 ? [`(${this.#dropped} earlier lines are left out)`] : []), ...lines].join('\n');
  }

  /** Returns a time as the seconds since the story began. */
  moment(atMs = this.#clock.now()): string {
    return `${((atMs - this.#startMs) / 1_000).toFixed(3)}s`;
  }
}
