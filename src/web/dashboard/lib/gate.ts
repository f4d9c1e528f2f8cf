/** Limits the requests to many nodes: only a few at the same time, and each node only after a pause. */

const AT_ONCE = 6;
const LEAST_WAIT_MS = 1_500;

export class Gate {
  readonly #ask: (name: string, abort: AbortSignal) => Promise<void>;
  readonly #waiting = new Set<string>();
  readonly #resting = new Set<string>();
  readonly #abort = new AbortController();
  #running = 0;

  /** `ask` must not reject. */
  constructor(ask: (name: string, abort: AbortSignal) => Promise<void>) {
    this.#ask = ask;
  }

  /** Asks the node `name` as soon as the limits allow it. Several calls before that lead to one request. */
  ask(name: string): void {
    this.#waiting.add(name);
    this.#next();
  }

  end(): void {
    this.#abort.abort();
    this.#waiting.clear();
  }

  #next(): void {
    if (this.#abort.signal.aborted) return;
    for (const name of this.#waiting) {
      if (this.#running >= AT_ONCE) return;
      if (this.#resting.has(name)) continue;
      this.#waiting.delete(name);
      this.#resting.add(name);
      this.#running++;
      void this.#ask(name, this.#abort.signal).then(() => {
        this.#running--;
        setTimeout(() => {
          this.#resting.delete(name);
          this.#next();
        }, LEAST_WAIT_MS);
        this.#next();
      });
    }
  }
}
