import type { Migration } from '../../common/storage/database.ts';

export const offersMigrations: readonly Migration[] = [
  {
    name: 'offers, payouts, and the invoices for requests',
    sql: `
      CREATE TABLE offers (
        id TEXT NOT NULL UNIQUE,
        text TEXT NOT NULL,
        state TEXT NOT NULL,
        label TEXT,
        token_id INTEGER,
        created_ms INTEGER NOT NULL,
        expires_ms INTEGER,
        is_single_use INTEGER NOT NULL,
        uses INTEGER NOT NULL,
        received_msat INTEGER NOT NULL
      ) STRICT;
      CREATE INDEX offers_by_time ON offers (created_ms);
      CREATE INDEX offers_by_expiry ON offers (state, expires_ms);

      CREATE TABLE payouts (
        id TEXT NOT NULL UNIQUE,
        text TEXT NOT NULL,
        state TEXT NOT NULL,
        label TEXT,
        token_id INTEGER,
        created_ms INTEGER NOT NULL,
        expires_ms INTEGER,
        max_fee_msat INTEGER NOT NULL,
        payment_hash BLOB,
        tries INTEGER NOT NULL,
        problem TEXT
      ) STRICT;
      CREATE INDEX payouts_by_time ON payouts (created_ms);
      CREATE INDEX payouts_by_expiry ON payouts (state, expires_ms);
      CREATE INDEX payouts_by_payment ON payouts (payment_hash);

      CREATE TABLE requested_invoices (
        number INTEGER PRIMARY KEY,
        payment_hash BLOB NOT NULL UNIQUE,
        request_id TEXT NOT NULL,
        -- NULL where the request is the payout of another node.
        offer_id TEXT
      ) STRICT;
      CREATE INDEX requested_invoices_by_request ON requested_invoices (request_id);
      CREATE INDEX requested_invoices_by_offer ON requested_invoices (offer_id);
      CREATE TRIGGER requested_invoice_deleted AFTER DELETE ON invoices BEGIN
        DELETE FROM requested_invoices WHERE payment_hash = OLD.payment_hash;
      END;
    `,
  },
];
