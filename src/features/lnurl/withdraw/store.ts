/** The tables of withdraw links, and of the payments that they have begun. */
import {
  withdrawLinkMachine,
  type WithdrawLinkData,
  type WithdrawLinkState,
} from '../../../../machines/lnurl/withdraw-link.machine.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { isHash, oneOf, RowReader } from '../../../common/storage/row-reader.ts';
import type { Code, CodeTable } from '../../../lightning/offers/code-store.ts';
import { storedText } from '../../../lightning/payments/storage/schema.ts';

export const withdrawMigrations: readonly Migration[] = [
  {
    name: 'withdraw links and their payments',
    sql: `
      CREATE TABLE withdraw_links (
        id TEXT NOT NULL UNIQUE,
        text TEXT NOT NULL,
        state TEXT NOT NULL,
        label TEXT,
        token_id INTEGER,
        created_ms INTEGER NOT NULL,
        expires_ms INTEGER,
        description TEXT NOT NULL,
        amount_msat INTEGER NOT NULL,
        max_fee_msat INTEGER NOT NULL,
        refunded_invoice BLOB,
        uses INTEGER NOT NULL,
        paid INTEGER NOT NULL,
        in_flight INTEGER NOT NULL,
        failures INTEGER NOT NULL,
        problem TEXT
      ) STRICT;
      CREATE INDEX withdraw_links_by_time ON withdraw_links (created_ms);
      CREATE INDEX withdraw_links_by_expiry ON withdraw_links (state, expires_ms);

      CREATE TABLE withdraw_payments (
        payment_hash BLOB PRIMARY KEY,
        link_id TEXT NOT NULL,
        status TEXT NOT NULL
      ) STRICT, WITHOUT ROWID;
    `,
  },
];

/** The `text` is the link's URL, which ends in its secret. The `id` is the hash of that secret. */
export interface WithdrawLink extends Code<WithdrawLinkState>, WithdrawLinkData {
  readonly description: string;
  readonly amountMsat: Msat;
  readonly maxFeeMsat: Msat;
  /** The payment hash of the invoice that the link refunds. */
  readonly refundOf: Uint8Array | undefined;
}

export interface WithdrawLinkRow {
  readonly description: string;
  readonly amount_msat: Msat;
  readonly max_fee_msat: Msat;
  readonly refunded_invoice: Uint8Array | null;
  readonly uses: number;
  readonly paid: number;
  readonly in_flight: number;
  readonly failures: number;
  readonly problem: string | null;
}

export const WITHDRAW_LINK_TABLE: CodeTable<WithdrawLink, WithdrawLinkRow> = {
  name: 'withdraw_links',
  chart: withdrawLinkMachine,
  read: (text) => new URL(text),
  expiring: 'open',
  toColumns: (link) => ({
    description: storedText(link.description),
    amount_msat: link.amountMsat,
    max_fee_msat: link.maxFeeMsat,
    refunded_invoice: link.refundOf,
    uses: link.uses,
    paid: link.paid,
    in_flight: link.inFlight,
    failures: link.failures,
    problem: storedText(link.problem),
  }),
  fromColumns: ({ description, uses, paid, failures, ...row }) => ({
    description,
    amountMsat: row.amount_msat,
    maxFeeMsat: row.max_fee_msat,
    refundOf: row.refunded_invoice ?? undefined,
    uses,
    paid,
    inFlight: row.in_flight,
    failures,
    problem: row.problem ?? undefined,
  }),
};

const STATUSES = ['inFlight', 'succeeded', 'failed'] as const;

/** A payment as its link has counted it. */
export interface LinkPayment {
  readonly linkId: string;
  readonly status: (typeof STATUSES)[number];
}

interface LinkPaymentRow {
  readonly payment_hash: Uint8Array;
  readonly link_id: string;
  readonly status: LinkPayment['status'];
}

export const linkPaymentRows = new RowReader<LinkPaymentRow, LinkPayment>({
  table: 'withdraw_payments',
  key: ['payment_hash'],
  formats: { link_id: isHash, status: oneOf(STATUSES) },
  decode: ({ link_id: linkId, status }) => ({ linkId, status }),
});

const SAVE_PAYMENT = `INSERT INTO withdraw_payments VALUES (?, ?, ?)
  ON CONFLICT (payment_hash) DO UPDATE SET link_id = excluded.link_id, status = excluded.status`;

/** Tells which link a payment belongs to. Changes are written with the turn that makes them. */
export class LinkPayments {
  readonly #database: Database;
  /** Undefined stands for a row that is to be deleted. */
  readonly #changed = new Map<string, LinkPayment | undefined>();
  /** Most nodes give no links, and this flag saves them a query per payment. */
  #hasAny: boolean;

  constructor(database: Database) {
    this.#database = database;
    this.#hasAny = database.get('SELECT 1 FROM withdraw_payments LIMIT 1') !== undefined;
  }

  get(paymentHash: Uint8Array): LinkPayment | undefined {
    if (!this.#hasAny) return undefined;
    const key = hexOf(paymentHash);
    if (this.#changed.has(key)) return this.#changed.get(key);
    const sql = 'SELECT * FROM withdraw_payments WHERE payment_hash = ?';
    return linkPaymentRows.all(this.#database, this.#database.all(sql, paymentHash))[0];
  }

  set(paymentHash: Uint8Array, payment: LinkPayment | undefined): void {
    this.#hasAny = true;
    this.#changed.set(hexOf(paymentHash), payment);
  }

  persist(): void {
    for (const [key, payment] of this.#changed) {
      const hash = bytesOf(key);
      if (payment === undefined) this.#database.run('DELETE FROM withdraw_payments WHERE payment_hash = ?', hash);
      else this.#database.run(SAVE_PAYMENT, hash, payment.linkId, payment.status);
    }
    this.reset();
  }

  reset(): void {
    this.#changed.clear();
  }
}
