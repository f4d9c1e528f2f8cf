import type { Migration } from '../../common/storage/database.ts';

/** `PurchaseData` describes the columns. */
export const buyingMigrations: readonly Migration[] = [
  {
    name: 'purchases of inbound liquidity',
    sql: `
      CREATE TABLE liquidity_purchases (
        payment_hash BLOB PRIMARY KEY,
        kind TEXT NOT NULL,
        provider TEXT NOT NULL,
        state TEXT NOT NULL,
        is_automatic INTEGER NOT NULL,
        price_msat INTEGER NOT NULL,
        fee_ppm INTEGER,
        fee_paid_msat INTEGER NOT NULL,
        capacity_sat INTEGER,
        lease_blocks INTEGER NOT NULL,
        order_id TEXT,
        invoice TEXT,
        trusts_provider INTEGER NOT NULL,
        first_channel_index INTEGER NOT NULL,
        channel_index INTEGER,
        channel_id TEXT,
        due_height INTEGER,
        lease_end_height INTEGER,
        at_risk_msat INTEGER NOT NULL,
        problem TEXT,
        created_ms INTEGER NOT NULL,
        expires_ms INTEGER NOT NULL,
        paid_ms INTEGER,
        changed_ms INTEGER NOT NULL
      ) STRICT;
    `,
  },
];
