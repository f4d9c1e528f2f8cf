import type { Migration } from '../../common/storage/database.ts';

/** Messages are stored byte for byte, so that they can be passed on with their signatures. */
export const gossipMigrations: readonly Migration[] = [
  {
    name: 'gossip',
    sql: `
      CREATE TABLE gossip_channels (
        short_channel_id_u64 INTEGER PRIMARY KEY,
        message BLOB NOT NULL,
        capacity_sat INTEGER NOT NULL,
        funding_txid TEXT NOT NULL,
        added_at INTEGER NOT NULL,
        spent_height INTEGER
      ) STRICT;
      CREATE TABLE gossip_updates (
        short_channel_id_u64 INTEGER NOT NULL,
        direction INTEGER NOT NULL,
        message BLOB NOT NULL,
        PRIMARY KEY (short_channel_id_u64, direction)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE gossip_nodes (
        node_id TEXT PRIMARY KEY,
        message BLOB NOT NULL
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    // The image holds all rows in a form that is read quickly. The other tables list the rows that changed since the
    // image was made.
    name: 'graph_image',
    sql: `
      CREATE TABLE gossip_image (
        known_features BLOB NOT NULL,
        image BLOB NOT NULL
      ) STRICT;
      CREATE TABLE gossip_changed_channels (short_channel_id_u64 INTEGER PRIMARY KEY) STRICT;
      CREATE TABLE gossip_changed_nodes (node_id TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
    `,
  },
  {
    // The column holds an index of `EVIDENCE`.
    name: 'unchecked channels',
    sql: 'ALTER TABLE gossip_channels ADD COLUMN evidence INTEGER NOT NULL DEFAULT 0;',
  },
];
