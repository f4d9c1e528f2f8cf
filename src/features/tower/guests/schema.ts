import type { Migration } from '../../../common/storage/database.ts';

export const guestMigrations: readonly Migration[] = [
  {
    name: 'create tables',
    sql: `
      -- Each invitation for guests has one row.
      CREATE TABLE guest_accounts (
        invitation_id INTEGER PRIMARY KEY REFERENCES invitations ON DELETE CASCADE,
        heard_at_ms INTEGER,
        -- Triggers keep these sums over the account's sessions, so that no request has to read them all.
        sessions INTEGER NOT NULL DEFAULT 0,
        granted_updates INTEGER NOT NULL DEFAULT 0,
        stored_updates INTEGER NOT NULL DEFAULT 0,
        -- At this block the tower found the days over that ended at this time. The grace counts from there, unless a
        -- renewal has moved the end since.
        over_height INTEGER,
        over_until_ms INTEGER
      ) STRICT;

      -- An invitation and each of its renewals have one row.
      CREATE TABLE guest_allowances (
        id INTEGER PRIMARY KEY,
        invitation_id INTEGER NOT NULL REFERENCES guest_accounts ON DELETE CASCADE,
        updates INTEGER NOT NULL,
        days INTEGER NOT NULL,
        price_msat INTEGER,
        invoice TEXT,
        payment_hash BLOB,
        -- Null until the price is paid.
        since_ms INTEGER
      ) STRICT;
      CREATE INDEX guest_allowances_by_invitation ON guest_allowances (invitation_id);

      -- Blobs outlast their session for a moment, so its id is never given to another.
      CREATE TABLE guest_sessions (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        invitation_id INTEGER NOT NULL REFERENCES guest_accounts ON DELETE CASCADE,
        client_key BLOB NOT NULL,
        state TEXT NOT NULL,
        blob_type INTEGER NOT NULL,
        feerate_per_kw INTEGER NOT NULL,
        max_updates INTEGER NOT NULL,
        last_applied INTEGER NOT NULL,
        last_hint INTEGER NOT NULL,
        client_last_applied INTEGER NOT NULL,
        UNIQUE (invitation_id, client_key)
      ) STRICT;

      -- These sessions are gone, and their blobs are still to be deleted.
      CREATE TABLE ended_sessions (id INTEGER PRIMARY KEY) STRICT;

      CREATE TRIGGER guest_session_added AFTER INSERT ON guest_sessions BEGIN
        UPDATE guest_accounts SET sessions = sessions + 1, granted_updates = granted_updates + new.max_updates,
          stored_updates = stored_updates + new.last_applied
        WHERE invitation_id = new.invitation_id;
      END;
      CREATE TRIGGER guest_session_changed AFTER UPDATE ON guest_sessions BEGIN
        UPDATE guest_accounts SET granted_updates = granted_updates + new.max_updates - old.max_updates,
          stored_updates = stored_updates + new.last_applied - old.last_applied
        WHERE invitation_id = new.invitation_id;
      END;
      CREATE TRIGGER guest_session_ended AFTER DELETE ON guest_sessions BEGIN
        UPDATE guest_accounts SET sessions = sessions - 1, granted_updates = granted_updates - old.max_updates,
          stored_updates = stored_updates - old.last_applied
        WHERE invitation_id = old.invitation_id;
        INSERT INTO ended_sessions SELECT old.id WHERE old.last_applied > 0;
      END;

      -- Rows are only appended, so pages are full. Twelve fit into one only as long as a row has no further column.
      CREATE TABLE guest_blobs (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        session_id INTEGER NOT NULL,
        hint INTEGER NOT NULL,
        blob BLOB NOT NULL
      ) STRICT;
      CREATE INDEX guest_blobs_by_hint ON guest_blobs (hint);
      CREATE INDEX guest_blobs_by_session ON guest_blobs (session_id);

      -- The commitments of all channels in recent blocks, whether a blob fits them or not.
      CREATE TABLE seen_commitments (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        txid BLOB NOT NULL UNIQUE,
        hint INTEGER NOT NULL,
        height INTEGER NOT NULL,
        -- The blobs up to this one have been tried on the commitment.
        tried_blob_id INTEGER NOT NULL DEFAULT 0,
        raw BLOB NOT NULL
      ) STRICT;
      CREATE INDEX seen_commitments_by_hint ON seen_commitments (hint);

      CREATE TABLE commitment_spends (
        commitment_id INTEGER NOT NULL REFERENCES seen_commitments ON DELETE CASCADE,
        output_index INTEGER NOT NULL,
        txid BLOB NOT NULL,
        height INTEGER NOT NULL,
        is_penalty INTEGER NOT NULL,
        PRIMARY KEY (commitment_id, output_index)
      ) STRICT, WITHOUT ROWID;

      -- A match has its justice transactions, so it outlives the sessions that they came from.
      CREATE TABLE guest_matches (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        commitment_id INTEGER NOT NULL REFERENCES seen_commitments,
        invitation_id INTEGER NOT NULL REFERENCES guest_accounts ON DELETE CASCADE,
        state TEXT NOT NULL,
        data TEXT NOT NULL,
        UNIQUE (commitment_id, invitation_id)
      ) STRICT;
    `,
  },
];
