import type { Migration } from '../../common/storage/database.ts';

/** These tables stand in for what the node has dropped: entries that are archived, and the beginnings of journals. */
export const accountingMigrations: readonly Migration[] = [
  {
    name: 'sums of archived entries, and noted shares',
    sql: `
      -- Entries before summed_ms are in archived_sums. Before cut_ms, the books read these in place of the records.
      CREATE TABLE archived_until (cut_ms INTEGER NOT NULL, summed_ms INTEGER NOT NULL) STRICT;
      INSERT INTO archived_until VALUES (0, 0);
      CREATE TABLE archived_sums (
        -- The time of the last of its entries.
        time_ms INTEGER NOT NULL,
        -- -1 if the channel is not known.
        channel_index INTEGER NOT NULL,
        kind TEXT NOT NULL,
        amount_msat INTEGER NOT NULL,
        entries INTEGER NOT NULL,
        PRIMARY KEY (time_ms, channel_index, kind, amount_msat)
      ) STRICT, WITHOUT ROWID;
      -- The column shares is JSON: the index and our share of each live channel.
      CREATE TABLE noted_shares (time_ms INTEGER PRIMARY KEY, shares TEXT NOT NULL) STRICT;
    `,
  },
  {
    name: 'damaged rows that the archived sums lack, and a checksum',
    sql: `
      CREATE TABLE archived_gaps (from_ms INTEGER NOT NULL, end_ms INTEGER NOT NULL, name TEXT NOT NULL) STRICT;
      ALTER TABLE archived_until ADD COLUMN checksum INTEGER;
    `,
  },
];
