import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { sumForLimit } from '../../../common/storage/limit-sum.ts';
import { plainRows } from '../../../common/storage/row-reader.ts';
import { chargeOf } from '../budgets/budgets.ts';
import type { Page, PaymentStatus } from '../records.ts';
import type { LivePayment } from '../sending/live-payment.ts';
import { hashKey } from '../storage/invoice-store.ts';
import { readPage, type Condition } from '../storage/list-page.ts';
import type { StoredPayment } from '../storage/payment-store.ts';
import { Allowances } from './allowances.ts';
import { placeOf } from './place.ts';
import { tradeMigrations } from './schema.ts';
import { readDays, readSums, type PageOfSums } from './sums.ts';

/** The details that a client provides when it pays for an HTTP resource. */
export interface PurchaseTerms {
  readonly url: string;
  /** The server's challenge. The payer presents it together with the preimage to access the resource. */
  readonly challenge: string;
  /** The limit on the payer's total purchases in any 24 hours, including fees. */
  readonly perDayMsat?: Msat;
  /** Like `perDayMsat`, but counts only the purchases from the same host as this purchase. */
  readonly perHostDayMsat?: Msat;
}

/**
 * The API token that pays for a purchase, and the host being paid. Together they determine which daily limits apply.
 */
export interface Buyer {
  /** The restricted token that pays, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  readonly host: string;
}

/** A report from the payer on how much of a purchase's prepaid credit has been used. */
export interface Usage {
  readonly requests: number;
  readonly spentMsat: Msat;
  readonly leftMsat: Msat;
}

export interface PurchaseRecord extends Buyer, Usage {
  readonly paymentHash: Uint8Array;
  /** The origin and path of the purchased resource's URL. */
  readonly url: string;
  readonly status: PaymentStatus;
  readonly amountMsat: Msat;
  readonly feeMsat: Msat;
  readonly isClosed: boolean;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
}

/** The secrets that prove a purchase to the server. */
export interface Credential {
  readonly challenge: string;
  /** Undefined until the payment has succeeded. */
  readonly preimage: Uint8Array | undefined;
}

export interface PurchaseQuery extends Page {
  readonly tokenId?: number;
  readonly host?: string;
  readonly isUnspent?: boolean;
}

export interface PurchaseSum extends Usage {
  readonly host?: string;
  readonly url?: string;
  readonly day?: string;
  readonly purchases: number;
  readonly amountMsat: Msat;
  readonly feeMsat: Msat;
}

interface PurchaseRow {
  readonly payment_hash: Uint8Array;
  readonly token_id: number | null;
  readonly host: string;
  readonly url: string;
  readonly status: PaymentStatus;
  readonly amount_msat: Msat;
  readonly charged_msat: Msat;
  readonly created_ms: number;
  readonly finished_ms: number | null;
  readonly requests: number;
  readonly spent_msat: Msat;
  readonly left_msat: Msat;
  readonly is_closed: number;
}

type SumRow = Pick<PurchaseRow, 'amount_msat' | 'charged_msat' | 'requests' | 'spent_msat' | 'left_msat'> & {
  readonly purchases: number;
  readonly host?: string;
  readonly url?: string;
  readonly day?: string;
};

/** The ways to group purchases for totals. */
export type PurchaseGroup = 'host' | 'route' | 'day';

const COLUMNS = { host: 'host', route: 'url' } as const;
const SUMS = `COUNT(*) AS purchases, SUM(amount_msat) AS amount_msat, SUM(charged_msat) AS charged_msat,
  SUM(requests) AS requests, SUM(spent_msat) AS spent_msat, SUM(left_msat) AS left_msat`;

/**
 * Stores purchases of HTTP resources. A purchase and its payment are always written in the same database transaction.
 * After a restart, the payer can therefore find everything that it has paid for.
 */
export class Purchases {
  readonly allowances: Allowances;
  readonly #database: Database;
  /** The purchases that began in this turn and are not on disk yet, by payment hash. */
  readonly #begun = new Map<string, Buyer & Pick<PurchaseTerms, 'url' | 'challenge'>>();
  /** For each in-memory payment that pays for an HTTP resource: the paying API token, and the host being paid. */
  readonly #buyers = new WeakMap<LivePayment, Buyer>();

