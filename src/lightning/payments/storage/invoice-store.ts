import type { InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import type { InvoiceData, InvoicePart } from '../../../../machines/invoice/invoice.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../../../../protocols/wire/tlv.ts';
import { u64, type Database } from '../../../common/storage/database.ts';
import type { Conversion } from '../../rates/rate.ts';
import { invoiceRecord } from '../receiving/invoice-record.ts';
import type { InvoiceRecord, InvoiceStatus, Page } from '../records.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import { Archived } from './archived.ts';
import { invoiceText, readInvoice } from './compact-texts.ts';
import { readPage, type Condition } from './list-page.ts';
import { storedText } from './schema.ts';

/** An invoice's row: the statechart's data, and the secrets and texts that the statechart does not need. */
export interface StoredInvoice {
  readonly state: InvoiceState;
  readonly data: InvoiceData;
  /** Undefined for a hold invoice whose owner has not provided the preimage yet. */
  readonly preimage: Uint8Array | undefined;
  /** The secret that this node shares with the sender of each part, by the part's `htlcKey`. */
  readonly partSecrets: ReadonlyMap<string, Uint8Array>;
  /** Undefined for a keysend payment. */
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly descriptionHash?: Uint8Array | undefined;
  readonly price?: Conversion | undefined;
  readonly createdAtMs: number;
  /** The restricted token that made the invoice, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  /** The invoice is deleted `TEMPORARY_KEPT_MS` after its expiry, unless it is paid. */
  readonly isTemporary: boolean;
  /** Set for an invoice with blinded paths. False if we are the introduction node of a path, which reveals our id. */
  readonly isHidden?: boolean | undefined;
  /** The custom TLV records of a keysend payment. */
  readonly customRecords: readonly RawRecord[];
}

interface InvoiceRow {
  readonly payment_hash: Uint8Array;
  readonly state: InvoiceState;
  readonly invoice: string | null;
  readonly description: string | null;
  readonly description_hash: Uint8Array | null;
  readonly price: string | null;
  readonly amount_msat: Msat | null;
  readonly payment_secret: Uint8Array | null;
  /** Empty if the preimage is unknown. */
  readonly preimage: Uint8Array;
  readonly min_final_cltv_expiry_delta: number;
  readonly is_hold: number;
  readonly created_ms: number;
  readonly expires_ms: number | null;
  readonly total_msat: Msat | null;
  readonly deadline_ms: number | null;
  readonly received_msat: Msat | null;
  readonly paid_ms: number | null;
  readonly token_id: number | null;
  readonly is_temporary: number;
  readonly is_hidden: number | null;
  readonly custom_records: Uint8Array | null;
}

interface PartRow {
  readonly channel_index: number;
  readonly htlc_u64: bigint;
  readonly amount_msat: Msat;
  readonly amt_to_forward_msat: Msat;
  readonly cltv_expiry: number;
  readonly shared_secret: Uint8Array;
}

/** The placeholder for an unknown preimage, since the column is NOT NULL. */
const NOT_KNOWN = new Uint8Array();

export interface InvoiceQuery extends Page {
  readonly status?: InvoiceStatus;
  readonly offerId?: string;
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
 * Open invoices by the time of their expiry. Without `INDEXED BY`, SQLite would choose `invoices_by_state`. It would
 * then read all open or all expired invoices to find the next one.
 */
const OPEN = "invoices INDEXED BY invoices_open WHERE state = 'open'";
/** Anybody can create open invoices, so `openMsat` sums at most this many. */
const MAX_SUMMED = 200;
/** Temporary invoices that are unpayable and have no HTLCs. Invoices in the state `lost` are kept for the ledger. */
const TO_DELETE = "invoices INDEXED BY invoices_to_delete WHERE is_temporary AND state IN ('expired', 'cancelled')";
/** An expired temporary invoice is kept for this long, so that a late payer sees "expired" rather than "unknown". */
export const TEMPORARY_KEPT_MS = 3_600_000;

/**
 * Returns an SQL condition that matches invoices paid over a channel. `channel` is an SQL expression for the channel
 * index. Invoices stored by earlier versions have their channels in the `invoice_channels` table.
 */
export const paidOver = (channel: string): string => `(instr(taken_parts, '[' || ${channel} || ',') OR EXISTS (
  SELECT 1 FROM invoice_channels c WHERE c.channel_index = ${channel} AND c.created_ms = invoices.created_ms
    AND c.payment_hash = invoices.payment_hash))`;

/** The `requested_invoices` table belongs to `src/lightning/offers`. */
const OF_OFFER = 'payment_hash IN (SELECT payment_hash FROM requested_invoices WHERE offer_id = ?)';

/** Encodes the amount received per channel for the ledger, since a part's row is deleted once its HTLC is resolved. */
const takenParts = (parts: readonly InvoicePart[]): string =>
  JSON.stringify(parts.map(({ channelIndex, amountMsat }) => [channelIndex, amountMsat.toString()]));

export class InvoiceStore {
  readonly archived: Archived;
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    this.archived = new Archived(database);
  }

  get(paymentHash: Uint8Array): StoredInvoice | undefined {
    const row = this.#database.get<InvoiceRow>('SELECT * FROM invoices WHERE payment_hash = ?', paymentHash);
    return row && this.#fromRow(row);
  }

  /** Returns the invoices that have HTLCs. */
  beingPaid(): StoredInvoice[] {
    const rows = this.#database.all<InvoiceRow>(
      "SELECT * FROM invoices WHERE state IN ('collecting', 'held', 'settling')",
    );
    return rows.map((row) => this.#fromRow(row));
  }

  /** Returns when the next open invoice expires. */
  nextExpiryMs(): number | undefined {
    const row = this.#database.get<{ next: number | null }>(`SELECT MIN(expires_ms) AS next FROM ${OPEN}`);
    return row?.next ?? undefined;
  }

  /** Returns open invoices that have expired, at most `limit`. */
  expired(nowMs: number, limit: number): Uint8Array[] {
    const rows = this.#database.all<{ payment_hash: Uint8Array }>(
      `SELECT payment_hash FROM ${OPEN} AND expires_ms <= ? ORDER BY expires_ms LIMIT ?`,
      nowMs,
      limit,
    );
    return rows.map((row) => row.payment_hash);
  }

  /** Returns when the next temporary invoice is to be deleted. */
  nextDeletionMs(): number | undefined {
    const row = this.#database.get<{ next: number | null }>(`SELECT MIN(expires_ms) AS next FROM ${TO_DELETE}`);
    return typeof row?.next === 'number' ? row.next + TEMPORARY_KEPT_MS : undefined;
  }

  /** Returns temporary invoices that are to be deleted, at most `limit`. */
  outdated(nowMs: number, limit: number): Uint8Array[] {
    const rows = this.#database.all<{ payment_hash: Uint8Array }>(
      `SELECT payment_hash FROM ${TO_DELETE} AND expires_ms <= ? ORDER BY expires_ms LIMIT ?`,
      nowMs - TEMPORARY_KEPT_MS,
      limit,
    );
    return rows.map((row) => row.payment_hash);
  }

  /** Sums the amounts of the newest open invoices, skipping `except` and any invoice above `largestMsat`. */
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

  /** See `PaymentStore.compact`. */
  compact(after: number, upTo: number): void {
    const sql = 'SELECT * FROM invoices WHERE rowid > ? AND rowid <= ? AND invoice IS NOT NULL';
    for (const row of this.#database.all<InvoiceRow>(sql, after, upTo)) {
      const text = invoiceText(row.invoice ?? undefined, secretsOf(row));
      this.#database.run(
        'UPDATE invoices SET rowid = rowid, invoice = ? WHERE payment_hash = ?',
        text,
        row.payment_hash,
      );
    }
  }

  delete(paymentHash: Uint8Array): void {
    this.#database.run('DELETE FROM invoices WHERE payment_hash = ?', paymentHash);
  }

  /** Inserts or updates an invoice. `partsBefore` lists its stored parts, and is undefined for a new invoice. */
  save(stored: StoredInvoice, partsBefore: readonly InvoicePart[] | undefined): void {
    const { state, data, preimage = NOT_KNOWN, customRecords } = stored;
    const taken = state === 'settling' ? takenParts(data.parts) : undefined;
    const progress = [state, preimage, data.totalMsat, data.deadlineMs, data.receivedMsat, data.paidAtMs, taken];
    if (partsBefore === undefined) {
      this.#database.run(
        `INSERT OR FAIL INTO invoices (state, preimage, total_msat, deadline_ms, received_msat, paid_ms, taken_parts,
           payment_hash, invoice, description, amount_msat, payment_secret, min_final_cltv_expiry_delta, is_hold,
           created_ms, expires_ms, token_id, is_temporary, is_hidden, custom_records, description_hash, price)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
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
      );
    } else {
      this.#database.run(
        `UPDATE OR FAIL invoices SET state = ?, preimage = ?, total_msat = ?, deadline_ms = ?, received_msat = ?, paid_ms = ?,
           taken_parts = COALESCE(taken_parts, ?) WHERE payment_hash = ?`,
        ...progress,
        data.paymentHash,
      );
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

  list({ status, offerId, ...page }: InvoiceQuery = {}): InvoiceList {
    const conditions: Condition[] = status === undefined ? [] : [[WHERE[status]]];
    // One channel may have received most invoices, so scan by time and stop once the page is full.
    if (page.channelIndex !== undefined) conditions.push([paidOver('?'), page.channelIndex, page.channelIndex]);
    if (offerId !== undefined) conditions.push([OF_OFFER, offerId]);
    const totals = page.channelIndex === undefined && offerId === undefined ? 'invoice_totals' : undefined;
    const { total, rows, next } = readPage<InvoiceRow>(this.#database, 'invoices', conditions, page, totals);
    // Load parts only for accepted hold invoices, whose records show the held amount and the cancel height.
    const stored = rows.map((row) => (row.state === 'held' ? this.#fromRow(row) : fromRows(row, [])));
    return { total, invoices: stored.map(invoiceRecord), next };
  }

  #savePart(paymentHash: Uint8Array, part: InvoicePart, sharedSecret: Uint8Array | undefined): void {
    this.#database.run(
      `INSERT INTO invoice_parts (channel_index, htlc_u64, payment_hash, amount_msat, amt_to_forward_msat, cltv_expiry,
         shared_secret)
       VALUES (?, ?, ?, ?, ?, ?, ?)`,
      part.channelIndex,
      u64(part.id),
      paymentHash,
      part.amountMsat,
      part.amtToForwardMsat,
      part.cltvExpiry,
      sharedSecret,
    );
  }

  #fromRow(row: InvoiceRow): StoredInvoice {
    return fromRows(
      row,
      this.#database.all<PartRow>('SELECT * FROM invoice_parts WHERE payment_hash = ?', row.payment_hash),
    );
  }
}

/** Returns a payment hash as the key of a map. */
export const hashKey = (paymentHash: Uint8Array): string => hexOf(paymentHash);

const secretsOf = (row: InvoiceRow) => ({
  paymentHash: row.payment_hash,
  paymentSecret: row.payment_secret ?? undefined,
});

function fromRows(row: InvoiceRow, partRows: readonly PartRow[]): StoredInvoice {
  const parts = partRows.map((part): InvoicePart => ({
    channelIndex: part.channel_index,
    id: part.htlc_u64,
    amountMsat: part.amount_msat,
    amtToForwardMsat: part.amt_to_forward_msat,
    cltvExpiry: part.cltv_expiry,
  }));
  return {
    state: row.state,
    data: {
      paymentHash: row.payment_hash,
      paymentSecret: row.payment_secret ?? undefined,
      amountMsat: row.amount_msat ?? undefined,
      minFinalCltvExpiryDelta: row.min_final_cltv_expiry_delta,
      isHold: row.is_hold === 1,
      expiresAtMs: row.expires_ms ?? undefined,
      parts,
      totalMsat: row.total_msat ?? undefined,
      deadlineMs: row.deadline_ms ?? undefined,
      receivedMsat: row.received_msat ?? undefined,
      paidAtMs: row.paid_ms ?? undefined,
    },
    preimage: row.preimage.length === 0 ? undefined : row.preimage,
    partSecrets: new Map(partRows.map((part, index) => [htlcKey(parts[index] as InvoicePart), part.shared_secret])),
    invoice: readInvoice(row.invoice, secretsOf(row)),
    description: row.description ?? undefined,
    descriptionHash: row.description_hash ?? undefined,
    price: row.price === null ? undefined : (JSON.parse(row.price) as Conversion),
    createdAtMs: row.created_ms,
    tokenId: row.token_id ?? undefined,
    isTemporary: row.is_temporary === 1,
    isHidden: row.is_hidden === null ? undefined : row.is_hidden === 1,
    customRecords: row.custom_records === null ? [] : decode(rawTlvStream, row.custom_records),
  };
}
