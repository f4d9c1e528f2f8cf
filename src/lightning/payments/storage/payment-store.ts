import { concat } from 'uint8arrays';
import type { PaymentState } from '../../../../machines/payment/payment.machine.ts';
import type { PaymentData, PaymentPart, PaymentPurpose } from '../../../../machines/payment/payment.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import { sumOf, type Msat, type NodeId } from '../../../../protocols/units.ts';
import { crcOf } from '../../../common/storage/checksum.ts';
import { u64, type Database, type SqlParameter } from '../../../common/storage/database.ts';
import type { PayeeDetails } from '../../routing/hop-payloads.ts';
import type { Finding } from '../../routing/liquidity/findings.ts';
import type { RouteRequest } from '../../routing/route-request.ts';
import { chargeOf, costOf } from '../budgets/budgets.ts';
import { TokenCharges } from '../budgets/token-charges.ts';
import type { Page, PaymentRecord, PaymentStatus, ProbeRecord, ProbeStatus } from '../records.ts';
import type { AmpShares } from '../sending/amp-shares.ts';
import { paymentRecord, probeRecord } from '../sending/payment-record.ts';
import { Archived } from './archived.ts';
import { endedSearchText, findingsText, invoiceText, PAID_PART, routeText } from './compact-texts.ts';
import { IndexCounter, readByIndex, timeFilter, type Filter, type IndexPage } from './indexes.ts';
import { readPage, type Condition } from './list-page.ts';
import { costOfPayments } from './payment-costs.ts';
import { IS_PAYMENT, paymentRows, type PaymentRow } from './payment-rows.ts';
import { PAYMENT_OF_HTLC, storedText } from './schema.ts';
import { Transfers } from './transfers.ts';

/** The onion secrets of a payment part. We store them until the part's HTLC is resolved. */
export interface PartSecrets {
  /** The index of our outgoing channel for this part. */
  readonly channelIndex: number;
  /** One shared secret for each hop, used to decrypt error packets. */
  readonly sharedSecrets: readonly Uint8Array[];
  /**
   * The SHA-256 hash of the part's onion. If we do not know the id of the part's HTLC, we find the HTLC by this hash.
   */
  readonly onionHash: Uint8Array;
}

/** The payment's request to the router. Failed attempts add exclusions to the request. */
export interface PaymentSearch {
  readonly request: RouteRequest;
  readonly details: PayeeDetails;
  /** The maximum number of parts in flight at once. */
  readonly maxParts: number;
  /** Set for a circular payment that is no rebalance: the caller chose the invoice, and may know its preimage. */
  readonly paysCallersInvoice?: boolean;
  /** Set if the caller gives the routes. `keys` has the idempotency key of each part, or null. */
  readonly guided?: { readonly keys: readonly (string | null)[] };
  readonly amp?: AmpShares;
  /** Set if the custom records in `details` are only zeros of the right sizes: see `EndedSearch`. */
  readonly areRecordsErased?: true;
}

/**
 * A payment as stored in the database: the statechart's state and data, plus secrets and timestamps that are kept
 * outside the statechart.
 */
export interface StoredPayment {
  readonly state: PaymentState;
  readonly data: PaymentData;
  /** Undefined for a probe. */
  readonly paymentIndex?: number | undefined;
  readonly payee: NodeId;
  /** The restricted API token that requested the payment, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  readonly isKeysend: boolean;
  /** For a refund, the payment hash of the refunded invoice. */
  readonly refundOf: Uint8Array | undefined;
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
  readonly search: PaymentSearch;
  /** The secrets of each part, keyed by part number. */
  readonly partSecrets: ReadonlyMap<number, PartSecrets>;
  /** What the router learned from each part, by part number. Nothing is added after the payment has completed. */
  readonly learnt: ReadonlyMap<number, readonly Finding[]>;
}

/**
 * A payment's `parts` and `search` as last written to disk. `save` compares against them to write only what changed.
 */
export interface SavedPayment {
  readonly parts: readonly PaymentPart[];
  readonly search: PaymentSearch;
}

