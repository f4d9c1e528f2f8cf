/** Something that is written together with all that waits at the same time. */
export interface Entry {
  /** Called once the entry is on disk. */
  written(): void;
  /** Called if it could not be written. Nothing of it is on disk, or the disk itself is in doubt. */
  failed(error: unknown): void;
}

export interface GroupCommitOptions<T extends Entry> {
  /** Writes the entries in one transaction. It need not reach the disk. */
  readonly write: (entries: readonly T[]) => void;
  /** Resolves when all that was written before the call is on the disk. */
  readonly sync: () => Promise<void>;
  /** Returns a promise if more entries are about to come. It resolves just before they do. */
  readonly coming?: (() => Promise<unknown> | undefined) | undefined;
}

/**
 * When so many entries wait, they are written without waiting for more. Under load this leaves two groups of requests:
 * the processor handles one while the disk writes the other.
 */
const ENOUGH = 32;

/**
 * Gathers entries while the disk is busy, and then writes all of them at once. A disk takes some milliseconds for one
 * entry and hardly more for hundreds, so requests a second depend on the processor alone. Entries reach the disk in the
 * order in which they came.
 */
export class GroupCommit<T extends Entry> {
  readonly #options: GroupCommitOptions<T>;
  #waiting: T[] = [];
  #running: Promise<void> | undefined;
  #stopGathering = (): void => {};

  constructor(options: GroupCommitOptions<T>) {
    this.#options = options;
  }

  add(entry: T): void {
    this.#waiting.push(entry);
    this.#running ??= this.#run();
    if (this.#waiting.length >= ENOUGH) this.#stopGathering();
  }

  /** Resolves when nothing waits any more. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  async #run(): Promise<void> {
    // Requests that arrived together end in the same turn of the event loop, and share the first write.
    await this.#gather((stop) => setImmediate(stop));
    while (this.#waiting.length > 0) {
      // A commit costs the processor as much as several requests, so a small group waits once for those that are near.
      const coming = this.#waiting.length < ENOUGH ? this.#options.coming?.() : undefined;
      if (coming !== undefined)
        await this.#gather((stop) => Promise.allSettled([coming]).then(() => setImmediate(stop)));
      const entries = this.#waiting;
      this.#waiting = [];
      try {
        this.#options.write(entries);
        await this.#options.sync();
      } catch (error) {
        for (const entry of entries) entry.failed(error);
        continue;
      }
      for (const entry of entries) entry.written();
    }
    this.#running = undefined;
  }

  /** Resolves when `stop` is called, or when enough entries wait. */
  #gather(begin: (stop: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      this.#stopGathering = resolve;
      begin(resolve);
    });
  }
}
