import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { paidAnotherWay, stillInFlight } from '../errors.ts';
import { paymentHashOf } from './payable.ts';
import type { PaymentSender } from './payment-sender.ts';

export const alternativeMigrations: readonly Migration[] = [
  {
    name: 'invoices that pay the same request',
    sql: `
          CREATE TABLE payment_alternatives (
            invoice_digest BLOB NOT NULL,
            request_digest BLOB NOT NULL,
            payment_hash BLOB NOT NULL,
            PRIMARY KEY (invoice_digest, request_digest)
          ) STRICT, WITHOUT ROWID;
          CREATE INDEX payment_alternatives_by_request ON payment_alternatives (request_digest);
        `,
  },
];

/**
 * Remembers which invoices are alternatives, of which at most one may be paid. A `bitcoin:` URI with an invoice asks for
 * a single payment, but each of its other ways has a different payment hash.
 *
 * An alternative is stored before its payment begins, and is kept after the payment is archived.
 */
export class Alternatives {
  readonly #database: Database;
  readonly #payments: Pick<PaymentSender, 'stateOf'>;
  /** Most nodes have no alternatives, and this flag saves them a query per payment. */
  #hasAny: boolean;

  constructor(database: Database, payments: Pick<PaymentSender, 'stateOf'>) {
    this.#payments = payments;
    this.#database = database;
    database.migrate('payment alternatives', alternativeMigrations);
    this.#hasAny = database.get('SELECT 1 FROM payment_alternatives LIMIT 1') !== undefined;
  }

  /** Stores that `invoice` pays a request. `ownInvoices` are the invoices that the request itself contains. */
  add(ownInvoices: readonly string[], invoice: string): void {
    for (const own of ownInvoices) {
      this.#hasAny = true;
      const sql = 'INSERT OR IGNORE INTO payment_alternatives VALUES (?, ?, ?)';
      for (const each of [...ownInvoices, invoice])
        this.#database.run(sql, digestOf(each), digestOf(own), paymentHashOf(each));
    }
  }

  /** Returns the hash among these whose payment has succeeded. Otherwise throws `PaymentError` if one is in flight. */
  paidAmong(hashes: readonly Uint8Array[]): Uint8Array | undefined {
    const states = hashes.map((hash) => this.#payments.stateOf(hash) ?? 'failed');
    const paid = hashes[states.indexOf('succeeded')];
    const inFlight = hashes[states.findIndex((state) => state !== 'failed')];
    if (paid === undefined && inFlight !== undefined) throw stillInFlight(hexOf(inFlight));
    return paid;
  }

  /** Throws `PaymentError` if another way of the invoice's request is paid or in flight. */
  check(invoice: string): void {
    const paid = this.paidAmong(this.of(invoice));
    if (paid !== undefined) throw paidAnotherWay(hexOf(paid));
  }

  /** Returns the payment hashes of an invoice's alternatives. */
  of(invoice: string): Uint8Array[] {
    if (!this.#hasAny) return [];
    const sql = `SELECT DISTINCT other.payment_hash FROM payment_alternatives own
      JOIN payment_alternatives other USING (request_digest)
      WHERE own.invoice_digest = ? AND other.payment_hash != own.payment_hash`;
    return this.#database.all<{ payment_hash: Uint8Array }>(sql, digestOf(invoice)).map((row) => row.payment_hash);
  }
}

/** Identifies an invoice. Its payment hash would not do, since anybody can put that hash into an invoice of their own. */
const digestOf = (invoice: string): Uint8Array => sha256(new TextEncoder().encode(invoice.toLowerCase()));
