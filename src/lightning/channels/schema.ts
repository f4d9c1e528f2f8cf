import type { Migration } from '../../common/storage/database.ts';

export const channelMigrations: readonly Migration[] = [
  {
    name: 'channels, HTLCs and journals',
    sql: `
      CREATE TABLE channels (
        channel_index INTEGER PRIMARY KEY,
        peer BLOB NOT NULL,
        row TEXT NOT NULL,
        ended INTEGER NOT NULL
      ) STRICT;
      CREATE TABLE htlcs (
        channel_index INTEGER NOT NULL REFERENCES channels,
        htlc_key TEXT NOT NULL,
        id_u64 INTEGER NOT NULL,
        direction TEXT NOT NULL,
        amount_msat INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        cltv_expiry INTEGER NOT NULL,
        onion BLOB NOT NULL,
        state TEXT NOT NULL,
        removal TEXT,
        PRIMARY KEY (channel_index, htlc_key)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE journal (
        channel_index INTEGER NOT NULL REFERENCES channels,
        sequence INTEGER NOT NULL,
        hash BLOB NOT NULL,
        entry TEXT NOT NULL,
        wire BLOB,
        PRIMARY KEY (channel_index, sequence)
      ) STRICT;
      CREATE TABLE channel_indexes (next INTEGER NOT NULL) STRICT;
      INSERT INTO channel_indexes VALUES (0);
    `,
  },
  {
    name: 'HTLCs that are over, to punish revoked commitments that had them',
    sql: `
      -- The peer's latest commitment when the HTLC was first written: no earlier one has it.
      ALTER TABLE htlcs ADD COLUMN first_commitment INTEGER NOT NULL DEFAULT 0;
      CREATE TABLE past_htlcs (
        channel_index INTEGER NOT NULL REFERENCES channels,
        id_u64 INTEGER NOT NULL,
        direction TEXT NOT NULL,
        amount_msat INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        cltv_expiry INTEGER NOT NULL,
        -- The peer's commitments that may have it, by their numbers.
        first_commitment INTEGER NOT NULL,
        last_commitment INTEGER NOT NULL
      ) STRICT;
      CREATE INDEX past_htlcs_last ON past_htlcs (channel_index, last_commitment);
    `,
  },
  {
    name: 'packed journals, with checkpoints',
    sql: `
      ALTER TABLE journal RENAME TO unpacked_journal;
      CREATE TABLE journal (
        channel_index INTEGER NOT NULL REFERENCES channels,
        sequence INTEGER NOT NULL,
        hash BLOB NOT NULL,
        -- Without its wire bytes: packed, or as text where an earlier version wrote it.
        entry ANY NOT NULL,
        wire BLOB,
        PRIMARY KEY (channel_index, sequence)
      ) STRICT;
      INSERT INTO journal SELECT channel_index, sequence, hash, entry, wire FROM unpacked_journal;
      DROP TABLE unpacked_journal;
      CREATE TABLE journal_checkpoints (
        channel_index INTEGER NOT NULL REFERENCES channels,
        sequence INTEGER NOT NULL,
        PRIMARY KEY (channel_index, sequence)
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'onions apart from the states of HTLCs, and one journal row a turn',
    sql: `
      ALTER TABLE htlcs RENAME TO htlcs_with_onions;
      CREATE TABLE htlcs (
        channel_index INTEGER NOT NULL REFERENCES channels,
        direction TEXT NOT NULL,
        id_u64 INTEGER NOT NULL,
        amount_msat INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        cltv_expiry INTEGER NOT NULL,
        first_commitment INTEGER NOT NULL,
        state TEXT NOT NULL,
        removal TEXT,
        PRIMARY KEY (channel_index, direction, id_u64)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE htlc_onions (
        channel_index INTEGER NOT NULL,
        direction TEXT NOT NULL,
        id_u64 INTEGER NOT NULL,
        onion BLOB NOT NULL,
        PRIMARY KEY (channel_index, direction, id_u64)
      ) STRICT;
      INSERT INTO htlcs
        SELECT channel_index, direction, id_u64, amount_msat, payment_hash, cltv_expiry, first_commitment, state, removal
        FROM htlcs_with_onions;
      INSERT INTO htlc_onions SELECT channel_index, direction, id_u64, onion FROM htlcs_with_onions;
      DROP TABLE htlcs_with_onions;

      -- A row holds this many entries. Its sequence and hash are those of the last one.
      ALTER TABLE journal ADD COLUMN entries INTEGER NOT NULL DEFAULT 1;
    `,
  },
  { name: 'path keys of HTLCs', sql: 'ALTER TABLE htlc_onions ADD COLUMN path_key BLOB;' },
  {
    name: 'attribution data of HTLCs',
    sql: `
      CREATE TABLE htlc_attributions (
        channel_index INTEGER NOT NULL,
        direction TEXT NOT NULL,
        id_u64 INTEGER NOT NULL,
        attribution BLOB NOT NULL,
        PRIMARY KEY (channel_index, direction, id_u64)
      ) STRICT;
    `,
  },
  {
    name: 'our first balances, which outlive the journals',
    sql: 'ALTER TABLE channels ADD COLUMN first_local_msat INTEGER;',
  },
  { name: 'extra fees of HTLCs', sql: 'ALTER TABLE htlc_onions ADD COLUMN extra_fee_msat INTEGER;' },
  // This empty migration stops earlier versions of Runnel from opening the database. Those versions ignore the redo
  // log, so they would use stale state after a crash.
  { name: 'a redo log beside the database', sql: 'SELECT 1;' },
  { name: 'checksums of rows', sql: 'ALTER TABLE channels ADD COLUMN checksum INTEGER;' },
  {
    name: 'checksums of HTLCs',
    sql: 'ALTER TABLE htlcs ADD COLUMN checksum INTEGER; ALTER TABLE past_htlcs ADD COLUMN checksum INTEGER;',
  },
  {
    name: 'totals of fulfilled HTLCs',
    sql: `
      -- These stay NULL for an older channel, whose earlier HTLCs are no longer known.
      ALTER TABLE channels ADD COLUMN sent_msat INTEGER;
      ALTER TABLE channels ADD COLUMN received_msat INTEGER;
    `,
  },
];
