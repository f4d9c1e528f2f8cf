import type { Clock } from '../runtime/clock.ts';
import type { Database, SqlParameter } from './database.ts';
import { StorageError } from './database.ts';

/** Holds one statement that waits to be run, and what the row will hold after it: undefined if the row is deleted. */
interface Write {
  readonly sql: string;
  readonly parameters: readonly SqlParameter[];
  readonly message: Uint8Array | undefined;
}

export interface WriteBehindOptions {
  readonly database: Database;
  readonly clock: Clock;
  readonly delayMs: number;
  readonly maxWrites: number;
  /** Called when the disk refuses. The waiting writes are kept and tried again. */
  readonly onError: (error: StorageError) => void;
  /** Called when all waiting writes are on disk. */
  readonly onFlushed?: () => void;
}

/** When this many writes wait, they are written at once. */
const FLUSH_AT = 1_000;

/**
 * Gathers writes and runs them together a moment later, since a commit costs as much for one row as for hundreds. Use
 * this only for data that a crash may take: gossip, of which peers send the last second's worth again, and estimates.
 */
export class WriteBehind {
  readonly #options: WriteBehindOptions;
  readonly #writes = new Map<string, Write>();
  #cancelTimer: (() => void) | undefined;
  #isRefused = false;

  constructor(options: WriteBehindOptions) {
    this.#options = options;
  }

  /** True if nothing more should be accepted, because the disk does not keep up, or refuses. */
  get isFull(): boolean {
    return this.#writes.size >= this.#options.maxWrites;
  }

  /** True if no write is waiting. */
  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  /** Delays a write. Each row has one key; a later write for it replaces an earlier one. */
  put(key: string, message: Uint8Array | undefined, sql: string, ...parameters: SqlParameter[]): void {
    this.#writes.delete(key);
    this.#writes.set(key, { sql, parameters, message });
    // This must not write at once, in the middle of the caller's work: writes that belong together are written
    // together.
    if (this.#writes.size === FLUSH_AT && !this.#isRefused) this.#flushIn(0);
    else if (this.#cancelTimer === undefined) this.#flushIn(this.#options.delayMs);
  }

  /** Returns what the row of a key will hold, or undefined if no write for the key is waiting. */
  get(key: string): { readonly message: Uint8Array | undefined } | undefined {
    return this.#writes.get(key);
  }

  /** Runs all waiting writes, or none of them. A failure goes to `onError`, and the writes are tried again later. */
  flush(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#writes.size === 0) return;
    const { database, delayMs, onError, onFlushed } = this.#options;
    try {
      database.transaction(() => {
        for (const { sql, parameters } of this.#writes.values()) database.run(sql, ...parameters);
      });
      this.#writes.clear();
      this.#isRefused = false;
      onFlushed?.();
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.#isRefused = true;
      this.#flushIn(delayMs);
      onError(error);
    }
  }

  /** Runs all waiting writes once more. If the disk refuses, they are not tried again. */
  stop(): void {
    this.flush();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #flushIn(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#options.clock.setTimer(delayMs, () => this.flush());
  }
}
