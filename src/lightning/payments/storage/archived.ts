/** Stores the hashes and totals that we still need after the `history` feature has archived old records. */
import { concat, equals } from 'uint8arrays';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { ArchivedSale } from '../../../common/archived-sale.ts';
import { InvalidValue } from '../../../common/storage/damaged-rows.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { plainRows, RowReader } from '../../../common/storage/row-reader.ts';
import { PaymentError, type PaymentErrorCode } from '../errors.ts';
import type { InvoiceRecord } from '../records.ts';
import { readByIndex, type IndexPage } from './indexes.ts';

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
const START_BYTES = 16;

type Kind = 'invoice' | 'payment' | 'probe';

/**
 * Returns the first 16 bytes of a payment hash, by which we look it up. Prefixes of this length do not collide by
 * chance. If somebody crafted two hashes with the same prefix, the only effect would be that we reject the second hash.
 */
const startOf = (paymentHash: Uint8Array): Uint8Array => paymentHash.slice(0, START_BYTES);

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

/** What remains of an archived invoice that was settled. `paidMsat` is 0 if its payment was lost on chain. */
export interface ArchivedInvoice
  extends ArchivedSale, Pick<InvoiceRecord, 'paymentHash' | 'addIndex' | 'settleIndex' | 'amp'> {
  readonly isArchived: true;
}

interface InvoiceRow extends SaleRow {
  readonly hash_start: Uint8Array;
  /** Null, like the columns below, if an earlier version archived the invoice. */
  readonly hash_end: Uint8Array | null;
  readonly add_index: number | null;
  readonly settle_index: number | null;
  readonly amp_set_id: Uint8Array | null;
  readonly amp_invoice: Uint8Array | null;
}

export const archivedInvoiceRows = new RowReader<InvoiceRow, ArchivedInvoice>({
  table: 'archived_invoices',
  key: ['hash_start'],
  decode(row) {
    if (row.hash_end === null && (row.add_index ?? row.settle_index) !== null)
      throw new InvalidValue('its payment hash is incomplete');
    return {
      isArchived: true,
      paymentHash: concat([row.hash_start, row.hash_end ?? new Uint8Array()]),
      addIndex: row.add_index ?? undefined,
      settleIndex: row.settle_index ?? undefined,
      paidMsat: row.paid_msat ?? undefined,
      paidAtMs: row.paid_ms ?? undefined,
      amp:
        row.amp_set_id === null
          ? undefined
          : { kind: 'set', setId: row.amp_set_id, invoiceHash: row.amp_invoice ?? undefined },
    };
  },
});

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

  addInvoice(invoice: Omit<ArchivedInvoice, 'isArchived'>, substituteHash: Uint8Array | undefined): void {
    const { paymentHash, amp } = invoice;
    const set = amp?.kind === 'set' ? amp : undefined;
    this.#database.run(
      `INSERT OR IGNORE INTO archived_invoices (hash_start, hash_end, stand_in_hash, paid_msat, paid_ms, add_index,
         settle_index, amp_set_id, amp_invoice) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      startOf(paymentHash),
      paymentHash.slice(START_BYTES),
      substituteHash,
      invoice.paidMsat,
      invoice.paidAtMs,
      invoice.addIndex,
      invoice.settleIndex,
      set?.setId,
      set?.invoiceHash,
    );
  }

  /** Returns what remains of a settled invoice. Throws `DamagedRowError` if its row is damaged. */
  settledInvoice(paymentHash: Uint8Array): ArchivedInvoice | undefined {
    const sql = 'SELECT * FROM archived_invoices WHERE hash_start = ?';
    const row = this.#database.get<InvoiceRow>(sql, startOf(paymentHash));
    if (row === undefined) return undefined;
    const invoice = archivedInvoiceRows.one(this.#database, row);
    // Somebody may ask for a hash that differs from the invoice's only in its second half.
    return row.hash_end === null || equals(invoice.paymentHash, paymentHash) ? { ...invoice, paymentHash } : undefined;
  }

  invoicesByIndex(
    name: 'add_index' | 'settle_index',
    page: Pick<IndexPage, 'after' | 'before' | 'limit'>,
  ): ArchivedInvoice[] {
    return readByIndex(this.#database, archivedInvoiceRows, name, page);
  }

  /** Returns up to `limit` archived payments of an AMP invoice. */
  ampSetsOf(invoiceHash: Uint8Array, limit: number): ArchivedInvoice[] {
    const sql = 'SELECT * FROM archived_invoices WHERE amp_invoice = ? ORDER BY hash_start LIMIT ?';
    return archivedInvoiceRows.all(this.#database, this.#database.all(sql, invoiceHash, limit));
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
