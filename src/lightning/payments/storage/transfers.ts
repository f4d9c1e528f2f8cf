/**
 * A transfer is a payment from this node to itself, such as a rebalance. It is neither a sale nor a purchase, and only
 * its routing fee is a cost. This module alone decides what a transfer is, and stores the result:
 *
 * - `invoices.transferred_msat` is the sum of the invoice's HTLCs that came with the onion of one of our own payments.
 *   The invoice takes no other HTLC beside those, and is a transfer once it is paid. The unpaid invoice of a rebalance
 *   is a transfer too, and has the value 0.
 * - `payments.is_transfer` is set for a circular payment. It is cleared if the payment succeeds although nothing has
 *   come back, since a node on the route then knew the preimage and kept the money.
 *
 * A hash or a description proves nothing: an LSP pays other nodes under the hashes of its own invoices.
 */
import { equals } from 'uint8arrays';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { isRebalance } from '../sending/circles.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import type { StoredInvoice } from './invoice-store.ts';
import type { StoredPayment } from './payment-store.ts';

/** The SQL condition for the transfers in each table. It must equal that of the table's index `…_transfers`. */
export const IS_TRANSFER = {
  payments: 'is_transfer',
  invoices: '(transferred_msat >= received_msat OR transferred_msat = 0)',
} as const;

export const isNoTransfer = (table: keyof typeof IS_TRANSFER): string => `(${IS_TRANSFER[table]}) IS NOT TRUE`;

/** The circular payments of earlier versions were all rebalances, which paid a new invoice in full. */
export const transfersMigration: Migration = {
  name: 'transfers between our own channels',
  sql: `
    ALTER TABLE payments ADD COLUMN is_transfer INTEGER NOT NULL DEFAULT 0;
    ALTER TABLE invoices ADD COLUMN transferred_msat INTEGER;
    UPDATE payments SET is_transfer = 1 WHERE instr(search, '"circular":true')
      OR payment_hash IN (SELECT payment_hash FROM payment_searches WHERE instr(search, '"circular":true'));
    CREATE INDEX payments_transfers ON payments (created_ms, purpose, state, is_transfer) WHERE is_transfer;
    UPDATE invoices SET transferred_msat = COALESCE(received_msat, total_msat)
      WHERE payment_hash IN (SELECT payment_hash FROM payments WHERE is_transfer AND state <> 'failed');
    UPDATE invoices SET transferred_msat = 0 WHERE received_msat IS NULL AND transferred_msat IS NULL
      AND payment_hash IN (SELECT payment_hash FROM payments WHERE is_transfer);
    CREATE INDEX invoices_transfers ON invoices (created_ms, state, transferred_msat, received_msat)
      WHERE (transferred_msat >= received_msat OR transferred_msat = 0);
  `,
};

export class Transfers {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  has(table: keyof typeof IS_TRANSFER, paymentHash: Uint8Array): boolean {
    const sql = `SELECT 1 FROM ${table} WHERE payment_hash = ? AND ${IS_TRANSFER[table]}`;
    return this.#database.get(sql, paymentHash) !== undefined;
  }

  /** Returns what this node has paid to its own invoice, or 0. */
  transferredMsat(paymentHash: Uint8Array): Msat {
    const sql = 'SELECT transferred_msat FROM invoices WHERE payment_hash = ? AND transferred_msat > 0';
    return this.#database.get<{ transferred_msat: Msat }>(sql, paymentHash)?.transferred_msat ?? 0n;
  }

  /** Call this after a payment's row is written. Our invoice is written as paid before its preimage leaves the node. */
  paymentSaved({ state, data, search }: StoredPayment): void {
    if (search.request.circular !== true) return;
    const isTransfer = state !== 'succeeded' || this.transferredMsat(data.paymentHash) > 0n;
    this.#database.run('UPDATE payments SET is_transfer = ? WHERE payment_hash = ?', isTransfer, data.paymentHash);
    if (!isRebalance(search)) return;
    const unpaid = 'payment_hash = ? AND transferred_msat IS NULL AND received_msat IS NULL';
    this.#database.run(`UPDATE invoices SET transferred_msat = 0 WHERE ${unpaid}`, data.paymentHash);
  }

  /** Call this before an invoice's row is updated. The amount follows the HTLCs until the invoice is paid. */
  invoiceChanging({ data: { paymentHash, parts }, partSecrets }: StoredInvoice): void {
    // The last 32 bytes are the secret that a part's onion shares with the payee.
    const ours = this.#database.all<{ secret: Uint8Array | null }>(
      `SELECT substr(shared_secrets, -32) AS secret FROM payments CROSS JOIN payment_parts USING (created_ms, payment_hash)
         WHERE payment_hash = ? AND is_transfer`,
      paymentHash,
    );
    if (ours.length === 0) return;
    const own = parts.filter((part) => {
      const shared = partSecrets.get(htlcKey(part));
      return shared !== undefined && ours.some(({ secret }) => secret !== null && equals(secret, shared));
    });
    this.#database.run(
      'UPDATE invoices SET transferred_msat = ? WHERE payment_hash = ? AND paid_ms IS NULL',
      own.length === 0 ? undefined : sumOf(own.map(({ amountMsat }) => amountMsat)),
      paymentHash,
    );
  }
}