  constructor(database: Database) {
    this.#database = database;
    database.migrate('trade', tradeMigrations);
    this.allowances = new Allowances(database);
  }

  /** Records that a new payment is for the purchase of an HTTP resource. */
  begin(payment: LivePayment, terms: PurchaseTerms): void {
    const buyer = { tokenId: payment.tokenId, ...placeOf(terms.url) };
    this.#buyers.set(payment, buyer);
    this.#begun.set(payment.key, { ...buyer, challenge: terms.challenge });
  }

  /**
   * Restores the link between a payment and its `Buyer` (the paying API token and the host being paid). Called when the
   * payment resumes after a restart, or is retried without `PurchaseTerms`.
   */
  resume(payment: LivePayment): void {
    const buyer = this.#begun.get(payment.key) ?? this.get(payment.actor.data.paymentHash);
    if (buyer !== undefined) this.#buyers.set(payment, buyer);
  }

  /** Returns the paying API token and the host being paid, or undefined if the payment is not for an HTTP resource. */
  buyerOf(payment: LivePayment): Buyer | undefined {
    return this.#buyers.get(payment);
  }

  /**
   * Returns the total cost of an API token's purchases of HTTP resources, counting those completed after `sinceMs`.
   * Pass `host` to restrict the total to one host.
   */
  chargedSince(tokenId: number | undefined, sinceMs: number, host?: string): Msat {
    const charges = { table: 'purchases', key: 'payment_hash', column: 'charged_msat' };
    const rows = 'token_id IS ? AND finished_ms > ? AND host = COALESCE(?, host)';
    return sumForLimit(this.#database, charges, rows, tokenId, sinceMs, host);
  }

  /** Writes the purchase that belongs to a payment, if any. Must be called within a database transaction. */
  save(payment: StoredPayment): void {
    const { state, data, createdAtMs, finishedAtMs } = payment;
    const { paymentHash, amountMsat } = data;
    const key = hashKey(paymentHash);
    const chargedMsat = chargeOf(payment);
    const begun = this.#begun.get(key);
    if (begun !== undefined) {
      for (const table of ['purchases', 'purchase_challenges'])
        this.#database.run(`DELETE FROM ${table} WHERE payment_hash = ?`, paymentHash);
      this.#database.run(
        `INSERT INTO purchases (payment_hash, token_id, host, url, status, amount_msat, charged_msat, created_ms, left_msat)
         VALUES (?, ?, ?, ?, 'inFlight', ?, ?, ?, ?)`,
        paymentHash,
        begun.tokenId,
        begun.host,
        begun.url,
        amountMsat,
        chargedMsat,
        createdAtMs,
        amountMsat,
      );
      this.#database.run(
        'INSERT INTO purchase_challenges (payment_hash, challenge) VALUES (?, ?)',
        paymentHash,
        begun.challenge,
      );
      this.#begun.delete(key);
    }
    this.#database.run(
      'UPDATE purchases SET status = ?, charged_msat = ?, finished_ms = ? WHERE payment_hash = ?',
      state === 'succeeded' || state === 'failed' ? state : 'inFlight',
      chargedMsat,
      finishedAtMs,
      paymentHash,
    );
  }

  /**
   * Deletes a purchase that has been archived. The all-time totals (see `total`) still count the deleted purchase. Must
   * be called within a database transaction.
   */
  remove(paymentHash: Uint8Array): void {
    const { purchases, requests, chargedMsat } = this.total();
    for (const table of ['purchases', 'purchase_challenges'])
      this.#database.run(`DELETE FROM ${table} WHERE payment_hash = ?`, paymentHash);
    const sql = 'UPDATE purchase_totals SET purchases = ?, requests = ?, charged_msat = ?';
    this.#database.run(sql, purchases, requests, chargedMsat);
  }

  /** Discards uncommitted changes. */
  reset(): void {
    this.#begun.clear();
  }

  get(paymentHash: Uint8Array): PurchaseRecord | undefined {
    const row = this.#database.get<PurchaseRow>('SELECT * FROM purchases WHERE payment_hash = ?', paymentHash);
    return row && fromRow(row);
  }

  credentialOf(paymentHash: Uint8Array): Credential | undefined {
    const row = this.#database.get<{ challenge: string; preimage: Uint8Array | null }>(
      `SELECT c.challenge, p.preimage FROM purchase_challenges c LEFT JOIN payments p USING (payment_hash)
         WHERE c.payment_hash = ?`,
      paymentHash,
    );
    return row && { challenge: row.challenge, preimage: row.preimage ?? undefined };
  }

  list(query: PurchaseQuery): {
    readonly total: number;
    readonly purchases: readonly PurchaseRecord[];
    readonly next: string | undefined;
  } {
    const { total, rows, next } = readPage<PurchaseRow>(this.#database, 'purchases', conditionsOf(query), query);
    return { total, purchases: rows.map(fromRow), next };
  }

  /**
   * Returns the number of successful purchases, the number of requests that they paid for, and their total cost
   * including fees.
   */
  total(): { readonly purchases: number; readonly requests: number; readonly chargedMsat: Msat } {
    const row = plainRows<Pick<SumRow, 'purchases' | 'requests' | 'charged_msat'>>('purchase_totals', [], {
      requests: (count: number) => count >= 0,
    }).ifSound(this.#database, this.#database.get('SELECT * FROM purchase_totals'));
    return { purchases: row?.purchases ?? 0, requests: row?.requests ?? 0, chargedMsat: row?.charged_msat ?? 0n };
  }

  /** Adds up the purchases that succeeded. */
  sums(by: PurchaseGroup, query: PurchaseQuery): PageOfSums<PurchaseSum> {
    const conditions: Condition[] = [["status = 'succeeded'"], ...conditionsOf(query)];
    const { rows, ...page }: PageOfSums<SumRow> =
      by === 'day'
        ? readDays(this.#database, { table: 'purchases', conditions, sums: SUMS }, query)
        : readSums(this.#database, { source: 'purchases', conditions, keys: [COLUMNS[by]], sums: SUMS }, query);
    return { ...page, rows: rows.map(sumFromRow) };
  }

  /**
   * Stores the payer's report on how much prepaid credit it has used. Concurrent reports may arrive out of order, so we
   * ignore a report if its `requests` count is lower than the stored count. `spentMsat` and `leftMsat` are each capped
   * at the purchase amount.
   */
  update(paymentHash: Uint8Array, { requests, spentMsat, leftMsat }: Usage, isClosed: boolean | undefined): void {
    this.#database.run(
      `UPDATE purchases SET requests = ?, spent_msat = MIN(?, amount_msat), left_msat = MIN(?, amount_msat),
         is_closed = COALESCE(?, is_closed) WHERE payment_hash = ? AND requests <= ?`,
      requests,
      spentMsat,
      leftMsat,
      isClosed,
      paymentHash,
      requests,
    );
  }
}

function conditionsOf({ tokenId, host, isUnspent }: PurchaseQuery): Condition[] {
  const conditions: Condition[] = [];
  if (tokenId !== undefined) conditions.push(['token_id = ?', tokenId]);
  if (host !== undefined) conditions.push(['host = ?', host]);
  // Keep this condition identical to the condition of the partial index `purchases_unspent`.
  if (isUnspent === true) conditions.push(["status <> 'failed' AND is_closed = 0 AND left_msat > 0"]);
  return conditions;
}

function fromRow(row: PurchaseRow): PurchaseRecord {
  const { status, amount_msat: amountMsat } = row;
  return {
    paymentHash: row.payment_hash,
    tokenId: row.token_id ?? undefined,
    host: row.host,
    url: row.url,
    status,
    amountMsat,
    feeMsat: status === 'succeeded' ? row.charged_msat - amountMsat : 0n,
    requests: row.requests,
    spentMsat: row.spent_msat,
    leftMsat: status === 'failed' ? 0n : row.left_msat,
    isClosed: row.is_closed === 1,
    createdAtMs: row.created_ms,
    finishedAtMs: row.finished_ms ?? undefined,
  };
}

function sumFromRow({ amount_msat, charged_msat, spent_msat, left_msat, ...row }: SumRow): PurchaseSum {
  return {
    ...row,
    amountMsat: amount_msat,
    feeMsat: charged_msat - amount_msat,
    spentMsat: spent_msat,
    leftMsat: left_msat,
  };
}
