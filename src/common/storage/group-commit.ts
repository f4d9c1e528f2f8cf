/** Something that is written together with all that waits at the same time. */
export interface Entry {
  /** Called once the entry is on disk. */
  written(): void;
  /** Called if it could not be written. Nothing of it is on disk, or the disk itself is in doubt. */
  failed(error: unknown): void;
}

export interface GroupCommitOptions<T extends Entry> {
  /** Writes the entries in one transaction. */
  readonly write: (entries: readonly T[]) => void;
  /** Resolves when all that was written before the call is on the disk. Without it, `write` must reach the disk. */
  readonly sync?: () => Promise<void>;
  /** Calls back soon, but never at once. */
  readonly schedule: (run: () => void) => void;
  /** Returns a promise if more entries are about to come. It resolves just before they do. */
  readonly coming?: (() => Promise<unknown> | undefined) | undefined;
  /** When so many entries wait, they are written without waiting for more. */
  readonly enough?: number;
  /** A transaction takes at most so many entries. */
  readonly most?: number;
}

/**
 * Gathers entries while the disk is busy, and then writes all of them at once. A disk takes some milliseconds for one
 * entry and hardly more for hundreds, so requests a second depend on the processor alone. Entries reach the disk in the
 * order in which they came.
 */
export class GroupCommit<T extends Entry> {
  readonly #options: GroupCommitOptions<T>;
  readonly #waiting: T[] = [];
  #running: Promise<void> | undefined;
  #stopGathering = (): void => {};

  constructor(options: GroupCommitOptions<T>) {
    this.#options = options;
  }

  /** The number of entries that wait. */
  get size(): number {
    return this.#waiting.length;
  }

  add(entry: T): void {
    this.#waiting.push(entry);
    this.#running ??= this.#run();
    if (this.#hasEnough) this.#stopGathering();
  }

  /** Resolves when nothing waits any more. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Writes all that waits, now. */
  flush(): void {
    while (this.size > 0) void this.#commit();
  }

  get #hasEnough(): boolean {
    return this.size >= (this.#options.enough ?? Infinity);
  }

  async #run(): Promise<void> {
    const { schedule, sync, coming } = this.#options;
    // Requests that arrived together end in the same turn of the event loop, and share the first write.
    await this.#gather(schedule);
    while (this.size > 0) {
      // A commit costs the processor as much as several requests, so a small group waits once for those that are near.
      const near = this.#hasEnough ? undefined : coming?.();
      if (near !== undefined) await this.#gather((stop) => Promise.allSettled([near]).then(() => schedule(stop)));
      await this.#commit();
      // The process does its other work between two transactions. With `sync`, it has done so meanwhile.
      if (sync === undefined && this.size > 0) await this.#gather(schedule);
    }
    this.#running = undefined;
  }

  async #commit(): Promise<void> {
    const { write, sync, most = Infinity } = this.#options;
    const entries = this.#waiting.splice(0, most);
    try {
      write(entries);
      if (sync !== undefined) await sync();
    } catch (error) {
      for (const entry of entries) entry.failed(error);
      return;
    }
    for (const entry of entries) entry.written();
  }

  /** Resolves when `stop` is called, or when enough entries wait. */
  #gather(begin: (stop: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      this.#stopGathering = resolve;
      begin(resolve);
    });
  }
}
