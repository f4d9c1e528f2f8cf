/** Decodes the rows of the tables `invoices` and `invoice_parts`. */
import { equals } from 'uint8arrays';
import type { AmpTerms } from '../../../../machines/invoice/amp.ts';
import { invoiceMachine, type InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import type { InvoicePart } from '../../../../machines/invoice/invoice.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { deriveChild } from '../../../../protocols/onion/amp.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { decode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream } from '../../../../protocols/wire/tlv.ts';
import { InvalidValue } from '../../../common/storage/damaged-rows.ts';
import { checkColumns, isDecimal, RowReader, stateOf } from '../../../common/storage/row-reader.ts';
import type { Conversion } from '../../rates/rate.ts';
import { ampReceiptHash } from '../receiving/amp-ids.ts';
import { htlcKey } from '../switch/htlc-key.ts';
import { readInvoice, type InvoiceSecrets } from './compact-texts.ts';
import type { StoredInvoice } from './invoice-store.ts';
import { ampPartCodec, readTakenParts } from './taken-parts.ts';

export interface InvoiceRow {
  readonly payment_hash: Uint8Array;
  readonly add_index: number | null;
  readonly settle_index: number | null;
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
  readonly taken_parts: string | null;
  readonly has_own_hints: number | null;
  readonly is_amp_invoice: number | null;
  readonly amp_set_id: Uint8Array | null;
  readonly amp_invoice: Uint8Array | null;
}

interface PartRow {
  readonly channel_index: number;
  readonly htlc_u64: bigint;
  readonly amount_msat: Msat;
  readonly amt_to_forward_msat: Msat;
  readonly cltv_expiry: number;
  readonly shared_secret: Uint8Array;
  readonly accepted_ms: number | null;
  readonly accepted_height: number | null;
  readonly amp: Uint8Array | null;
  readonly custom_records: Uint8Array | null;
}

/** Only an invoice in one of these states has HTLCs. */
export const WITH_PARTS: readonly InvoiceState[] = ['collecting', 'held', 'settling'];

export const invoiceRows = new RowReader<InvoiceRow, StoredInvoice>({
  table: 'invoices',
  key: ['payment_hash'],
  formats: { state: stateOf(invoiceMachine) },
  decode(row, database) {
    const sql = 'SELECT * FROM invoice_parts WHERE payment_hash = ?';
    const parts = WITH_PARTS.includes(row.state) ? database.all<PartRow>(sql, row.payment_hash) : [];
    if (row.state === 'held' && parts.length === 0) throw new InvalidValue('its HTLCs are missing');
    for (const part of parts) checkColumns(part);
    const stored = fromRows(row, parts);
    checkPreimages(row, stored.data.parts);
    return stored;
  },
});

/** A channel would refuse to fulfill an HTLC with a wrong preimage. */
function checkPreimages(row: InvoiceRow, parts: readonly InvoicePart[]): void {
  const isWrong = ({ amp }: InvoicePart): boolean =>
    amp === undefined || !equals(deriveChild(row.preimage, amp).paymentHash, amp.paymentHash);
  if (row.amp_set_id !== null && row.state === 'settling' && parts.some(isWrong))
    throw new InvalidValue('its root does not yield the preimages of its HTLCs');
  const mayBePaid = (row.state === 'open' || parts.length > 0) && row.invoice !== null && row.preimage.length > 0;
  if (mayBePaid && !equals(sha256(row.preimage), row.payment_hash))
    throw new InvalidValue('its preimage does not match its payment hash');
}

function ampTermsOf(row: InvoiceRow): AmpTerms | undefined {
  if (row.amp_set_id === null) return row.is_amp_invoice === 1 ? { kind: 'invoice' } : undefined;
  if (!equals(ampReceiptHash(row.amp_set_id), row.payment_hash))
    throw new InvalidValue('its set id does not match its payment hash');
  return { kind: 'set', setId: row.amp_set_id, invoiceHash: row.amp_invoice ?? undefined };
}

export function readPrice(text: string): Conversion {
  const price = JSON.parse(text) as Conversion;
  const hasSource = typeof price.source === 'string' && Number.isSafeInteger(price.timeMs) && price.timeMs >= 0;
  if (isDecimal(price.amount) && isDecimal(price.rate) && /^[A-Z]{3}$/.test(price.currency) && hasSource) return price;
  throw new InvalidValue('its price is invalid');
}

const secretsOf = (row: InvoiceRow): InvoiceSecrets => ({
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
    ...(part.accepted_ms !== null && { accepted: { atMs: part.accepted_ms, blockHeight: part.accepted_height ?? 0 } }),
    ...(part.amp !== null && { amp: decode(ampPartCodec, part.amp) }),
    ...(part.custom_records !== null && { customRecords: decode(rawTlvStream, part.custom_records) }),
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
      taken: readTakenParts(row.taken_parts, row.created_ms),
      amp: ampTermsOf(row),
    },
    addIndex: row.add_index ?? undefined,
    settleIndex: row.settle_index ?? undefined,
    preimage: row.preimage.length === 0 ? undefined : row.preimage,
    partSecrets: new Map(partRows.map((part, index) => [htlcKey(parts[index] as InvoicePart), part.shared_secret])),
    invoice: readInvoice(row.invoice, secretsOf(row)),
    description: row.description ?? undefined,
    descriptionHash: row.description_hash ?? undefined,
    price: row.price === null ? undefined : readPrice(row.price),
    createdAtMs: row.created_ms,
    tokenId: row.token_id ?? undefined,
    isTemporary: row.is_temporary === 1,
    isHidden: row.is_hidden === null ? undefined : row.is_hidden === 1,
    hasOwnHints: row.has_own_hints === 1 || undefined,
    customRecords: row.custom_records === null ? [] : decode(rawTlvStream, row.custom_records),
  };
}
