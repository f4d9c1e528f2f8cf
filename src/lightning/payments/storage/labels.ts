import { equals } from 'uint8arrays';
import { hexOf } from '../../../../protocols/hex.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { PaymentError } from '../errors.ts';

export const labelMigrations: readonly Migration[] = [
  {
    name: 'labels of invoices and payments',
    sql: `
          CREATE TABLE labels (
            kind TEXT NOT NULL,
            payment_hash BLOB NOT NULL,
            label TEXT NOT NULL,
            PRIMARY KEY (kind, payment_hash)
          ) STRICT, WITHOUT ROWID;
          CREATE UNIQUE INDEX labels_of_invoices ON labels (label) WHERE kind = 'invoice';
        `,
  },
];

/**
 * The kind of record that a label belongs to. The payment hash alone is ambiguous: in a rebalance, our invoice and our
 * payment share a hash but have separate labels.
 */
export type Labelled = 'invoice' | 'payment';

interface NewLabel {
  readonly kind: Labelled;
  readonly paymentHash: Uint8Array;
  /** The new label, or undefined to remove the existing label. */
  readonly label: string | undefined;
}

/**
 * Stores the owner's private labels for invoices and payments. Invoice labels are unique, as in Core Lightning, so a
 * shop cannot create two invoices for one order. Payments may share a label.
 */
export class Labels {
  readonly #database: Database;
  /** The labels that were changed in this turn and are not on disk yet. */
  readonly #new = new Map<string, NewLabel>();

  /**
   * False if we know that no labels exist. Most nodes have no labels, and this flag saves those nodes several queries
   * per payment.
   */
  #hasAny: boolean;

  constructor(database: Database) {
    this.#database = database;
    database.migrate('labels', labelMigrations);
    this.#hasAny = database.get('SELECT kind FROM labels LIMIT 1') !== undefined;
  }

  get(kind: Labelled, paymentHash: Uint8Array): string | undefined {
    if (!this.#hasAny) return undefined;
    const changed = this.#new.get(keyOf(kind, paymentHash));
    if (changed !== undefined) return changed.label;
    const row = this.#database.get<{ label: string }>(
      'SELECT label FROM labels WHERE kind = ? AND payment_hash = ?',
      kind,
      paymentHash,
    );
    return row?.label;
  }

  /** Returns the payment hash of the invoice with this label. */
  invoice(label: string): Uint8Array | undefined {
    const changed = [...this.#new.values()].filter(({ kind }) => kind === 'invoice');
    const found = changed.find((each) => each.label === label);
    if (found !== undefined) return found.paymentHash;
    const row = this.#database.get<{ payment_hash: Uint8Array }>(
      "SELECT payment_hash FROM labels WHERE kind = 'invoice' AND label = ?",
      label,
    );
    return changed.some(({ paymentHash }) => row && equals(paymentHash, row.payment_hash))
      ? undefined
      : row?.payment_hash;
  }

  /**
   * Checks that `label` is available for the invoice with `paymentHash`. If any other invoice already has the label,
   * throws a `PaymentError` with the code `label_taken`.
   */
  checkFree(label: string, paymentHash?: Uint8Array): void {
    const other = this.invoice(label);
    if (other === undefined || (paymentHash !== undefined && equals(other, paymentHash))) return;
    const message = `another invoice has the label ${JSON.stringify(label)}: each invoice needs a label of its own`;
    throw new PaymentError('label_taken', message, { paymentHash: hexOf(other) });
  }

  /** Sets or removes a label. For an invoice, the caller must first check that no other invoice has this label. */
  set(kind: Labelled, paymentHash: Uint8Array, label: string | undefined): void {
    this.#hasAny ||= label !== undefined;
    this.#new.set(keyOf(kind, paymentHash), { kind, paymentHash, label });
  }

  persist(): void {
    const changed = [...this.#new.values()];
    // Delete all old labels before inserting any. A label may have moved from one invoice to another in this turn, and
    // inserting it first would violate the unique index.
    for (const { kind, paymentHash } of changed)
      this.#database.run('DELETE FROM labels WHERE kind = ? AND payment_hash = ?', kind, paymentHash);
    for (const { kind, paymentHash, label } of changed) {
      if (label === undefined) continue;
      this.#database.run('INSERT INTO labels (kind, payment_hash, label) VALUES (?, ?, ?)', kind, paymentHash, label);
    }
    this.reset();
  }

  reset(): void {
    this.#new.clear();
  }
}

const keyOf = (kind: Labelled, paymentHash: Uint8Array): string => `${kind} ${hexOf(paymentHash)}`;
