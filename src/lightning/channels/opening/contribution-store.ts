import type { NodeId } from '../../../../protocols/units.ts';
import { atomically, type Database, type Migration } from '../../../common/storage/database.ts';

export const contributionMigrations: readonly Migration[] = [
  {
    name: 'recent contributions to dual-funded channels',
    sql: 'CREATE TABLE contributions (entry TEXT NOT NULL, channel_index INTEGER, time_ms INTEGER NOT NULL) STRICT;',
  },
];

const DAY_MS = 24 * 60 * 60_000;

/**
 * Records every offer that we make to contribute UTXOs to a peer's dual-funded channel. Each record is kept for a day,
 * even if the channel itself was never stored.
 */
export class ContributionStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('contributions', contributionMigrations);
  }

  /**
   * Records a contribution. `entry` is the item of the `channel.contribute` setting that allowed the contribution:
   * either the peer's node id or `any`.
   */
  add(entry: NodeId | 'any', channelIndex: number, nowMs: number): void {
    const database = this.#database;
    atomically(database, () => {
      database.run('DELETE FROM contributions WHERE time_ms <= ?', nowMs - DAY_MS);
      // This channel may be reusing the index of an aborted open, so remove the index from any older record. Otherwise
      // the aborted contribution would also count as confirmed once this channel confirms.
      database.run('UPDATE contributions SET channel_index = NULL WHERE channel_index = ?', channelIndex);
      database.run('INSERT INTO contributions VALUES (?, ?, ?)', entry, channelIndex, nowMs);
    });
  }

  /**
   * Returns the channel indexes of our contributions in the last 24 hours. Includes only the contributions that `entry`
   * allowed, where `entry` is an item of the `channel.contribute` setting. If another channel has since reused an
   * index, the result has undefined in place of that index.
   */
  ofLastDay(entry: NodeId | 'any', nowMs: number): (number | undefined)[] {
    const sql = 'SELECT channel_index AS at FROM contributions WHERE entry = ? AND time_ms > ?';
    return this.#database.all<{ at: number | null }>(sql, entry, nowMs - DAY_MS).map(({ at }) => at ?? undefined);
  }
}
