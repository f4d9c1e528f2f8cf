import type { Migration } from '../../../common/storage/database.ts';

export const lndTowerMigrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      -- The revoked commitments whose penalties a tower of somebody else still lacks. They are sent in the order of ids.
      CREATE TABLE revoked_states (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        channel_index INTEGER NOT NULL,
        commitment_number INTEGER NOT NULL,
        txid BLOB NOT NULL,
        output_index INTEGER NOT NULL,
        amount_sat INTEGER NOT NULL,
        feerate_per_kw INTEGER NOT NULL,
        due_at_ms INTEGER NOT NULL
      ) STRICT;
      CREATE INDEX revoked_states_by_feerate ON revoked_states (feerate_per_kw);
      CREATE INDEX revoked_states_by_channel ON revoked_states (channel_index, feerate_per_kw);

      -- The revoked commitments that would give the peer too little to be sent yet (tower.min_gain_sat).
      CREATE TABLE held_states (
        channel_index INTEGER NOT NULL,
        worth_sat INTEGER NOT NULL,
        commitment_number INTEGER NOT NULL,
        txid BLOB NOT NULL,
        output_index INTEGER NOT NULL,
        amount_sat INTEGER NOT NULL,
        feerate_per_kw INTEGER NOT NULL,
        PRIMARY KEY (channel_index, worth_sat, txid)
      ) STRICT, WITHOUT ROWID;

      -- A tower has confirmed the revoked states of a feerate up to this id.
      CREATE TABLE tower_cursors (
        tower_id INTEGER NOT NULL REFERENCES towers (id) ON DELETE CASCADE,
        feerate_per_kw INTEGER NOT NULL,
        state_id INTEGER NOT NULL,
        PRIMARY KEY (tower_id, feerate_per_kw)
      ) STRICT, WITHOUT ROWID;

      CREATE TABLE tower_sessions (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        tower_id INTEGER NOT NULL REFERENCES towers (id) ON DELETE CASCADE,
        feerate_per_kw INTEGER NOT NULL,
        secret_key BLOB NOT NULL,
        is_open INTEGER NOT NULL DEFAULT 1,
        -- The tower has confirmed so many updates. Those after them may have been sent, with the states of these ids.
        applied INTEGER NOT NULL DEFAULT 0,
        pending_ids TEXT NOT NULL DEFAULT '[]',
        first_state_id INTEGER,
        -- The tower has updates that this database does not know. They may be of any channel.
        is_ahead INTEGER NOT NULL DEFAULT 0,
        -- The tower has lost another session, and has not answered for this one since.
        is_doubted INTEGER NOT NULL DEFAULT 0,
        asked_at_ms INTEGER NOT NULL DEFAULT 0
      ) STRICT;
      CREATE INDEX tower_sessions_by_tower ON tower_sessions (tower_id, is_open);

      -- A session has states of these channels.
      CREATE TABLE tower_session_channels (
        session_id INTEGER NOT NULL REFERENCES tower_sessions (id) ON DELETE CASCADE,
        channel_index INTEGER NOT NULL,
        PRIMARY KEY (session_id, channel_index)
      ) STRICT, WITHOUT ROWID;

      -- A tower will never have some states of these channels: those before it was added, or some that it has lost.
      CREATE TABLE tower_gaps (
        tower_id INTEGER NOT NULL REFERENCES towers (id) ON DELETE CASCADE,
        channel_index INTEGER NOT NULL,
        earlier_states INTEGER NOT NULL DEFAULT 0,
        has_lost INTEGER NOT NULL DEFAULT 0,
        PRIMARY KEY (tower_id, channel_index)
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'checksums of revoked states',
    sql: `
      ALTER TABLE revoked_states ADD COLUMN checksum INTEGER;
      ALTER TABLE held_states ADD COLUMN checksum INTEGER;
    `,
  },
];
