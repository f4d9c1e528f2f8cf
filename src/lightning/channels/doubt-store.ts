import type { Database, Migration } from '../../common/storage/database.ts';

export const doubtMigrations: readonly Migration[] = [
  { name: 'doubted channels', sql: 'CREATE TABLE doubted_channels (channel_index INTEGER PRIMARY KEY) STRICT;' },
];

/** This row stands for every channel, until a start has replaced it by their indexes. */
const EVERY_CHANNEL = -1;

/** Keeps the channels whose latest state may be missing from the database. */
export class DoubtStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('doubts', doubtMigrations);
  }

  /** Has the next start doubt all channels. */
  doubtAll(): void {
    this.#add(EVERY_CHANNEL);
  }

  get isAllDoubted(): boolean {
    return this.indexes().includes(EVERY_CHANNEL);
  }

  indexes(): number[] {
    return this.#database.all<{ at: number }>('SELECT channel_index AS at FROM doubted_channels').map(({ at }) => at);
  }

  /** Replaces the doubt about all channels by one about these. Earlier doubts stay. */
  doubtOnly(indexes: readonly number[]): void {
    this.#database.transaction(() => {
      this.remove(EVERY_CHANNEL);
      for (const index of indexes) this.#add(index);
    });
  }

  remove(index: number): void {
    this.#database.run('DELETE FROM doubted_channels WHERE channel_index = ?', index);
  }

  #add(index: number): void {
    this.#database.run('INSERT OR IGNORE INTO doubted_channels (channel_index) VALUES (?)', index);
  }
}
