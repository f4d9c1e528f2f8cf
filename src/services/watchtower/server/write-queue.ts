import type { Database } from '../../../common/storage/database.ts';
import { TowerError } from './errors.ts';

/** A transaction takes at most so many writes, so that the process does its other work between two. */
export const MAX_WRITES_AT_ONCE = 512;

interface Write {
  /** Returns what settles the write's promise once the transaction is on disk. */
  readonly run: () => () => void;
  readonly reject: (error: unknown) => void;
}

export interface WriteQueueOptions {
  readonly database: Pick<Database, 'transaction'>;
  /** Calls back soon, but never at once. */
  readonly schedule: (run: () => void) => void;
  /** Called when a transaction fails. A tower cannot go on without its disk. */
  readonly onFatal: (error: unknown) => void;
}

/** Gives the writes of all clients that come at the same time one transaction, which costs little more than one. */
export class WriteQueue {
  readonly #options: WriteQueueOptions;
  readonly #waiting: Write[] = [];

  constructor(options: WriteQueueOptions) {
    this.#options = options;
  }

  /** Whether so many writes wait that each client has to wait for its own before it is read again. */
  get isFull(): boolean {
    return this.#waiting.length >= MAX_WRITES_AT_ONCE;
  }

  /**
   * Runs `work` in a coming transaction, in the order of the calls, and resolves with its result once that is on disk.
   * A `TowerError` of `work` rejects this call alone, and what `work` wrote before it stays.
   */
  write<T>(work: () => T): Promise<T> {
    if (this.#waiting.length === 0) this.#options.schedule(() => this.#writeSome());
    return new Promise((resolve, reject) => {
      const run = (): (() => void) => {
        try {
          const result = work();
          return () => resolve(result);
        } catch (error) {
          if (!(error instanceof TowerError)) throw error;
          return () => reject(error);
        }
      };
      this.#waiting.push({ run, reject });
    });
  }

  /** Writes all that waits, now. */
  flush(): void {
    while (this.#waiting.length > 0) this.#writeSome();
  }

  #writeSome(): void {
    const writes = this.#waiting.splice(0, MAX_WRITES_AT_ONCE);
    if (writes.length === 0) return;
    if (this.#waiting.length > 0) this.#options.schedule(() => this.#writeSome());
    try {
      for (const settle of this.#options.database.transaction(() => writes.map(({ run }) => run()))) settle();
    } catch (error) {
      for (const { reject } of writes) reject(error);
      this.#options.onFatal(error);
    }
  }
}