export interface PaymentQuery extends Page {
  readonly status?: PaymentStatus;
  readonly tokenId?: number;
}

export interface PaymentsByIndex extends IndexPage {
  readonly status?: PaymentStatus | undefined;
  readonly tokenId?: number | undefined;
}

export interface PaymentList {
  readonly total: number;
  readonly payments: readonly PaymentRecord[];
  readonly next: string | undefined;
}

export interface ProbeList {
  readonly total: number;
  readonly probes: readonly ProbeRecord[];
}

const IN_FLIGHT = 'finished_ms IS NULL';
const PART_PROGRESS = `channel_index = ?, htlc_u64 = ?, outcome = ?, learnt = ?, shared_secrets = ?, onion_hash = ?
  WHERE ${IS_PAYMENT} AND number = ?`;
const NOTHING = new Uint8Array();

const WHERE: Readonly<Record<PaymentStatus, string>> = {
  inFlight: IN_FLIGHT,
  succeeded: "state = 'succeeded'",
  failed: "state = 'failed'",
};

const WHERE_PROBE: Readonly<Record<ProbeStatus, string>> = {
  inFlight: IN_FLIGHT,
  arrived: "state = 'probed'",
  failed: "state = 'failed'",
};

/**
 * Matches the payments that used a given channel. For a successful payment, failed attempts are ignored.
 *
 * The unary `+` stops SQLite from turning the subquery into a join. A join would scan more rows when the query also has
 * a time range, because SQLite would limit the scan by only one end of that range.
 */
const USES_CHANNEL = `+EXISTS (
  SELECT 1 FROM payment_parts p WHERE p.created_ms = payments.created_ms AND p.payment_hash = payments.payment_hash
    AND p.channel_index = ? AND (state <> 'succeeded' OR p.${PAID_PART}))`;

/**
 * The number of finished probes that we keep. Older probes can be deleted because, unlike payments, probes are not
 * needed for accounting.
 */
const PROBES_KEPT = 1_000;

export class PaymentStore {
  readonly charges: TokenCharges;
  readonly archived: Archived;
  readonly paymentIndexes: IndexCounter;
  readonly #transfers: Transfers;
  readonly #database: Database;
  #damaged: readonly Uint8Array[] | undefined;

  constructor(database: Database) {
    this.#database = database;
    this.charges = new TokenCharges(database);
    this.archived = new Archived(database);
    this.paymentIndexes = new IndexCounter(database, 'payment_index');
    this.#transfers = new Transfers(database);
  }

