/** Stores the hashes and totals that we still need after the `history` feature has archived old records. */
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { ArchivedSale } from '../../../common/archived-sale.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { plainRows } from '../../../common/storage/row-reader.ts';
import { PaymentError, type PaymentErrorCode } from '../errors.ts';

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

/** The new columns are null for invoices that were archived earlier. */
export const archivedSalesMigration: Migration = {
  name: 'amounts and orders of archived invoices',
  sql: `
    ALTER TABLE archived_invoices ADD COLUMN paid_msat INTEGER;
    ALTER TABLE archived_invoices ADD COLUMN paid_ms INTEGER;
    CREATE TABLE archived_orders (id BLOB PRIMARY KEY, payment_hash BLOB NOT NULL) STRICT, WITHOUT ROWID;
  `,
};

const HASH_DIGITS = 64;

type Kind = 'invoice' | 'payment' | 'probe';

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

/** A paywall or a watchtower may first ask about a payment when the invoice is already archived. */
interface SaleRow {
  readonly paid_msat: Msat | null;
  readonly paid_ms: number | null;
}

const totalRows = plainRows<{ name: string; subject: number; total: number; amount_msat: Msat }>('archived_totals', [
  'name',
  'subject',
]);
function archivedError(code: PaymentErrorCode, digits: string, kind: Kind, outcome: string, more = {}): PaymentError {
  const isWhole = digits.length === HASH_DIGITS;
  const message = `the ${kind} ${digits}${isWhole ? '' : '…'} ${outcome}, and its record is ${IN_ARCHIVE}`;
  return new PaymentError(code, message, { archived: true, ...(isWhole && { paymentHash: digits, ...more }) });
}

export const paymentArchived = (digits: string): PaymentError =>
  archivedError('payment_archived', digits, 'payment', 'has succeeded before');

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

  /**
   * Returns the error that reports a record as archived, or undefined if there is no such record. Every call that finds
   * no invoice or payment asks here before it reports the hash as unknown. `digits` is a payment hash or its prefix.
   */
  errorFor(kinds: readonly string[], digits: string, showsAmount = true): PaymentError | undefined {
    const range = ['0', 'f'].map((digit) => startOf(bytesOf(digits.padEnd(HASH_DIGITS, digit))));
    const find = <Row extends object>(kind: 'invoice' | 'payment'): Row | undefined =>
      kinds.includes(kind)
        ? this.#database.get<Row>(`SELECT * FROM archived_${kind}s WHERE hash_start BETWEEN ? AND ? LIMIT 1`, ...range)
        : undefined;
    const sale = find<SaleRow>('invoice');
    if (sale === undefined) return find('payment') && paymentArchived(digits);
    // Callers take `archived` for proof of payment, so an invoice whose HTLCs were lost must not have that detail.
    const lost = `the invoice ${digits} lost its payment on chain, and its record is ${IN_ARCHIVE}`;
    if (sale.paid_msat === 0n) return new PaymentError('invoice_unknown', lost, { paymentHash: digits });
    const paid = { paidMsat: sale.paid_msat ?? undefined, paidAtMs: sale.paid_ms ?? undefined };
    return archivedError('invoice_unknown', digits, 'invoice', 'was paid', showsAmount ? paid : {});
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

  addInvoice(paymentHash: Uint8Array, substituteHash: Uint8Array | undefined, sale: ArchivedSale): void {
    const sql = 'INSERT OR IGNORE INTO archived_invoices VALUES (?, ?, ?, ?)';
    this.#database.run(sql, startOf(paymentHash), substituteHash, sale.paidMsat, sale.paidAtMs);
  }

  /** Returns the payment hash (hex) of a paid order that has been archived. */
  hashOfOrder(orderId: string): string | undefined {
    const sql = 'SELECT payment_hash FROM archived_orders WHERE id = ?';
    const row = this.#database.get<{ payment_hash: Uint8Array }>(sql, bytesOf(orderId));
    return row && hexOf(row.payment_hash);
  }

  addOrder(orderId: string, paymentHash: Uint8Array): void {
    this.#database.run('INSERT OR IGNORE INTO archived_orders VALUES (?, ?)', bytesOf(orderId), paymentHash);
  }

  /** Returns a total over archived records. If `subject` is given, the total covers only that API token or channel. */
  total(name: TotalName, subject?: number): ArchivedTotal {
    const sql = 'SELECT * FROM archived_totals WHERE name = ? AND subject = COALESCE(?, subject)';
    const stored = this.#database.all<never>(sql, name, subject);
    // A budget must not start again because its total is damaged.
    const rows =
      name === 'charges'
        ? stored.map((row) => totalRows.one(this.#database, row))
        : totalRows.all(this.#database, stored);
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

/** Creates the error for a payment hash that has no record of these kinds in the database. The last kind gives the code. */
export function missing(archived: Archived, kinds: readonly [...Kind[], Kind], hash: Uint8Array): PaymentError {
  const paymentHash = hexOf(hash);
  const message = `no ${kinds.join(' or ')} has the payment hash ${paymentHash}`;
  return (
    archived.errorFor(kinds, paymentHash) ??
    new PaymentError(`${kinds.at(-1) as Kind}_unknown`, message, { paymentHash })
  );
}
