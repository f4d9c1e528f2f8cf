import { GroupCommit, type Entry } from '../../common/storage/group-commit.ts';
import { TowerError } from './errors.ts';
import type { TowerOptions } from './tower-options.ts';

/** A transaction takes at most so many writes, so that the process does its other work between two. */
const MAX_WRITES_AT_ONCE = 512;

/** Gives the writes of all clients that come at the same time one transaction. If that fails, the tower ends. */
export class Writes extends GroupCommit<Entry & { run(): void }> {
  constructor({ database, schedule, onFatal }: Pick<TowerOptions, 'database' | 'schedule' | 'onFatal'>) {
    const write = (entries: readonly { run(): void }[]): void => {
      try {
        database.transaction(() => entries.forEach((entry) => entry.run()));
      } catch (error) {
        onFatal(error);
        throw error;
      }
    };
    super({ write, schedule, most: MAX_WRITES_AT_ONCE });
  }

  /** Whether so many writes wait that each client has to wait for its own before it is read again. */
  get isFull(): boolean {
    return this.size >= MAX_WRITES_AT_ONCE;
  }

  /**
   * Runs `work` in a coming transaction, in the order of the calls, and resolves with its result once that is on disk.
   * A `TowerError` of `work` rejects this call alone, and what `work` wrote before it stays.
   */
  write<T>(work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      let settle: () => void;
      const run = (): void => {
        try {
          const result = work();
          settle = () => resolve(result);
        } catch (error) {
          if (!(error instanceof TowerError)) throw error;
          settle = () => reject(error);
        }
      };
      this.add({ run, written: () => settle(), failed: reject });
    });
  }
}
