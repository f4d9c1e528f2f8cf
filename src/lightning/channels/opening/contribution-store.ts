import type { NodeId } from '../../../../protocols/units.ts';
import { atomically, type Database, type Migration } from '../../../common/storage/database.ts';

export const contributionMigrations: readonly Migration[] = [
  {
    name: 'recent contributions to dual-funded channels',
    sql: 'CREATE TABLE contributions (entry TEXT NOT NULL, channel_index INTEGER, time_ms INTEGER NOT NULL) STRICT;',
  },
];

const DAY_MS = 24 * 60 * 60_000;

/** Remembers for a day that this node has offered UTXOs for a peer's channel, also if that channel was never stored. */
export class ContributionStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('contributions', contributionMigrations);
  }

  /** `entry` names the entry of `channel.contribute` that allowed the contribution. */
  add(entry: NodeId | 'any', channelIndex: number, nowMs: number): void {
    const database = this.#database;
    atomically(database, () => {
      database.run('DELETE FROM contributions WHERE time_ms <= ?', nowMs - DAY_MS);
      // An aborted open's index is reused. Detach its row, so that the new channel's confirmation does not count twice.
      database.run('UPDATE contributions SET channel_index = NULL WHERE channel_index = ?', channelIndex);
      database.run('INSERT INTO contributions VALUES (?, ?, ?)', entry, channelIndex, nowMs);
    });
  }

  /** Returns the channel index of each contribution in the last day, or undefined where the index has been reused. */
  ofLastDay(entry: NodeId | 'any', nowMs: number): (number | undefined)[] {
    const sql = 'SELECT channel_index AS at FROM contributions WHERE entry = ? AND time_ms > ?';
    return this.#database.all<{ at: number | null }>(sql, entry, nowMs - DAY_MS).map(({ at }) => at ?? undefined);
  }
}
