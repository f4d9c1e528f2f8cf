/** Stops a move after any of its requests, and resumes it later. Only one move runs at a time. */

interface Run {
  requestsLeft: number;
  done?: Promise<void>;
  onHalt?: () => void;
  resume?: () => void;
}

export class Halts {
  readonly #halted: Run[] = [];
  #running: Run | undefined;

  /** Resolves when the move has ended or halted. With 0 requests, it never halts. */
  start(move: () => Promise<void>, numRequests: number): Promise<void> {
    const run: Run = { requestsLeft: numRequests };
    return this.#drive(run, () => (run.done = move()));
  }

  /** Runs halted moves to their ends, the oldest first. */
  async resume(which: 'all' | 'oldest' | 'newest'): Promise<void> {
    const runs = this.#halted.splice(which === 'newest' ? -1 : 0, which === 'all' ? Infinity : 1);
    for (const run of runs) await this.#drive(run, () => run.resume?.());
  }

  /** Call it after each answer. It resolves when the move may go on. */
  async answered(): Promise<void> {
    const run = this.#running;
    if (run === undefined || --run.requestsLeft !== 0) return;
    this.#halted.push(run);
    await new Promise<void>((resume) => {
      run.resume = resume;
      run.onHalt?.();
    });
  }

  async #drive(run: Run, go: () => unknown): Promise<void> {
    const halted = new Promise<void>((resolve) => (run.onHalt = resolve));
    this.#running = run;
    go();
    await Promise.race([halted, run.done]);
    this.#running = undefined;
  }
}
