import type { Clock } from '../runtime/clock.ts';
import type { Database, SqlParameter } from './database.ts';
import { StorageError } from './database.ts';

/** A pending statement. `message` is the row's content after the write, or undefined if the row is deleted. */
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
  /** Called when a write fails. The pending writes are kept and retried. */
  readonly onError: (error: StorageError) => void;
  /** Called when all waiting writes are on disk. */
  readonly onFlushed?: () => void;
}

/** Once this many writes are pending, they are flushed without delay. */
const FLUSH_AT = 1_000;

/**
 * Buffers writes and commits them together after a short delay, since committing hundreds of rows costs no more than
 * committing one. A crash loses the buffered writes. Use this class only for data that we can afford to lose, such as
 * estimates, or gossip that peers will send again.
 */
export class WriteBehind {
  readonly #options: WriteBehindOptions;
  readonly #writes = new Map<string, Write>();
  #cancelTimer: (() => void) | undefined;
  #isRefused = false;

  constructor(options: WriteBehindOptions) {
    this.#options = options;
  }

  /** True if callers should stop adding writes, because the disk is too slow or is failing. */
  get isFull(): boolean {
    return this.#writes.size >= this.#options.maxWrites;
  }

  /** True if no write is waiting. */
  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  /** Queues a write. `key` identifies the row, and the write replaces any pending write with the same key. */
  put(key: string, message: Uint8Array | undefined, sql: string, ...parameters: SqlParameter[]): void {
    this.#writes.delete(key);
    this.#writes.set(key, { sql, parameters, message });
    // Always flush from a timer. The caller may be in the middle of queuing several related writes, and a synchronous
    // flush would split those writes across two transactions.
    if (this.#writes.size === FLUSH_AT && !this.#isRefused) this.#flushIn(0);
    else if (this.#cancelTimer === undefined) this.#flushIn(this.#options.delayMs);
  }

  /** Returns the pending write for `key`, or undefined if there is none. `message` is the row's new content. */
  get(key: string): { readonly message: Uint8Array | undefined } | undefined {
    return this.#writes.get(key);
  }

  /** Runs all pending writes in one transaction. On failure, calls `onError` and schedules a retry. */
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

  /** Flushes the pending writes a last time, without retrying on failure. */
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
