import type { Migration } from '../../../common/storage/database.ts';

/** The tables of a paywall's file. It has no other tables. */
export const paywallMigrations: readonly Migration[] = [
  {
    name: 'credits, what was paid for them, answers and sales',
    sql: `
      CREATE TABLE paywall (
        -- Authenticates macaroons and challenges: whoever has it can make credit.
        root_key BLOB NOT NULL,
        -- Tells the node whose reports these are.
        source TEXT NOT NULL,
        -- Numbers of reports only grow, whatever the clock says.
        last_report INTEGER NOT NULL
      ) STRICT;
      CREATE TABLE credits (
        id BLOB PRIMARY KEY,
        state TEXT NOT NULL,
        paid_msat INTEGER NOT NULL,
        spent_msat INTEGER NOT NULL,
        refunded_msat INTEGER NOT NULL,
        -- The payer's invoice for what is left, if it gave one ahead.
        return_invoice TEXT,
        -- The refund that is under way, as JSON.
        refund TEXT,
        CHECK (spent_msat + refunded_msat <= paid_msat)
      ) STRICT, WITHOUT ROWID;
      CREATE INDEX credits_refunding ON credits (state) WHERE state = 'refunding';
      CREATE TABLE top_ups (
        payment_hash BLOB PRIMARY KEY,
        credit_id BLOB NOT NULL REFERENCES credits,
        paid_msat INTEGER NOT NULL,
        -- With routing fees.
        refunded_msat INTEGER NOT NULL,
        CHECK (refunded_msat <= paid_msat)
      ) STRICT, WITHOUT ROWID;
      CREATE INDEX top_ups_credit ON top_ups (credit_id);
      -- What was paid back, so that payers who missed the answer can ask again.
      CREATE TABLE refunds (
        return_invoice TEXT PRIMARY KEY,
        paid_msat INTEGER NOT NULL
      ) STRICT, WITHOUT ROWID;
      -- Requests with an idempotency key, the oldest first. They are paid for once.
      CREATE TABLE answers (
        number INTEGER PRIMARY KEY,
        credit_id BLOB NOT NULL,
        key TEXT NOT NULL,
        -- Of the request's method and address: a key is for one request.
        request_hash BLOB NOT NULL,
        paid_ms INTEGER NOT NULL,
        spent_msat INTEGER NOT NULL,
        -- How often the handler ran again for it.
        repeats INTEGER NOT NULL,
        -- Status and headers as JSON. NULL if the answer is not kept.
        head TEXT,
        body BLOB,
        UNIQUE (credit_id, key)
      ) STRICT;
      -- Sales that the node has not counted yet. Report 0 is the one that is still open.
      CREATE TABLE sales (
        report INTEGER NOT NULL,
        route TEXT NOT NULL,
        minute INTEGER NOT NULL,
        requests INTEGER NOT NULL,
        amount_msat INTEGER NOT NULL,
        PRIMARY KEY (report, route, minute)
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'stream channels',
    sql: `
      -- One-way channels that pay this shop. A payment changes its channel's row, and adds none.
      CREATE TABLE streams (
        -- The output that holds the money: <txid>:<output index>.
        channel TEXT PRIMARY KEY,
        state TEXT NOT NULL,
        capacity_sat INTEGER NOT NULL,
        expiry_height INTEGER NOT NULL,
        payee_key BLOB NOT NULL,
        payee_salt BLOB NOT NULL,
        payer_key BLOB NOT NULL,
        refund_key BLOB NOT NULL,
        -- The lowest total that covers what was spent, and the payer's signature over it.
        total_msat INTEGER NOT NULL,
        signature BLOB NOT NULL,
        spent_msat INTEGER NOT NULL,
        CHECK (spent_msat <= total_msat)
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'key proofs and redirects',
    sql: `
      -- 1 once the payer has proven that it has the channel's key. From then on each credential must prove that.
      ALTER TABLE streams ADD COLUMN needs_key_proof INTEGER NOT NULL DEFAULT 0;
      -- 1 if the answer sent the client to another address, where it brings the same key.
      ALTER TABLE answers ADD COLUMN is_redirect INTEGER NOT NULL DEFAULT 0;
    `,
  },
  {
    name: 'exchange rates at which prices were stated',
    sql: `
      CREATE TABLE quotes (
        currency TEXT NOT NULL,
        rate TEXT NOT NULL,
        until_ms INTEGER NOT NULL,
        PRIMARY KEY (currency, rate, until_ms)
      ) STRICT, WITHOUT ROWID;
    `,
  },
];
