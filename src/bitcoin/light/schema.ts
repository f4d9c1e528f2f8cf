import type { Migration } from '../../common/storage/database.ts';

/** All that a light chain stores came from its peers, and can be fetched again. */
export const lightChainMigrations: readonly Migration[] = [
  {
    name: 'headers, fee samples and addresses',
    sql: `
      CREATE TABLE headers (height INTEGER PRIMARY KEY, hash TEXT NOT NULL UNIQUE, bytes BLOB NOT NULL) STRICT;
      CREATE TABLE stale_headers (hash TEXT PRIMARY KEY, previous_hash TEXT NOT NULL) STRICT;
      CREATE TABLE fee_samples (height INTEGER PRIMARY KEY, feerate_per_kw REAL NOT NULL, weight INTEGER NOT NULL) STRICT;
      CREATE TABLE bitcoin_addresses (
        host TEXT NOT NULL, port INTEGER NOT NULL, source TEXT NOT NULL, has_answered INTEGER NOT NULL,
        has_filters INTEGER NOT NULL,
        PRIMARY KEY (host, port)
      ) STRICT;
      CREATE INDEX bitcoin_addresses_by_source ON bitcoin_addresses (source);
    `,
  },
];
