import type { Migration } from '../../common/storage/database.ts';
import { allRows, type ChecksumRules } from '../../common/storage/row-checksums/covered-table.ts';
import { CHANNEL_AND_WALLET_CHECKSUMS } from '../../node/node-checksums.ts';

export const SIGNER_CHECKSUMS: ChecksumRules = {
  ...CHANNEL_AND_WALLET_CHECKSUMS,
  ...allRows('signer', 'signer_channels', 'signer_offers', 'signer_preimages'),
  ...allRows('signer_usage', 'signer_spends', 'signer_approvals'),
};

export const signerMigrations: readonly Migration[] = [
  {
    name: 'tables',
    sql: `
      CREATE TABLE signer (first_index INTEGER NOT NULL, first_height INTEGER) STRICT;
      CREATE TABLE signer_channels (
        channel_index INTEGER PRIMARY KEY, terms_hash BLOB NOT NULL, is_opened INTEGER NOT NULL,
        is_admitted INTEGER NOT NULL, close_fee_sat INTEGER NOT NULL
      ) STRICT;
      CREATE TABLE signer_offers (
        channel_index INTEGER, id INTEGER, amount_msat INTEGER NOT NULL, incoming_index INTEGER, incoming_id INTEGER,
        charged_period INTEGER, PRIMARY KEY (channel_index, id)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_preimages (
        channel_index INTEGER, id INTEGER, preimage BLOB NOT NULL, PRIMARY KEY (channel_index, id)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_usage (
        kind TEXT, period INTEGER, amount_msat INTEGER NOT NULL, PRIMARY KEY (kind, period)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_spends (txid TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'approvals, the log and the lockout',
    sql: `
      ALTER TABLE signer ADD COLUMN custody TEXT NOT NULL DEFAULT 'serving';
      ALTER TABLE signer ADD COLUMN allowed_feerate INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE signer_channels ADD COLUMN highest_feerate INTEGER NOT NULL DEFAULT 0;
      ALTER TABLE signer_channels ADD COLUMN payout_sat INTEGER;
      ALTER TABLE signer_channels DROP COLUMN close_fee_sat;
      -- A pending payment now counts by its own row, and no longer as a part of its period.
      UPDATE signer_usage SET amount_msat = amount_msat -
        (SELECT IFNULL(SUM(o.amount_msat), 0) FROM signer_offers o WHERE o.charged_period = period)
        WHERE kind = 'payments';
      ALTER TABLE signer_offers ADD COLUMN backing TEXT NOT NULL DEFAULT 'limit';
      UPDATE signer_offers SET backing = 'cover' WHERE charged_period IS NULL;
      ALTER TABLE signer_offers DROP COLUMN charged_period;
      CREATE TABLE signer_approvals (
        kind TEXT, subject BLOB, amount_msat INTEGER NOT NULL, time_ms INTEGER NOT NULL, PRIMARY KEY (kind, subject)
      ) STRICT, WITHOUT ROWID;
      CREATE TABLE signer_log (
        id INTEGER PRIMARY KEY, kind TEXT NOT NULL, position INTEGER NOT NULL, time_ms INTEGER NOT NULL, channel TEXT,
        amount_msat INTEGER, text TEXT NOT NULL, UNIQUE (kind, position)
      ) STRICT;
    `,
  },
];
