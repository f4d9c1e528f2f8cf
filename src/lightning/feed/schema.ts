import type { Migration } from '../../common/storage/database.ts';

export const feedMigrations: readonly Migration[] = [
  {
    name: 'events about money, and webhooks',
    sql: `
      -- The table has no index, so a turn of many payments mostly adds to one page.
      CREATE TABLE feed_events (
        id INTEGER PRIMARY KEY,
        time_ms INTEGER NOT NULL,
        type TEXT NOT NULL,
        subject BLOB NOT NULL,
        token_id INTEGER,
        amount_msat INTEGER,
        snapshot TEXT
      ) STRICT;

      CREATE TABLE webhooks (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        url TEXT NOT NULL UNIQUE,
        -- A list in JSON, or NULL for all types.
        types TEXT,
        secret BLOB NOT NULL,
        created_ms INTEGER NOT NULL,
        -- The receiver is owed its rows in webhook_deliveries, and all events after this one.
        cursor INTEGER NOT NULL,
        delivered INTEGER NOT NULL DEFAULT 0,
        delivered_ms INTEGER,
        last_error TEXT
      ) STRICT;

      -- A row lives from before the first attempt to the acknowledgement, so that all attempts have the same body.
      CREATE TABLE webhook_deliveries (
        webhook_id INTEGER NOT NULL REFERENCES webhooks ON DELETE CASCADE,
        event_id INTEGER NOT NULL,
        created_ms INTEGER NOT NULL,
        due_ms INTEGER NOT NULL DEFAULT 0,
        failures INTEGER NOT NULL DEFAULT 0,
        message_id TEXT NOT NULL,
        body TEXT NOT NULL,
        PRIMARY KEY (webhook_id, event_id)
      ) STRICT;
      CREATE INDEX webhook_deliveries_due ON webhook_deliveries (webhook_id, due_ms, event_id);
      CREATE INDEX webhook_deliveries_age ON webhook_deliveries (webhook_id, created_ms);
    `,
  },
  {
    name: 'events of expired orders',
    sql: `
      -- These events are apart from the others, since old ones are deleted. No id is in both tables.
      CREATE TABLE feed_expiries (
        number INTEGER PRIMARY KEY,
        id INTEGER NOT NULL UNIQUE,
        time_ms INTEGER NOT NULL,
        type TEXT NOT NULL,
        subject BLOB NOT NULL,
        token_id INTEGER,
        amount_msat INTEGER,
        snapshot TEXT
      ) STRICT;
      CREATE TRIGGER feed_expiries_deleted AFTER DELETE ON feed_expiries BEGIN
        DELETE FROM webhook_deliveries WHERE webhook_id IN (SELECT id FROM webhooks) AND event_id = OLD.id;
      END;
    `,
  },
  {
    name: 'the last archived event of each type',
    sql: 'CREATE TABLE feed_archived (type TEXT PRIMARY KEY, id INTEGER NOT NULL) STRICT, WITHOUT ROWID;',
  },
];
