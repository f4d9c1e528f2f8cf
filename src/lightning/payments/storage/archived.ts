import { hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
/** Stores the hashes and totals that we still need after the `history` feature has archived old records. */
import { plainRows } from '../../../common/storage/row-reader.ts';
import { PaymentError } from '../errors.ts';

export const archivedMigration: Migration = {
  name: 'what remains of archived records',
  sql: `
    CREATE TABLE archived_payments (hash_start BLOB PRIMARY KEY) STRICT, WITHOUT ROWID;
    CREATE TABLE archived_invoices (hash_start BLOB PRIMARY KEY, stand_in_hash BLOB) STRICT, WITHOUT ROWID;
    CREATE TABLE archived_totals (
      name TEXT NOT NULL,
      subject INTEGER NOT NULL,
      total INTEGER NOT NULL,
      amount_msat INTEGER NOT NULL,
      PRIMARY KEY (name, subject)
    ) STRICT, WITHOUT ROWID;
  `,
};

/**
 * Returns the first 16 bytes of a payment hash, which is all that we store. Prefixes of this length do not collide by
 * chance. If somebody crafted two hashes with the same prefix, the only effect would be that we reject the second hash.
 */
const startOf = (paymentHash: Uint8Array): Uint8Array => paymentHash.slice(0, 16);

/**
 * The names of the totals that we keep for archived records. Two totals are broken down by a `subject`:
 * - For `charges`, the subject is the API token.
 * - For `forwards settled`, the subject is the outgoing channel.
 */
export type TotalName =
  | `payments ${'succeeded' | 'failed'}`
  | `forwards ${'settled' | 'failed'}`
  | 'invoices paid'
  | 'charges';

export interface ArchivedTotal {
  readonly total: number;
  readonly amountMsat: Msat;
}

/** The location of the archive, for use in error messages. */
export const IN_ARCHIVE = 'in the folder `archive` of the data folder';

export function paymentArchived(hash: Uint8Array): PaymentError {
  const paymentHash = hexOf(hash);
  const message = `the payment ${paymentHash} has succeeded before, and its record is ${IN_ARCHIVE}`;
  return new PaymentError('payment_archived', message, { paymentHash });
}

const totalRows = plainRows<{ name: string; subject: number; total: number; amount_msat: Msat }>('archived_totals', [
  'name',
  'subject',
]);

export class Archived {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns whether an archived payment with this hash has succeeded. */
  hasPayment(paymentHash: Uint8Array): boolean {
    const sql = 'SELECT 1 AS found FROM archived_payments WHERE hash_start = ?';
    return this.#database.get(sql, startOf(paymentHash)) !== undefined;
  }

  addPayment(paymentHash: Uint8Array): void {
    this.#database.run('INSERT OR IGNORE INTO archived_payments VALUES (?)', startOf(paymentHash));
  }

  /**
   * Looks up a payment hash among the archived invoices whose preimages are public. If the invoice had blinded paths,
   * the result includes a `substituteHash`, which we use in place of the payment hash for any later HTLC. We thereby
   * behave as if the invoice had never existed, and do not reveal that the invoice was ours.
   */
  invoice(paymentHash: Uint8Array): { readonly substituteHash: Uint8Array | undefined } | undefined {
    const sql = 'SELECT stand_in_hash FROM archived_invoices WHERE hash_start = ?';
    const row = this.#database.get<{ stand_in_hash: Uint8Array | null }>(sql, startOf(paymentHash));
    return row && { substituteHash: row.stand_in_hash ?? undefined };
  }

  addInvoice(paymentHash: Uint8Array, substituteHash: Uint8Array | undefined): void {
    this.#database.run('INSERT OR IGNORE INTO archived_invoices VALUES (?, ?)', startOf(paymentHash), substituteHash);
  }

  /** Returns a total over archived records. If `subject` is given, the total covers only that API token or channel. */
  total(name: TotalName, subject?: number): ArchivedTotal {
    const sql = 'SELECT * FROM archived_totals WHERE name = ? AND subject = COALESCE(?, subject)';
    const rows = totalRows.all(this.#database, this.#database.all(sql, name, subject));
    const total = rows.reduce((sum, row) => sum + row.total, 0);
    return { total, amountMsat: sumOf(rows.map((row) => row.amount_msat)) };
  }

  /** Adds an archived record to the running total called `name`. The count grows by 1, and the sum by `amountMsat`. */
  count(name: TotalName, subject = 0, amountMsat: Msat = 0n): void {
    this.#database.run(
      `INSERT INTO archived_totals VALUES (?, ?, 1, ?)
         ON CONFLICT DO UPDATE SET total = total + 1, amount_msat = amount_msat + excluded.amount_msat`,
      name,
      subject,
      amountMsat,
    );
  }
}
