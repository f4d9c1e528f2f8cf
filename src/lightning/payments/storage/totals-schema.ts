import type { Migration } from '../../../common/storage/database.ts';

export const HOUR_MS = 3_600_000;

/**
 * Returns the SQL triggers that maintain a table's totals. The callback `add` returns the statement that adds one row
 * to the totals, or subtracts the row if `sign` is -1.
 */
function triggers(table: string, add: (row: 'NEW' | 'OLD', sign: 1 | -1) => string): string {
  return `
    CREATE TRIGGER ${table}_inserted AFTER INSERT ON ${table} BEGIN ${add('NEW', 1)}; END;
    CREATE TRIGGER ${table}_deleted AFTER DELETE ON ${table} BEGIN ${add('OLD', -1)}; END;
    CREATE TRIGGER ${table}_updated AFTER UPDATE OF state ON ${table} BEGIN ${add('OLD', -1)}; ${add('NEW', 1)}; END;
  `;
}

/**
 * Creates tables of running totals for payments, invoices and forwards. We show all-time totals in the overview, in the
 * metrics, and on the first page of a list. Without these tables, SQLite would have to visit every row to compute them.
 * Triggers update the totals in the same transaction that changes the rows.
 *
 * The stores write payments, invoices and forwards with `OR FAIL`, which keeps the triggers cheap. Without that clause,
 * SQLite copies each page that a statement touches, in order to be able to roll back that single statement. We never
 * need such a rollback, since any error discards the whole turn.
 */
export const totalsMigration: Migration = {
  name: 'totals of payments, invoices and forwards',
  sql: `
    CREATE TABLE payment_totals (
      purpose TEXT NOT NULL,
      state TEXT NOT NULL,
      total INTEGER NOT NULL,
      PRIMARY KEY (purpose, state)
    ) STRICT, WITHOUT ROWID;
    INSERT INTO payment_totals SELECT purpose, state, COUNT(*) FROM payments GROUP BY 1, 2;
    ${triggers(
      'payments',
      (row, sign) => `INSERT INTO payment_totals VALUES (${row}.purpose, ${row}.state, ${sign})
        ON CONFLICT DO UPDATE SET total = total + excluded.total`,
    )}

    CREATE TABLE invoice_totals (
      state TEXT NOT NULL,
      is_hold INTEGER NOT NULL,
      total INTEGER NOT NULL,
      PRIMARY KEY (state, is_hold)
    ) STRICT, WITHOUT ROWID;
    INSERT INTO invoice_totals SELECT state, is_hold, COUNT(*) FROM invoices GROUP BY 1, 2;
    ${triggers(
      'invoices',
      (row, sign) => `INSERT INTO invoice_totals VALUES (${row}.state, ${row}.is_hold, ${sign})
        ON CONFLICT DO UPDATE SET total = total + excluded.total`,
    )}

    -- Forwards count in the hour in which they ended, and in hour 0 until then.
    CREATE TABLE circuit_totals (
      state TEXT NOT NULL,
      hour INTEGER NOT NULL,
      total INTEGER NOT NULL,
      fee_msat INTEGER NOT NULL,
      PRIMARY KEY (state, hour)
    ) STRICT, WITHOUT ROWID;
    INSERT INTO circuit_totals
      SELECT state, COALESCE(finished_ms, 0) / ${HOUR_MS}, COUNT(*),
        SUM(IIF(state = 'settled', incoming_msat - outgoing_msat, 0))
      FROM circuits GROUP BY 1, 2;
    ${triggers(
      'circuits',
      (row, sign) => `INSERT INTO circuit_totals
        VALUES (${row}.state, COALESCE(${row}.finished_ms, 0) / ${HOUR_MS}, ${sign},
          ${sign} * IIF(${row}.state = 'settled', ${row}.incoming_msat - ${row}.outgoing_msat, 0))
        ON CONFLICT DO UPDATE SET total = total + excluded.total, fee_msat = fee_msat + excluded.fee_msat`,
    )}
    DROP INDEX circuits_settled;
    CREATE INDEX circuits_failed_by_time ON circuits (created_ms) WHERE state = 'failed';
  `,
};
