import { nextDoubt, START_EVENTS, type Doubt, type DoubtState } from '../../../machines/doubt/doubt.machine.ts';
import type { Database, Migration } from '../../common/storage/database.ts';

export const unverifiedMigrations: readonly Migration[] = [
  { name: 'doubted channels', sql: 'CREATE TABLE doubted_channels (channel_index INTEGER PRIMARY KEY) STRICT;' },
  { name: 'kinds of doubt', sql: "ALTER TABLE doubted_channels ADD COLUMN state TEXT NOT NULL DEFAULT 'suspect';" },
  { name: 'time to object', sql: 'ALTER TABLE doubted_channels ADD COLUMN since_height INTEGER;' },
];

/**
 * A special channel index. A database row with this index marks all channels as unverified. At the next startup, that
 * row is replaced with one row per channel.
 */
export const EVERY_CHANNEL = -1;

/** Stores which channels are unverified, meaning that the database may lack their latest state. */
export class UnverifiedStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('doubts', unverifiedMigrations);
  }

  /**
   * Arranges for all channels to be marked as unverified at the next startup. `doubt` says how strongly we suspect that
   * the stored state is stale. If a stronger suspicion is already recorded, we keep the recorded value.
   */
  markAllUnverified(doubt: Doubt = 'suspect'): void {
    this.save(EVERY_CHANNEL, nextDoubt(this.all().get(EVERY_CHANNEL) ?? 'trusted', START_EVENTS[doubt]));
  }

  /** Returns the state of each unverified channel, by channel index. */
  all(): Map<number, Doubt> {
    const rows = this.#database.all<{ at: number; state: string }>(
      'SELECT channel_index AS at, state FROM doubted_channels',
    );
    return new Map(
      rows.map(({ at, state }) => [at, Object.hasOwn(START_EVENTS, state) ? (state as Doubt) : 'suspect']),
    );
  }

  /**
   * Returns the channels that have been in the `crashed` state for at least `blocks` blocks. We count those blocks from
   * the `height` passed to the first call after the crash. Further crashes do not restart the count.
   */
  crashedFor(blocks: number, height: number): number[] {
    this.#database.run(
      "UPDATE doubted_channels SET since_height = ? WHERE state = 'crashed' AND since_height IS NULL",
      height,
    );
    const sql = "SELECT channel_index AS at FROM doubted_channels WHERE state = 'crashed' AND since_height <= ?";
    return this.#database.all<{ at: number }>(sql, height - blocks).map(({ at }) => at);
  }

  save(index: number, state: DoubtState): void {
    if (state === 'trusted') this.#database.run('DELETE FROM doubted_channels WHERE channel_index = ?', index);
    else
      this.#database.run('INSERT OR REPLACE INTO doubted_channels (channel_index, state) VALUES (?, ?)', index, state);
  }
}
