/**
 * Holds archived lines until the replica of the archive has them. Lines enter the outbox in the transaction that deletes
 * their records, and that transaction reaches the standbys through the log. A record is therefore always in the tables,
 * in the outbox, or in the replica, whenever the leader's disk is lost.
 */
import type { Database, Migration } from '../../common/storage/database.ts';
import { knownMonth } from './archive.ts';

export const outboxMigrations: readonly Migration[] = [
  {
    name: 'archived lines that the replica may lack',
    sql: 'CREATE TABLE archive_outbox (id INTEGER PRIMARY KEY, month TEXT NOT NULL, lines TEXT NOT NULL) STRICT;',
  },
];

/** Stores lines of a month durably. It may get the same text again after a crash or a failover. */
export type StoreLines = (month: string, text: string) => void | Promise<void>;

interface Row {
  readonly id: number;
  readonly month: string;
  readonly lines: string;
}

export class Outbox {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  get isEmpty(): boolean {
    return this.#oldest() === undefined;
  }

  add(month: string, text: string): void {
    this.#database.run('INSERT INTO archive_outbox (month, lines) VALUES (?, ?)', month, text);
  }

  /** Removes each text once `store` has succeeded for it. */
  async drain(store: StoreLines, signal: AbortSignal): Promise<void> {
    for (let row = this.#oldest(); row !== undefined; row = this.#oldest()) {
      await store(knownMonth(row.month), row.lines);
      signal.throwIfAborted();
      this.#database.run('DELETE FROM archive_outbox WHERE id = ?', row.id);
    }
  }

  #oldest(): Row | undefined {
    return this.#database.get<Row>('SELECT id, month, lines FROM archive_outbox ORDER BY id LIMIT 1');
  }
}
