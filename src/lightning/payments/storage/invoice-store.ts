import type { InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import type { InvoiceData, InvoicePart } from '../../../../machines/invoice/invoice.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import { encode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../../../../protocols/wire/tlv.ts';
import { StorageError, u64, type Database } from '../../../common/storage/database.ts';
import { SkippedRowids } from '../../../common/storage/row-reader.ts';
import type { Conversion } from '../../rates/rate.ts';
import { invoiceRecord } from '../receiving/invoice-record.ts';
import type { InvoiceDetails, InvoiceRecord, InvoiceStatus, Page } from '../records.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import { Archived } from './archived.ts';
import { invoiceText } from './compact-texts.ts';
import { IndexCounter, readByIndex, timeFilter, type Filter, type IndexPage } from './indexes.ts';
import { invoiceRows, type InvoiceRow } from './invoice-rows.ts';
import { readPage, type Condition } from './list-page.ts';
import { storedText } from './schema.ts';
import { ampPartCodec, ampPartPrefix, takenPartsText } from './taken-parts.ts';
import { Transfers } from './transfers.ts';

/**
 * An invoice as stored in the database: the statechart's state and data, plus secrets and strings that are kept outside
 * the statechart.
 */
export interface StoredInvoice {
  readonly state: InvoiceState;
  readonly data: InvoiceData;
  readonly addIndex?: number | undefined;
  readonly settleIndex?: number | undefined;
  /**
   * Undefined for an AMP invoice, and for a hold invoice whose owner has not provided the preimage yet. A complete AMP
   * set has its root here, from which the preimages of its HTLCs derive.
   */
  readonly preimage: Uint8Array | undefined;
  /** For each part, the onion secret that we share with the sender. Keyed by the part's `htlcKey`. */
  readonly partSecrets: ReadonlyMap<string, Uint8Array>;
  /** The invoice string. Undefined for a keysend payment and for an AMP set. */
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly descriptionHash?: Uint8Array | undefined;
  readonly price?: Conversion | undefined;
  readonly createdAtMs: number;
  /** The restricted API token that created the invoice, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  /** If true, the invoice is deleted `TEMPORARY_KEPT_MS` after it expires unpaid. */
  readonly isTemporary: boolean;
  /**
   * Whether the invoice's blinded paths hide our node id. False if we are the introduction node of any path. Undefined
   * for an invoice without blinded paths.
   */
  readonly isHidden?: boolean | undefined;
  /** True if the caller chose the route hints, which we then never replace. */
  readonly hasOwnHints?: boolean | undefined;
  /** The custom TLV records of a keysend payment, or of the first HTLC of an AMP set. */
  readonly customRecords: readonly RawRecord[];
}

/** The placeholder for an unknown preimage, since the column is NOT NULL. */
const NOT_KNOWN = new Uint8Array();

export interface InvoiceQuery extends Page {
  readonly status?: InvoiceStatus;
  readonly offerId?: string;
  /** Selects the payments of the AMP invoice with this payment hash. */
  readonly ampInvoice?: Uint8Array;
}

export interface InvoicesByIndex extends IndexPage {
  /** If true, only the invoices that are open or accepted. */
  readonly isPending?: boolean;
}

export interface InvoiceList {
  readonly total: number;
  readonly invoices: readonly InvoiceRecord[];
  readonly next: string | undefined;
}

const WHERE: Readonly<Record<InvoiceStatus, string>> = {
  open: "(state = 'open' OR (state = 'collecting' AND is_hold))",
  accepted: "(state = 'held' OR (state = 'collecting' AND NOT is_hold))",
  paid: "state IN ('settling', 'paid')",
  expired: "state = 'expired'",
  canceled: "state IN ('cancelled', 'lost')",
};

/**
 * Selects the open invoices through an index that is ordered by expiry time. Without `INDEXED BY`, SQLite would choose
 * the index `invoices_by_state`, and would have to read every invoice in a state just to find the earliest expiry.
 */
const OPEN = "invoices INDEXED BY invoices_open WHERE state = 'open'";
/** The maximum number of invoices that `openMsat` sums. We need a limit because anybody can make us create invoices. */
const MAX_SUMMED = 200;
/**
 * Selects the temporary invoices that may be deleted. An expired or cancelled invoice qualifies, because it can no
 * longer be paid and has no HTLCs. An invoice whose HTLCs were lost on chain (state `lost`) is kept for the ledger.
 */
const TO_DELETE = "invoices INDEXED BY invoices_to_delete WHERE is_temporary AND state IN ('expired', 'cancelled')";
/** An expired temporary invoice is kept for this long, so that a late payer sees "expired" rather than "unknown". */
export const TEMPORARY_KEPT_MS = 3_600_000;

/**
 * Returns an SQL condition that matches the invoices paid over a given channel. `channel` is an SQL expression for the
 * channel index. The condition also checks the `invoice_channels` table, which is where earlier versions stored an
 * invoice's channels.
 */
export const paidOver = (channel: string): string => `(instr(taken_parts, '[' || ${channel} || ',') OR EXISTS (
  SELECT 1 FROM invoice_channels c WHERE c.channel_index = ${channel} AND c.created_ms = invoices.created_ms
    AND c.payment_hash = invoices.payment_hash))`;

/** Matches the invoices issued for a given offer. The `requested_invoices` table belongs to `src/lightning/offers`. */
const OF_OFFER = 'payment_hash IN (SELECT payment_hash FROM requested_invoices WHERE offer_id = ?)';

export class InvoiceStore {
  readonly archived: Archived;
  readonly transfers: Transfers;
  readonly addIndexes: IndexCounter;
  readonly settleIndexes: IndexCounter;
  readonly #database: Database;
  readonly #skipped = new SkippedRowids();

  constructor(database: Database) {
    this.#database = database;
    this.archived = new Archived(database);
    this.transfers = new Transfers(database);
    this.addIndexes = new IndexCounter(database, 'add_index');
    this.settleIndexes = new IndexCounter(database, 'settle_index');
  }

  /** Throws `DamagedRowError` if the invoice's row is damaged. */
  get(paymentHash: Uint8Array): StoredInvoice | undefined {
    this.#database.checkRow?.('invoices', paymentHash);
    const row = this.#database.get<InvoiceRow>('SELECT * FROM invoices WHERE payment_hash = ?', paymentHash);
    return row && invoiceRows.one(this.#database, row);
  }

  /** Returns the invoices that have HTLCs. */
  beingPaid(): StoredInvoice[] {
    const rows = this.#database.all<InvoiceRow>(
      "SELECT * FROM invoices WHERE state IN ('collecting', 'held', 'settling')",
    );
    return invoiceRows.all(this.#database, rows);
  }

  /** Returns when the next open invoice expires. */
  nextExpiryMs(): number | undefined {
    const sql = `SELECT MIN(expires_ms) AS next FROM ${OPEN} AND ${SkippedRowids.NOT_SKIPPED}`;
    return this.#database.get<{ next: number | null }>(sql, this.#skipped.parameter)?.next ?? undefined;
  }

  /** Returns the hashes of up to `limit` invoices that are still open but past their expiry time. */
  expired(nowMs: number, limit: number): Uint8Array[] {
    const rows = this.#database.all<InvoiceRow & { position: number }>(
      `SELECT rowid AS position, * FROM ${OPEN} AND ${SkippedRowids.NOT_SKIPPED} AND expires_ms <= ?
         ORDER BY expires_ms LIMIT ?`,
      this.#skipped.parameter,
      nowMs,
      limit,
    );
    return this.#skipped.read(this.#database, invoiceRows, rows).map(({ data }) => data.paymentHash);
  }

  /** Returns when the next temporary invoice is to be deleted. */
  nextDeletionMs(): number | undefined {
    const row = this.#database.get<{ next: number | null }>(`SELECT MIN(expires_ms) AS next FROM ${TO_DELETE}`);
    return typeof row?.next === 'number' ? row.next + TEMPORARY_KEPT_MS : undefined;
  }

  /** Returns the hashes of up to `limit` temporary invoices that are due for deletion. */
  outdated(nowMs: number, limit: number): Uint8Array[] {
    const rows = this.#database.all<{ payment_hash: Uint8Array }>(
      `SELECT payment_hash FROM ${TO_DELETE} AND expires_ms <= ? ORDER BY expires_ms LIMIT ?`,
      nowMs - TEMPORARY_KEPT_MS,
      limit,
    );
    return rows.map((row) => row.payment_hash);
  }

  /**
   * Sums the amounts of open invoices. Looks at no more than `MAX_SUMMED` invoices, starting with the latest expiry.
   * Skips any invoice for more than `largestMsat`, and the invoice whose payment hash is `except`.
   */
  openMsat(largestMsat: Msat, except: Uint8Array = NOT_KNOWN): Msat {
    const rows = this.#database.all<{ amount_msat: Msat | null }>(
      `SELECT amount_msat FROM ${OPEN} AND payment_hash != ? ORDER BY expires_ms DESC LIMIT ${MAX_SUMMED}`,
      except,
    );
    return sumOf(rows.map((row) => row.amount_msat ?? 0n).filter((amountMsat) => amountMsat <= largestMsat));
  }

  saveText(data: InvoiceData, text: string | undefined): void {
    const sql = 'UPDATE invoices SET invoice = ? WHERE payment_hash = ?';
    this.#database.run(sql, invoiceText(text, data), data.paymentHash);
  }

  /** Rewrites the invoices with `after < rowid <= upTo` in the compact format (see `PaymentStore.compact`). */
  compact(after: number, upTo: number): void {
    const sql = 'SELECT * FROM invoices WHERE rowid > ? AND rowid <= ? AND invoice IS NOT NULL';
    for (const { invoice, data } of invoiceRows.all(this.#database, this.#database.all(sql, after, upTo))) {
      const update = 'UPDATE invoices SET rowid = rowid, invoice = ? WHERE payment_hash = ?';
      this.#database.run(update, invoiceText(invoice, data), data.paymentHash);
    }
  }

  delete(paymentHash: Uint8Array): void {
    this.#database.run('DELETE FROM invoices WHERE payment_hash = ?', paymentHash);
  }

  /**
   * Inserts or updates an invoice. `partsBefore` lists the parts that are already in the database, and is undefined for
   * a new invoice.
   */
  save(stored: StoredInvoice, partsBefore: readonly InvoicePart[] | undefined): void {
    const { state, data, preimage = NOT_KNOWN, customRecords } = stored;
    const taken = data.taken && takenPartsText(data.taken, stored.createdAtMs);
    const progress = [state, preimage, data.totalMsat, data.deadlineMs, data.receivedMsat, data.paidAtMs, taken];
    if (partsBefore === undefined) {
      const set = data.amp?.kind === 'set' ? data.amp : undefined;
      this.#database.run(
        `INSERT OR FAIL INTO invoices (state, preimage, total_msat, deadline_ms, received_msat, paid_ms, taken_parts,
           payment_hash, invoice, description, amount_msat, payment_secret, min_final_cltv_expiry_delta, is_hold,
           created_ms, expires_ms, token_id, is_temporary, is_hidden, custom_records, description_hash, price,
           has_own_hints, is_amp_invoice, amp_set_id, amp_invoice, add_index, settle_index)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
        ...progress,
        data.paymentHash,
        invoiceText(stored.invoice, data),
        storedText(stored.description),
        data.amountMsat,
        data.paymentSecret,
        data.minFinalCltvExpiryDelta,
        data.isHold,
        stored.createdAtMs,
        data.expiresAtMs,
        stored.tokenId,
        stored.isTemporary,
        stored.isHidden,
        customRecords.length === 0 ? undefined : encode(rawTlvStream, customRecords),
        stored.descriptionHash,
        stored.price && JSON.stringify(stored.price),
        stored.hasOwnHints,
        data.amp?.kind === 'invoice' || undefined,
        set?.setId,
        set?.invoiceHash,
        stored.addIndex,
        stored.settleIndex,
      );
    } else {
      this.transfers.invoiceChanging(stored);
      const { changes } = this.#database.run(
        `UPDATE OR FAIL invoices SET state = ?, preimage = ?, total_msat = ?, deadline_ms = ?, received_msat = ?, paid_ms = ?,
           taken_parts = COALESCE(?, taken_parts), settle_index = ? WHERE payment_hash = ?`,
        ...progress,
        stored.settleIndex,
        data.paymentHash,
      );
      // A cached invoice was not read from its row, whose key may be damaged. After the failed turn, `get` corrects it.
      if (changes === 0) throw new StorageError('storage_constraint', "an invoice's row was not found: try again");
    }
    this.#saveParts(stored, partsBefore ?? []);
  }

  #saveParts({ data, partSecrets }: StoredInvoice, partsBefore: readonly InvoicePart[]): void {
    const before = new Set(partsBefore.map(htlcKey));
    const now = new Set(data.parts.map(htlcKey));
    for (const part of data.parts)
      if (!before.has(htlcKey(part))) this.#savePart(data.paymentHash, part, partSecrets.get(htlcKey(part)));
    for (const part of partsBefore) {
      if (now.has(htlcKey(part))) continue;
      this.#database.run(
        'DELETE FROM invoice_parts WHERE channel_index = ? AND htlc_u64 = ?',
        part.channelIndex,
        u64(part.id),
      );
    }
  }

  list({ status, offerId, ampInvoice, ...page }: InvoiceQuery = {}): InvoiceList {
    const conditions: Condition[] = status === undefined ? [] : [[WHERE[status]]];
    // To filter by channel, scan the invoices in time order, check whether each was paid over the channel, and stop
    // once the page is full. Collecting all of the channel's invoices first could be slow, since one channel may
    // account for most invoices.
    if (page.channelIndex !== undefined) conditions.push([paidOver('?'), page.channelIndex, page.channelIndex]);
    if (offerId !== undefined) conditions.push([OF_OFFER, offerId]);
    if (ampInvoice !== undefined) conditions.push(['amp_invoice = ?', ampInvoice]);
    const totals = (page.channelIndex ?? offerId ?? ampInvoice) === undefined ? 'invoice_totals' : undefined;
    const { total, rows, next } = readPage<InvoiceRow>(this.#database, 'invoices', conditions, page, totals);
    return { total, invoices: invoiceRows.all(this.#database, rows).map(invoiceRecord), next };
  }

  byIndex(name: 'add_index' | 'settle_index', { isPending, ...page }: InvoicesByIndex): StoredInvoice[] {
    const filters: Filter[] = timeFilter(page, 'invoices_by_time');
    if (isPending === true) filters.push([[["state IN ('open', 'collecting', 'held')"]], 'invoices_by_state']);
    return readByIndex(this.#database, invoiceRows, name, page, filters);
  }

  /** Reads two fields of an invoice, without decoding its row. */
  handlesOf(paymentHash: Uint8Array): Pick<InvoiceDetails, 'addIndex' | 'paymentSecret'> {
    const row = this.#database.get<{ add_index: number | null; secret: Uint8Array | null }>(
      'SELECT add_index, IIF(is_hidden IS NULL, payment_secret, NULL) AS secret FROM invoices WHERE payment_hash = ?',
      paymentHash,
    );
    return { addIndex: row?.add_index ?? undefined, paymentSecret: row?.secret ?? undefined };
  }

  /** Returns whether we have settled an HTLC with this hash as part of an AMP payment that is not archived yet. */
  hasAmpPart(paymentHash: Uint8Array): boolean {
    const sql = 'SELECT 1 FROM invoices INDEXED BY amp_sets WHERE amp_set_id IS NOT NULL AND instr(taken_parts, ?)';
    return this.#database.get(sql, ampPartPrefix(paymentHash)) !== undefined;
  }

  /** Sums the payments of an AMP invoice, archived ones included. */
  ampPaidMsat(invoiceHash: Uint8Array): Msat {
    const sql = `SELECT received_msat FROM invoices WHERE amp_invoice = ? AND received_msat > 0
      UNION ALL SELECT paid_msat FROM archived_invoices WHERE amp_invoice = ? AND paid_msat > 0`;
    return sumOf(
      this.#database.all<{ received_msat: Msat }>(sql, invoiceHash, invoiceHash).map((row) => row.received_msat),
    );
  }

  /** An HTLC whose row has a damaged payment hash arrives again after a restart, and replaces that row. */
  #savePart(paymentHash: Uint8Array, part: InvoicePart, sharedSecret: Uint8Array | undefined): void {
    this.#database.run(
      `INSERT OR REPLACE INTO invoice_parts (channel_index, htlc_u64, payment_hash, amount_msat, amt_to_forward_msat, cltv_expiry,
         shared_secret, accepted_ms, accepted_height, amp, custom_records)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      part.channelIndex,
      u64(part.id),
      paymentHash,
      part.amountMsat,
      part.amtToForwardMsat,
      part.cltvExpiry,
      sharedSecret,
      part.accepted?.atMs,
      part.accepted?.blockHeight,
      part.amp && encode(ampPartCodec, part.amp),
      part.customRecords && encode(rawTlvStream, part.customRecords),
    );
  }
}

/** Converts a payment hash to a string, for use as a map key. */
export const hashKey = (paymentHash: Uint8Array): string => hexOf(paymentHash);