  /**
   * Returns the payment with this hash, if any. Throws `storage_damaged` if the payment's row is corrupt. Returning
   * undefined in that case would wrongly tell the caller that the payment was never made.
   */
  get(paymentHash: Uint8Array): StoredPayment | undefined {
    const row = this.#rowOf(paymentHash);
    return row && paymentRows.one(this.#database, row);
  }

  /** Returns the payment of an HTLC with this hash, which for AMP is not the payment's own. Skips a corrupt row. */
  getIfReadable(htlcHash: Uint8Array): StoredPayment | undefined {
    const row = this.#database.get<PaymentRow>(
      `SELECT * FROM payments WHERE payment_hash = ${PAYMENT_OF_HTLC}`,
      htlcHash,
      htlcHash,
    );
    return paymentRows.ifSound(this.#database, row);
  }

  /**
   * Returns the state of a payment. Unlike `get`, this method also finds successful payments that have been archived.
   */
  stateOf(paymentHash: Uint8Array): PaymentState | undefined {
    return this.#rowOf(paymentHash)?.state ?? (this.archived.hasPayment(paymentHash) ? 'succeeded' : undefined);
  }

  /** Like `stateOf`, for the hash of an HTLC. Each part of an AMP payment has a hash of its own. */
  stateOfHtlc(htlcHash: Uint8Array): PaymentState | undefined {
    const row = this.#database.get<{ hash: Uint8Array }>(`SELECT ${PAYMENT_OF_HTLC} AS hash`, htlcHash, htlcHash);
    return row && this.stateOf(row.hash);
  }

  /** Returns the payments in flight, omitting any payment whose rows are corrupt. */
  inFlight(): StoredPayment[] {
    return paymentRows.all(this.#database, this.#rowsInFlight());
  }

  /** Returns the hashes of the in-flight payments whose rows are corrupt. `inFlight` omits these payments. */
  damagedInFlight(): Uint8Array[] {
    return this.#rowsInFlight().flatMap((row) => (paymentRows.ifSound(this.#database, row) ? [] : [row.payment_hash]));
  }

  /** Deletes a payment and its parts. Used when we retry a failed payment, drop an old probe, or archive a payment. */
  delete(paymentHash: Uint8Array): void {
    this.#database.run(
      `DELETE FROM payment_parts
         WHERE (created_ms, payment_hash) = (SELECT created_ms, payment_hash FROM payments WHERE payment_hash = ?)`,
      paymentHash,
    );
    this.#database.run('DELETE FROM payment_part_hashes WHERE payment_hash = ?', paymentHash);
    this.#database.run('DELETE FROM payments WHERE payment_hash = ?', paymentHash);
  }

  /** Inserts or updates a payment. `before` is what we last stored, and is undefined for a new payment. */
  save(payment: StoredPayment, before: SavedPayment | undefined): void {
    const { data, tokenId, finishedAtMs } = payment;
    if (before === undefined) this.#insert(payment);
    else this.#update(payment, before);
    this.#saveSearch(payment, before);
    this.#transfers.paymentSaved(payment);
    for (const part of data.parts) {
      const saved = before?.parts[part.number];
      if (saved === undefined) this.#insertPart(payment, part);
      else if (saved !== part) this.#updatePart(payment, part, saved.route !== part.route);
    }
    if (finishedAtMs === undefined) return;
    if (tokenId !== undefined) this.charges.add(tokenId, finishedAtMs, chargeOf(payment));
    if (data.purpose === 'probe') this.#forgetOldProbes();
  }

  /**
   * Rewrites the finished payments with `after < rowid <= upTo` in the compact format. The assignment `rowid = rowid`
   * makes SQLite delete and reinsert each row. This frees database pages that are no longer needed.
   */
  compact(after: number, upTo: number): void {
    const sql = 'SELECT * FROM payments WHERE rowid > ? AND rowid <= ? AND finished_ms IS NOT NULL';
    for (const payment of paymentRows.all(this.#database, this.#database.all<PaymentRow>(sql, after, upTo))) {
      const { data, invoice, payee } = payment;
      this.#database.run(
        'UPDATE payments SET rowid = rowid, invoice = ?, search = ? WHERE payment_hash = ?',
        invoiceText(invoice, data),
        endedSearchOf(payment),
        data.paymentHash,
      );
      for (const part of data.parts) {
        const values = [routeText(part.route, payee), ...progressAndKeyOf(payment, part)];
        this.#database.run(`UPDATE payment_parts SET rowid = rowid, route = ?, ${PART_PROGRESS}`, ...values);
      }
    }
  }

  /** Returns the total cost of an invoice's refunds. Pass `'ended'` to exclude the refunds that are still in flight. */
  refundedMsat(invoiceHash: Uint8Array, which: 'all' | 'ended'): Msat {
    const rows = `refunded_invoice = ?${which === 'all' ? '' : ' AND finished_ms IS NOT NULL'}`;
    return costOfPayments(this.#database, 'refunded_msat', rows, invoiceHash);
  }

  /**
   * Returns what the damaged payments in flight may cost a token or an invoice's refunds. Such a payment is not loaded
   * and never finishes, but it may have been paid, so a limit must count it.
   */
  damagedMsat(of: { readonly tokenId: number } | { readonly refundOf: Uint8Array }): Msat {
    this.#damaged ??= this.damagedInFlight();
    const [column, owner, value] =
      'tokenId' in of
        ? (['charged_msat', 'token_id', of.tokenId] as const)
        : (['refunded_msat', 'refunded_invoice', of.refundOf] as const);
    return sumOf(
      this.#damaged.map((hash) =>
        costOfPayments(this.#database, column, `payment_hash = ? AND ${owner} = ?`, hash, value),
      ),
    );
  }

  /** Lists payments, optionally filtered by API token. */
  list({ status, ...page }: PaymentQuery = {}): PaymentList {
    const { total, stored, next } = this.#page('payment', status && WHERE[status], page);
    return { total, payments: stored.map(paymentRecord), next };
  }

  byIndex({ status, tokenId, ...page }: PaymentsByIndex): PaymentRecord[] {
    const isPayment: Condition = ["purpose = 'payment'"];
    const filters: Filter[] = timeFilter(page, 'payments_by_time', isPayment);
    if (status === 'inFlight') filters.push([[[IN_FLIGHT]], 'payments_in_flight']);
    else if (status !== undefined) filters.push([[isPayment, [WHERE[status]]], 'payments_by_state']);
    if (tokenId !== undefined) filters.push([[['token_id = ?', tokenId]], 'payments_by_token']);
    return readByIndex(this.#database, paymentRows, 'payment_index', page, filters).map(paymentRecord);
  }

  listProbes({ status, ...page }: Page & { readonly status?: ProbeStatus } = {}): ProbeList {
    const { total, stored } = this.#page('probe', status && WHERE_PROBE[status], page);
    return { total, probes: stored.map(probeRecord) };
  }

  #page(
    purpose: PaymentPurpose,
    status: string | undefined,
    { tokenId, ...page }: Omit<PaymentQuery, 'status'>,
  ): { readonly total: number; readonly stored: readonly StoredPayment[]; readonly next: string | undefined } {
    // The fastest query plan depends on the filter:
    // - A filter by token or by in-flight status matches few rows. The unary `+` makes SQLite use that filter's index
    //   instead of the index on `purpose`.
    // - A filter by channel may match most rows. We let SQLite scan by time until the page is full.
    const areFew = status === IN_FLIGHT || tokenId !== undefined;
    const conditions: Condition[] = [[`${areFew ? '+' : ''}purpose = '${purpose}'`]];
    if (status !== undefined) conditions.push([status]);
    if (tokenId !== undefined) conditions.push(['token_id = ?', tokenId]);
    if (page.channelIndex !== undefined) conditions.push([USES_CHANNEL, page.channelIndex]);
    const totals = areFew || page.channelIndex !== undefined ? undefined : 'payment_totals';
    const { total, rows, next } = readPage<PaymentRow>(this.#database, 'payments', conditions, page, totals);
    return { total, stored: paymentRows.all(this.#database, rows), next };
  }

  #forgetOldProbes(): void {
    const old = this.#database.all<{ payment_hash: Uint8Array }>(
      "SELECT payment_hash FROM payments WHERE purpose = 'probe' AND finished_ms IS NOT NULL ORDER BY rowid DESC LIMIT -1 OFFSET ?",
      PROBES_KEPT,
    );
    for (const { payment_hash: paymentHash } of old) this.delete(paymentHash);
  }

  #insert(payment: StoredPayment): void {
    const { data, payee, tokenId, isKeysend, refundOf, invoice, description, createdAtMs } = payment;
    this.#database.run(
      `INSERT OR FAIL INTO payments (state, finished_ms, preimage, failure, charged_msat, refunded_msat, payment_hash,
         purpose, payee, amount_msat, is_keysend, invoice, description,
         created_ms, deadline_ms, max_attempts, search, token_id, refunded_invoice, payment_index)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      ...progressOf(payment),
      data.paymentHash,
      data.purpose,
      payee,
      data.amountMsat,
      isKeysend,
      invoiceText(invoice, data),
      storedText(description),
      createdAtMs,
      data.deadlineMs,
      data.maxAttempts,
      endedSearchOf(payment) ?? '',
      tokenId,
      refundOf,
      payment.paymentIndex,
    );
  }

  #update(payment: StoredPayment, before: SavedPayment): void {
    this.#database.run(
      `UPDATE OR FAIL payments SET state = ?, finished_ms = ?, preimage = ?, failure = ?, charged_msat = ?, refunded_msat = ?,
         search = COALESCE(?, search) WHERE payment_hash = ?`,
      ...progressOf(payment),
      endedSearchOf(payment) ?? (payment.search === before.search ? undefined : ''),
      payment.data.paymentHash,
    );
  }

  /**
   * Stores the payment's `search` in a separate table while the payment is in flight. Most of `search` is dropped when
   * the payment completes. If we kept `search` in the payment's own row, the row would shrink at that point and leave a
   * gap in its database page. SQLite would never reuse that gap.
   */
  #saveSearch({ createdAtMs, finishedAtMs, data, search }: StoredPayment, before: SavedPayment | undefined): void {
    const key = [createdAtMs, data.paymentHash];
    if (finishedAtMs === undefined) {
      if (search === before?.search) return;
      const text = encodeJson(search);
      this.#database.run('INSERT OR REPLACE INTO payment_searches VALUES (?, ?, ?, ?)', ...key, text, crcOf(text));
    } else if (before !== undefined) this.#database.run(`DELETE FROM payment_searches WHERE ${IS_PAYMENT}`, ...key);
  }

  #insertPart(payment: StoredPayment, part: PaymentPart): void {
    const child = payment.search.amp?.children[part.number];
    if (child !== undefined)
      this.#database.run('INSERT INTO payment_part_hashes VALUES (?, ?)', child.paymentHash, payment.data.paymentHash);
    this.#database.run(
      `INSERT INTO payment_parts (route, channel_index, htlc_u64, outcome, learnt, shared_secrets, onion_hash, created_ms,
         payment_hash, number)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      routeText(part.route, payment.payee),
      ...progressAndKeyOf(payment, part),
    );
  }

  #updatePart(payment: StoredPayment, part: PaymentPart, hasNewRoute: boolean): void {
    const route = hasNewRoute ? routeText(part.route, payment.payee) : undefined;
    const sql = `UPDATE payment_parts SET route = COALESCE(?, route), ${PART_PROGRESS}`;
    this.#database.run(sql, route, ...progressAndKeyOf(payment, part));
  }

