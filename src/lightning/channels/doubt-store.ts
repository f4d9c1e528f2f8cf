import { nextDoubt, START_EVENTS, type Doubt, type DoubtState } from '../../../machines/doubt/doubt.machine.ts';
import type { Database, Migration } from '../../common/storage/database.ts';

export const doubtMigrations: readonly Migration[] = [
  { name: 'doubted channels', sql: 'CREATE TABLE doubted_channels (channel_index INTEGER PRIMARY KEY) STRICT;' },
  { name: 'kinds of doubt', sql: "ALTER TABLE doubted_channels ADD COLUMN state TEXT NOT NULL DEFAULT 'suspect';" },
  { name: 'time to object', sql: 'ALTER TABLE doubted_channels ADD COLUMN since_height INTEGER;' },
];

/** This row stands for every channel, until a start has replaced it by their indexes. */
export const EVERY_CHANNEL = -1;

/** Keeps the channels whose latest state may be missing from the database. */
export class DoubtStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('doubts', doubtMigrations);
  }

  /** Has the next start doubt all channels. A stronger doubt that is due already stays. */
  doubtAll(doubt: Doubt = 'suspect'): void {
    this.save(EVERY_CHANNEL, nextDoubt(this.all().get(EVERY_CHANNEL) ?? 'trusted', START_EVENTS[doubt]));
  }

  /** Returns the doubts by the indexes of their channels. */
  all(): Map<number, Doubt> {
    const rows = this.#database.all<{ at: number; state: string }>(
      'SELECT channel_index AS at, state FROM doubted_channels',
    );
    return new Map(
      rows.map(({ at, state }) => [at, Object.hasOwn(START_EVENTS, state) ? (state as Doubt) : 'suspect']),
    );
  }

  /**
   * Returns the channels that have been `crashed` for so many blocks. Their time begins with the first call, and goes on
   * through further crashes.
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
