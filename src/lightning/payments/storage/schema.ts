import type { Migration } from '../../../common/storage/database.ts';
import { archivedMigration, archivedSalesMigration } from './archived.ts';
import { indexesMigration } from './indexes.ts';
import { totalsMigration } from './totals-schema.ts';
import { transfersMigration } from './transfers.ts';

/** Replaces NUL characters in an untrusted invoice description. SQLite would truncate the text at the first NUL. */
export const storedText = (text: string | undefined): string | undefined => text?.replaceAll('\0', '\ufffd');

/** An SQL expression for the hash of the payment that an HTLC belongs to. Both parameters are the HTLC's hash. */
export const PAYMENT_OF_HTLC = 'COALESCE((SELECT payment_hash FROM payment_part_hashes WHERE htlc_hash = ?), ?)';

/**
 * The tables of payments, invoices and forwarding circuits. Finished rows stay until they are archived.
 *
 * Probes are stored as payments, since they go through the same steps. Only the newest finished probes are kept.
 */
export const paymentsMigrations: readonly Migration[] = [
  {
    name: 'payments, invoices, circuits and onions',
    sql: `
      CREATE TABLE payments (
        payment_hash BLOB NOT NULL UNIQUE,
        state TEXT NOT NULL,
        payee TEXT NOT NULL,
        amount_msat INTEGER NOT NULL,
        is_keysend INTEGER NOT NULL,
        invoice TEXT,
        description TEXT,
        created_ms INTEGER NOT NULL,
        finished_ms INTEGER,
        deadline_ms INTEGER NOT NULL,
        max_attempts INTEGER NOT NULL,
        preimage BLOB,
        failure TEXT,
        search TEXT NOT NULL
      ) STRICT;
      CREATE INDEX payments_in_flight ON payments (payment_hash) WHERE finished_ms IS NULL;

      CREATE TABLE payment_parts (
        payment_hash BLOB NOT NULL,
        number INTEGER NOT NULL,
        route TEXT NOT NULL,
        channel_index INTEGER,
        htlc_u64 INTEGER,
        outcome TEXT,
        shared_secrets BLOB NOT NULL,
        onion_hash BLOB NOT NULL,
        PRIMARY KEY (payment_hash, number)
      ) STRICT, WITHOUT ROWID;

      CREATE TABLE invoices (
        payment_hash BLOB NOT NULL UNIQUE,
        state TEXT NOT NULL,
        invoice TEXT,
        description TEXT,
        amount_msat INTEGER,
        payment_secret BLOB,
        preimage BLOB NOT NULL,
        min_final_cltv_expiry_delta INTEGER NOT NULL,
        created_ms INTEGER NOT NULL,
        expires_ms INTEGER,
        total_msat INTEGER,
        deadline_ms INTEGER,
        received_msat INTEGER,
        paid_ms INTEGER
      ) STRICT;
      CREATE INDEX invoices_open ON invoices (expires_ms) WHERE state = 'open';
      CREATE INDEX invoices_being_paid ON invoices (payment_hash) WHERE state IN ('collecting', 'settling');

      CREATE TABLE invoice_parts (
        channel_index INTEGER NOT NULL,
        htlc_u64 INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        amount_msat INTEGER NOT NULL,
        amt_to_forward_msat INTEGER NOT NULL,
        cltv_expiry INTEGER NOT NULL,
        shared_secret BLOB NOT NULL,
        PRIMARY KEY (channel_index, htlc_u64)
      ) STRICT, WITHOUT ROWID;
      CREATE INDEX invoice_parts_of ON invoice_parts (payment_hash);

      CREATE TABLE circuits (
        incoming_channel INTEGER NOT NULL,
        incoming_htlc_u64 INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        state TEXT NOT NULL,
        incoming_msat INTEGER NOT NULL,
        incoming_expiry INTEGER NOT NULL,
        outgoing_scid_u64 INTEGER NOT NULL,
        outgoing_channel INTEGER,
        outgoing_htlc_u64 INTEGER,
        outgoing_msat INTEGER NOT NULL,
        outgoing_expiry INTEGER NOT NULL,
        shared_secret BLOB NOT NULL,
        onion_hash BLOB NOT NULL,
        preimage BLOB,
        failure TEXT,
        created_ms INTEGER NOT NULL,
        finished_ms INTEGER,
        UNIQUE (incoming_channel, incoming_htlc_u64)
      ) STRICT;
      CREATE INDEX circuits_live ON circuits (incoming_channel) WHERE finished_ms IS NULL;
      CREATE INDEX circuits_settled ON circuits (incoming_msat, outgoing_msat) WHERE state = 'settled';

      CREATE TABLE onions_seen (
        replay_key BLOB PRIMARY KEY,
        channel_index INTEGER NOT NULL,
        htlc_u64 INTEGER NOT NULL,
        cltv_expiry INTEGER NOT NULL
      ) STRICT, WITHOUT ROWID;
      CREATE INDEX onions_seen_until ON onions_seen (cltv_expiry);
    `,
  },
  {
    name: 'circuits by how they ended on chain',
    sql: `
      CREATE INDEX circuits_failed ON circuits (outgoing_channel, outgoing_htlc_u64) WHERE state = 'failed';
      CREATE INDEX circuits_lost ON circuits (outgoing_msat) WHERE state = 'lost';
    `,
  },
  {
    name: 'sums and counts for the overview',
    sql: `
      CREATE INDEX circuits_earned ON circuits (finished_ms, incoming_msat, outgoing_msat) WHERE state = 'settled';
      CREATE INDEX payments_by_state ON payments (state);
      CREATE INDEX invoices_by_state ON invoices (state);
    `,
  },
  {
    name: 'what attempts taught',
    sql: 'ALTER TABLE payment_parts ADD COLUMN learnt TEXT;',
  },
  {
    name: 'probes beside payments',
    sql: `
      ALTER TABLE payments ADD COLUMN purpose TEXT NOT NULL DEFAULT 'payment';
      DROP INDEX payments_by_state;
      CREATE INDEX payments_by_purpose ON payments (purpose, state);
    `,
  },
  {
    name: 'charges to the budgets of tokens',
    sql: `
      ALTER TABLE payments ADD COLUMN token_id INTEGER;
      ALTER TABLE payments ADD COLUMN charged_msat INTEGER NOT NULL DEFAULT 0;
      CREATE INDEX payments_by_token ON payments (token_id, finished_ms, charged_msat) WHERE token_id IS NOT NULL;
    `,
  },
  {
    name: 'hold invoices',
    sql: `
      ALTER TABLE invoices ADD COLUMN is_hold INTEGER NOT NULL DEFAULT 0;
      DROP INDEX invoices_being_paid;
      CREATE INDEX invoices_with_parts ON invoices (payment_hash) WHERE state IN ('collecting', 'held', 'settling');
    `,
  },
  {
    name: 'lists by time and by channel',
    sql: `
      DROP INDEX payments_by_purpose;
      CREATE INDEX payments_by_state ON payments (purpose, state, created_ms);
      CREATE INDEX payments_by_time ON payments (purpose, created_ms);
      CREATE INDEX payment_parts_by_channel ON payment_parts (channel_index);

      DROP INDEX invoices_by_state;
      CREATE INDEX invoices_by_state ON invoices (state, created_ms);
      CREATE INDEX invoices_by_time ON invoices (created_ms);
      CREATE INDEX invoices_paid ON invoices (created_ms) WHERE state IN ('settling', 'paid');
      -- The channels over which an invoice was paid. Its parts are deleted once it is paid.
      CREATE TABLE invoice_channels (
        channel_index INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        PRIMARY KEY (channel_index, payment_hash)
      ) STRICT, WITHOUT ROWID;

      CREATE INDEX circuits_by_time ON circuits (created_ms);
      CREATE INDEX circuits_outgoing ON circuits (outgoing_channel);
    `,
  },
  {
    name: 'forwards in flight and lost ones by time',
    sql: `
      DROP INDEX circuits_live;
      CREATE INDEX circuits_live ON circuits (created_ms) WHERE finished_ms IS NULL;
      DROP INDEX circuits_lost;
      CREATE INDEX circuits_lost ON circuits (created_ms) WHERE state = 'lost';
    `,
  },
  {
    name: 'refunds, and the tokens that made invoices',
    sql: `
      ALTER TABLE invoices ADD COLUMN token_id INTEGER;
      -- The payment hash of the invoice that a payment gives back, and what it takes from the amount received.
      ALTER TABLE payments ADD COLUMN refunded_invoice BLOB;
      ALTER TABLE payments ADD COLUMN refunded_msat INTEGER NOT NULL DEFAULT 0;
      CREATE INDEX payments_that_refund ON payments (refunded_invoice) WHERE refunded_invoice IS NOT NULL;
    `,
  },
  {
    name: 'temporary invoices',
    sql: `
      ALTER TABLE invoices ADD COLUMN is_temporary INTEGER NOT NULL DEFAULT 0;
      CREATE INDEX invoices_to_delete ON invoices (expires_ms) WHERE is_temporary AND state IN ('expired', 'cancelled');
    `,
  },
  {
    name: 'records that came with spontaneous payments',
    sql: 'ALTER TABLE invoices ADD COLUMN custom_records BLOB;',
  },
  {
    // This migration orders the rows by time, so that new rows share a database page. If rows were ordered by hash,
    // each new row would land on a random page and add a 4 kB write to the commit.
    name: 'rows in the order of time',
    sql: `
      ALTER TABLE payment_parts RENAME TO parts_by_hash;
      CREATE TABLE payment_parts (
        -- The payment was made at this time.
        created_ms INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        number INTEGER NOT NULL,
        channel_index INTEGER,
        htlc_u64 INTEGER,
        outcome TEXT,
        route TEXT NOT NULL,
        shared_secrets BLOB NOT NULL,
        onion_hash BLOB NOT NULL,
        learnt TEXT,
        PRIMARY KEY (created_ms, payment_hash, number)
      ) STRICT;
      INSERT INTO payment_parts
        SELECT created_ms, payment_hash, number, channel_index, htlc_u64, outcome, route, shared_secrets, onion_hash, learnt
        FROM payments CROSS JOIN parts_by_hash USING (payment_hash);
      DROP TABLE parts_by_hash;

      ALTER TABLE invoice_channels RENAME TO channels_by_hash;
      CREATE TABLE invoice_channels (
        channel_index INTEGER NOT NULL,
        -- The invoice was made at this time.
        created_ms INTEGER NOT NULL DEFAULT 0,
        payment_hash BLOB NOT NULL,
        PRIMARY KEY (channel_index, created_ms, payment_hash)
      ) STRICT, WITHOUT ROWID;
      INSERT INTO invoice_channels
        SELECT channel_index, created_ms, payment_hash FROM channels_by_hash JOIN invoices USING (payment_hash);
      DROP TABLE channels_by_hash;
      -- invoices_by_state finds these invoices too.
      DROP INDEX invoices_with_parts;

      ALTER TABLE onions_seen RENAME TO onions_by_key;
      CREATE TABLE onions_seen (
        replay_key BLOB NOT NULL UNIQUE,
        channel_index INTEGER NOT NULL,
        htlc_u64 INTEGER NOT NULL,
        cltv_expiry INTEGER NOT NULL
      ) STRICT;
      INSERT INTO onions_seen SELECT * FROM onions_by_key ORDER BY cltv_expiry;
      DROP TABLE onions_by_key;
      CREATE INDEX onions_seen_until ON onions_seen (cltv_expiry);
    `,
  },
  totalsMigration,
  { name: 'circuits that begin a blinded path', sql: 'ALTER TABLE circuits ADD COLUMN introduced_onion_hash BLOB;' },
  { name: 'invoices with blinded paths', sql: 'ALTER TABLE invoices ADD COLUMN is_hidden INTEGER;' },
  {
    name: 'payments and receipts by the time of their booking',
    sql: `
      CREATE INDEX payments_succeeded ON payments (finished_ms) WHERE state = 'succeeded';
      CREATE INDEX invoices_received ON invoices (paid_ms) WHERE paid_ms IS NOT NULL;
      -- JSON: the channel index and the amount of each part that was taken. NULL for invoices that were paid before.
      ALTER TABLE invoices ADD COLUMN taken_parts TEXT;
    `,
  },
  { name: 'description hashes of invoices', sql: 'ALTER TABLE invoices ADD COLUMN description_hash BLOB;' },
  { name: 'prices of invoices in other currencies', sql: 'ALTER TABLE invoices ADD COLUMN price TEXT;' },
  {
    name: 'what LNURL servers say after a payment',
    sql: `
      CREATE TABLE success_actions (
        number INTEGER PRIMARY KEY,
        payment_hash BLOB NOT NULL UNIQUE,
        -- JSON, as the server sent it.
        action TEXT NOT NULL
      ) STRICT;
    `,
  },
  archivedMigration,
  {
    // This migration does not rewrite the existing payments, invoices and circuits, of which there may be millions. It
    // only records which rows need to be compacted later, in the background.
    name: 'compact rows',
    sql: `
      CREATE TABLE payment_searches (
        created_ms INTEGER NOT NULL,
        payment_hash BLOB NOT NULL,
        search TEXT NOT NULL,
        PRIMARY KEY (created_ms, payment_hash)
      ) STRICT;
      CREATE TABLE compaction (name TEXT PRIMARY KEY, done INTEGER NOT NULL, last INTEGER NOT NULL) STRICT, WITHOUT ROWID;
      INSERT INTO compaction VALUES
        ('payments', 0, IFNULL((SELECT MAX(rowid) FROM payments), 0)),
        ('invoices', 0, IFNULL((SELECT MAX(rowid) FROM invoices), 0)),
        ('circuits', 0, IFNULL((SELECT MAX(rowid) FROM circuits), 0));
    `,
  },
  { name: 'checksums of searches', sql: 'ALTER TABLE payment_searches ADD COLUMN checksum INTEGER;' },
  archivedSalesMigration,
  {
    name: 'hashes of the parts of AMP payments',
    sql: `
      CREATE TABLE payment_part_hashes (htlc_hash BLOB PRIMARY KEY, payment_hash BLOB NOT NULL) STRICT, WITHOUT ROWID;
      CREATE INDEX payment_part_hashes_of ON payment_part_hashes (payment_hash);
    `,
  },
  {
    name: 'AMP, route hints of the caller, and the times of HTLCs',
    sql: `
      ALTER TABLE invoices ADD COLUMN has_own_hints INTEGER;
      ALTER TABLE invoices ADD COLUMN is_amp_invoice INTEGER;
      -- The receipt of an AMP payment has a set id, and the payment hash of its invoice unless it was spontaneous.
      ALTER TABLE invoices ADD COLUMN amp_set_id BLOB;
      ALTER TABLE invoices ADD COLUMN amp_invoice BLOB;
      CREATE INDEX amp_sets ON invoices (created_ms) WHERE amp_set_id IS NOT NULL;
      CREATE INDEX amp_sets_of_invoice ON invoices (amp_invoice, created_ms) WHERE amp_invoice IS NOT NULL;
      ALTER TABLE invoice_parts ADD COLUMN accepted_ms INTEGER;
      ALTER TABLE invoice_parts ADD COLUMN accepted_height INTEGER;
      ALTER TABLE invoice_parts ADD COLUMN amp BLOB;
    `,
  },
  transfersMigration,
  indexesMigration,
  { name: 'custom records of HTLCs', sql: 'ALTER TABLE invoice_parts ADD COLUMN custom_records BLOB;' },
];