  #rowOf(paymentHash: Uint8Array): PaymentRow | undefined {
    return this.#database.get<PaymentRow>('SELECT * FROM payments WHERE payment_hash = ?', paymentHash);
  }

  #rowsInFlight(): PaymentRow[] {
    return this.#database.all<PaymentRow>('SELECT * FROM payments WHERE finished_ms IS NULL ORDER BY +rowid');
  }
}

/** Returns the values of the columns that change while a payment is in flight. */
function progressOf(payment: StoredPayment): SqlParameter[] {
  const { state, data, finishedAtMs, tokenId, refundOf } = payment;
  const chargedMsat = tokenId === undefined ? 0n : chargeOf(payment);
  const refundedMsat = refundOf === undefined ? 0n : costOf(payment);
  return [
    state,
    finishedAtMs,
    data.paymentPreimage,
    data.failure && encodeJson(data.failure),
    chargedMsat,
    refundedMsat,
  ];
}

const endedSearchOf = ({ finishedAtMs, search, data }: StoredPayment): string | undefined =>
  finishedAtMs === undefined
    ? undefined
    : endedSearchText(
        search,
        data.parts.map(({ route }) => route),
      );

/**
 * Returns the SQL parameters for `PART_PROGRESS`. The shared secrets are erased once the part has an outcome. The onion
 * hash is erased as soon as the part's HTLC id is known.
 */
function progressAndKeyOf(payment: StoredPayment, { number, route, htlc, outcome }: PaymentPart): SqlParameter[] {
  const secrets = payment.partSecrets.get(number);
  const needed = outcome === undefined ? secrets : undefined;
  return [
    secrets?.channelIndex,
    htlc && u64(htlc.id),
    outcome && encodeJson(outcome),
    findingsText(payment.learnt.get(number), route),
    needed === undefined ? NOTHING : concat([...needed.sharedSecrets]),
    needed === undefined || htlc !== undefined ? NOTHING : needed.onionHash,
    payment.createdAtMs,
    payment.data.paymentHash,
    number,
  ];
}
