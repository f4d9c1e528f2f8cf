/** An item to write. All pending entries are written together, in one database transaction. */
export interface Entry {
  /** Called once the entry is on disk. */
  written(): void;
  /**
   * Called if the write failed. Normally this means that the entry is not on disk. After a disk failure, though, the
   * entry may or may not have been written.
   */
  failed(error: unknown): void;
}

export interface GroupCommitOptions<T extends Entry> {
  /** Writes the entries in one transaction. */
  readonly write: (entries: readonly T[]) => void;
  /** Resolves when all earlier writes are durable. If this option is absent, `write` itself must be durable. */
  readonly sync?: () => Promise<void>;
  /** Calls back soon, but never synchronously. */
  readonly schedule: (run: () => void) => void;
  /**
   * If more entries are expected soon, returns a promise that resolves just before those entries arrive. Otherwise
   * returns undefined.
   */
  readonly coming?: (() => Promise<unknown> | undefined) | undefined;
  /** Once this many entries are pending, they are written without waiting for more. */
  readonly enough?: number;
  /** The maximum number of entries per transaction. */
  readonly most?: number;
}

/**
 * Collects entries while the disk is busy, and then writes them in one batch. Writing one entry takes a few
 * milliseconds, and writing hundreds takes hardly longer. With batching, throughput is therefore limited only by the
 * CPU. Entries reach the disk in the order in which they were added.
 */
export class GroupCommit<T extends Entry> {
  readonly #options: GroupCommitOptions<T>;
  readonly #waiting: T[] = [];
  #running: Promise<void> | undefined;
  #stopGathering = (): void => {};

  constructor(options: GroupCommitOptions<T>) {
    this.#options = options;
  }

  /** The number of pending entries. */
  get size(): number {
    return this.#waiting.length;
  }

  add(entry: T): void {
    this.#waiting.push(entry);
    this.#running ??= this.#run();
    if (this.#hasEnough) this.#stopGathering();
  }

  /** Resolves when no entries are pending. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Writes all pending entries now. */
  flush(): void {
    while (this.size > 0) void this.#commit();
  }

  get #hasEnough(): boolean {
    return this.size >= (this.#options.enough ?? Infinity);
  }

  async #run(): Promise<void> {
    const { schedule, sync, coming } = this.#options;
    // Yield to the event loop before the first write. Requests that arrived together add their entries in the same
    // iteration of the loop, so yielding lets all those entries share the first write.
    await this.#gather(schedule);
    while (this.size > 0) {
      // If the batch is small and more entries are about to arrive, wait for them. We wait at most once per batch.
      // Waiting can save a commit, and one commit costs as much CPU time as handling several requests.
      const near = this.#hasEnough ? undefined : coming?.();
      if (near !== undefined) await this.#gather((stop) => Promise.allSettled([near]).then(() => schedule(stop)));
      await this.#commit();
      // Yield to the event loop between transactions. This is unnecessary if the `sync` option is set, because
      // `#commit` has already yielded while it awaited `sync`.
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

  /**
   * Waits for more entries. `begin` is called immediately, and receives a `stop` callback that ends the wait. The wait
   * also ends as soon as `enough` entries are pending.
   */
  #gather(begin: (stop: () => void) => void): Promise<void> {
    return new Promise((resolve) => {
      this.#stopGathering = resolve;
      begin(resolve);
    });
  }
}
