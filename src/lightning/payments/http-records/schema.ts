import type { Migration } from '../../../common/storage/database.ts';

/** The tables for purchases and sales of HTTP resources. Rows stay until they are archived. */
export const tradeMigrations: readonly Migration[] = [
  {
    name: 'purchases and sales',
    sql: `
      CREATE TABLE purchases (
        payment_hash BLOB NOT NULL UNIQUE,
        token_id INTEGER,
        host TEXT NOT NULL,
        url TEXT NOT NULL,
        status TEXT NOT NULL,
        amount_msat INTEGER NOT NULL,
        -- What counts against budgets: in flight the most that the payment may cost, then what it did cost.
        charged_msat INTEGER NOT NULL,
        created_ms INTEGER NOT NULL,
        finished_ms INTEGER,
        requests INTEGER NOT NULL DEFAULT 0,
        spent_msat INTEGER NOT NULL DEFAULT 0,
        left_msat INTEGER NOT NULL,
        is_closed INTEGER NOT NULL DEFAULT 0
      ) STRICT;
      CREATE INDEX purchases_by_time ON purchases (created_ms);
      CREATE INDEX purchases_by_host ON purchases (host, created_ms);
      CREATE INDEX purchases_in_flight ON purchases (payment_hash) WHERE finished_ms IS NULL;
      CREATE INDEX purchases_by_token ON purchases (token_id, finished_ms, host, charged_msat);
      -- Challenges are long, so sums are quicker without them.
      CREATE TABLE purchase_challenges (
        payment_hash BLOB NOT NULL UNIQUE,
        challenge TEXT NOT NULL
      ) STRICT;

      CREATE TABLE goods (
        good INTEGER PRIMARY KEY,
        shop TEXT NOT NULL,
        route TEXT NOT NULL,
        UNIQUE (shop, route)
      ) STRICT;
      -- One row holds what was sold of a good in a quarter of an hour, which begins at created_ms.
      CREATE TABLE sales (
        created_ms INTEGER NOT NULL,
        good INTEGER NOT NULL,
        requests INTEGER NOT NULL,
        amount_msat INTEGER NOT NULL,
        PRIMARY KEY (created_ms, good)
      ) STRICT, WITHOUT ROWID;
      CREATE INDEX sales_by_good ON sales (good, created_ms, requests, amount_msat);
      -- The programs that report sales, each with the number of its last report and all that it has sold.
      CREATE TABLE sale_sources (
        shop TEXT NOT NULL,
        source TEXT NOT NULL,
        last_sequence INTEGER NOT NULL,
        requests INTEGER NOT NULL,
        amount_msat INTEGER NOT NULL,
        PRIMARY KEY (shop, source)
      ) STRICT, WITHOUT ROWID;
    `,
  },
  {
    name: 'purchases of which something is left',
    sql: `
      -- Payers ask for these before they pay a host. Most purchases are used up.
      CREATE INDEX purchases_unspent ON purchases (host, created_ms)
        WHERE status <> 'failed' AND is_closed = 0 AND left_msat > 0;
    `,
  },
  {
    name: 'totals of purchases',
    sql: `
      -- The only row adds up the purchases that succeeded, so that a scrape of the metrics need not read them all.
      CREATE TABLE purchase_totals (
        purchases INTEGER NOT NULL,
        -- Payers report any number of requests. An INTEGER could overflow, and would then fail a payment's write.
        requests REAL NOT NULL,
        charged_msat INTEGER NOT NULL
      ) STRICT;
      INSERT INTO purchase_totals
        SELECT COUNT(*), TOTAL(requests), COALESCE(SUM(charged_msat), 0) FROM purchases WHERE status = 'succeeded';
      -- A purchase is inserted while it is in flight, so only an update can make it count.
      CREATE TRIGGER purchases_counted AFTER UPDATE ON purchases WHEN NEW.status = 'succeeded' BEGIN
        UPDATE purchase_totals SET purchases = purchases + 1, requests = requests + NEW.requests,
          charged_msat = charged_msat + NEW.charged_msat;
      END;
      CREATE TRIGGER purchases_changed AFTER UPDATE ON purchases WHEN OLD.status = 'succeeded' BEGIN
        UPDATE purchase_totals SET purchases = purchases - 1, requests = requests - OLD.requests,
          charged_msat = charged_msat - OLD.charged_msat;
      END;
      CREATE TRIGGER purchases_gone AFTER DELETE ON purchases WHEN OLD.status = 'succeeded' BEGIN
        UPDATE purchase_totals SET purchases = purchases - 1, requests = requests - OLD.requests,
          charged_msat = charged_msat - OLD.charged_msat;
      END;
    `,
  },
  {
    name: 'allowances for stream channels',
    sql: `
      -- These rows are deleted once they count against no budget.
      CREATE TABLE allowances (
        token_id INTEGER NOT NULL,
        id TEXT NOT NULL,
        host TEXT NOT NULL,
        channel TEXT,
        amount_msat INTEGER NOT NULL,
        until_ms INTEGER NOT NULL,
        -- How far the program has come in the channel, if it has said so.
        total_msat INTEGER,
        spent_msat INTEGER,
        unserved_msat INTEGER,
        UNIQUE (token_id, id)
      ) STRICT;
      CREATE INDEX allowances_by_time ON allowances (until_ms);
    `,
  },
];
