import type { Database, Migration } from './database.ts';

/**
 * The `last_commit` table has a single row, which describes the database's latest commit. The whole row is on one
 * SQLite page, so its fields are consistent with each other even if the disk returns an outdated version of that page.
 */
export const lastCommitMigrations: readonly Migration[] = [
  {
    name: 'the last commit',
    sql: `
      CREATE TABLE last_commit (
        -- Both ids are NULL unless a daemon runs on this database alone, and counts its commits.
        database_id TEXT,
        node_id TEXT,
        number INTEGER NOT NULL,
        is_running INTEGER NOT NULL,
        -- The sum of the checksums of all channels that have not ended.
        channels INTEGER NOT NULL
      ) STRICT;
      INSERT INTO last_commit VALUES (NULL, NULL, 0, 0, 0);
    `,
  },
];

export interface LastCommit {
  readonly database_id: string | null;
  readonly node_id: string | null;
  readonly number: number;
  readonly is_running: number;
  readonly channels: number;
}

export const hasTable = (database: Database, name: string): boolean =>
  database.get("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = ?", name) !== undefined;

/** Returns true if the database has ever had a channel or an on-chain transaction. */
export const hasHadFunds = (database: Database): boolean =>
  ['channels', 'wallet_transactions'].some(
    (table) => hasTable(database, table) && database.get(`SELECT 1 FROM ${table}`) !== undefined,
  );

/**
 * Compares an id in `last_commit` with the expected one. Two random ids never differ in just one character, so such a
 * difference is a flipped bit, and must not keep the owner of the database from starting.
 */
export const isSameId = (stored: string | null | undefined, expected: string): boolean =>
  stored?.length === expected.length && [...expected].filter((each, place) => each !== stored[place]).length <= 1;

export const migrateLastCommit = (database: Database): void => database.migrate('last commit', lastCommitMigrations);

/** Returns the `last_commit` row. Returns undefined if the database is new or predates that table. */
export const lastCommitOf = (database: Database): LastCommit | undefined =>
  hasTable(database, 'last_commit') ? database.get<LastCommit>('SELECT * FROM last_commit') : undefined;

/**
 * Clears the database's id and its `is_running` flag. This is required when a database moves to another data folder or
 * to PostgreSQL, because the id ties the database to the `last-commit` file in its old folder.
 */
export function forgetLastCommit(database: Database): void {
  if (lastCommitOf(database)?.database_id) database.run('UPDATE last_commit SET database_id = NULL, is_running = 0');
}
