import { hexOf } from '../../../../protocols/hex.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { paidAnotherWay, stillInFlight } from '../errors.ts';
import type { PaymentSender } from './payment-sender.ts';

export const alternativeMigrations: readonly Migration[] = [
  {
    name: 'invoices that pay the same request',
    sql: `
          CREATE TABLE payment_alternatives (
            payment_hash BLOB NOT NULL,
            request_hash BLOB NOT NULL,
            PRIMARY KEY (payment_hash, request_hash)
          ) STRICT, WITHOUT ROWID;
          CREATE INDEX payment_alternatives_by_request ON payment_alternatives (request_hash);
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

  /** Stores that `paymentHash` pays a request. `requestHashes` are the payment hashes of the request's own invoices. */
  add(requestHashes: readonly Uint8Array[], paymentHash: Uint8Array): void {
    for (const requestHash of requestHashes) {
      this.#hasAny = true;
      for (const each of [...requestHashes, paymentHash])
        this.#database.run('INSERT OR IGNORE INTO payment_alternatives VALUES (?, ?)', each, requestHash);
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
  check(paymentHash: Uint8Array): void {
    const paid = this.paidAmong(this.of(paymentHash));
    if (paid !== undefined) throw paidAnotherWay(hexOf(paid));
  }

  /** Returns the payment hashes of an invoice's alternatives. */
  of(paymentHash: Uint8Array): Uint8Array[] {
    if (!this.#hasAny) return [];
    const sql = `SELECT DISTINCT other.payment_hash FROM payment_alternatives own
      JOIN payment_alternatives other USING (request_hash)
      WHERE own.payment_hash = ? AND other.payment_hash != own.payment_hash`;
    return this.#database.all<{ payment_hash: Uint8Array }>(sql, paymentHash).map((row) => row.payment_hash);
  }
}
