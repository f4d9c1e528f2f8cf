/** Finds the invoice that an incoming HTLC pays, or creates the record of a keysend payment or of an AMP set. */
import { equals } from 'uint8arrays';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { MAX_WAITING_AMP_HTLCS } from '../../../../machines/invoice/amp.ts';
import type { InvoicePart } from '../../../../machines/invoice/invoice.ts';
import type { AmpRecord } from '../../../../protocols/onion/amp.ts';
import type { FinalPayload } from '../../../../protocols/onion/payload.ts';
import { sumOf } from '../../../../protocols/units.ts';
import { encode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../../../../protocols/wire/tlv.ts';
import type { Archived } from '../storage/archived.ts';
import type { HtlcUse } from '../switch/accepted-htlcs.ts';
import { ampInvoiceHash, ampReceiptHash, isAmpInvoiceSecret } from './amp-ids.ts';
import { ampSet, spontaneousInvoice, substituteHash, type LiveInvoice } from './live-invoice.ts';

/** A received HTLC whose onion ends at this node. */
export interface FinalHtlc {
  readonly channelIndex: number;
  readonly htlc: HtlcDetails;
  readonly payload: FinalPayload;
  readonly sharedSecret: Uint8Array;
}

export interface KnownInvoices {
  readonly find: (paymentHash: Uint8Array) => LiveInvoice | undefined;
  readonly archived: Pick<Archived, 'invoice'>;
}

export function partOf({ channelIndex, htlc, payload }: FinalHtlc, nowMs: number, blockHeight: number): InvoicePart {
  const { id, amountMsat, cltvExpiry, paymentHash } = htlc;
  const { amtToForwardMsat, amp } = payload;
  const part = { channelIndex, id, amountMsat, cltvExpiry, amtToForwardMsat, accepted: { atMs: nowMs, blockHeight } };
  return amp === undefined
    ? part
    : { amp: { paymentHash, rootShare: amp.rootShare, childIndex: amp.childIndex }, ...part };
}

/** The HTLCs of one payment may bring this many bytes of custom records, which is more than 25 full onions hold. */
export const MAX_RECORD_BYTES = 32_768;

const bytesOfRecords = (records: readonly RawRecord[] = []): Uint8Array => encode(rawTlvStream, records);

/** Adds the HTLC's custom records to its part. Returns undefined if the invoice has no room for them. */
export function withRecords(
  part: InvoicePart,
  { customRecords = [] }: FinalPayload,
  invoice: LiveInvoice,
): InvoicePart | undefined {
  if (customRecords.length + invoice.customRecords.length === 0) return part;
  const bytes = bytesOfRecords(customRecords);
  if (equals(bytes, bytesOfRecords(invoice.customRecords))) return part;
  const kept = invoice.actor.data.parts.reduce((sum, each) => sum + bytesOfRecords(each.customRecords).length, 0);
  return kept + bytes.length > MAX_RECORD_BYTES ? undefined : { customRecords, ...part };
}

/** Returns the invoice whose statechart decides about the HTLC, or undefined if the HTLC must be failed. */
export function invoiceFor(
  { htlc, payload }: Pick<FinalHtlc, 'htlc' | 'payload'>,
  known: KnownInvoices,
  nowMs: number,
): LiveInvoice | undefined {
  if (payload.amp !== undefined) return setFor(payload.amp, payload, known, nowMs);
  const { find, archived } = known;
  const named = find(htlc.paymentHash);
  const substitute = named ? substituteHash(named, payload) : archived.invoice(htlc.paymentHash)?.substituteHash;
  const invoice = substitute === undefined ? named : find(substitute);
  if (invoice !== undefined) return invoice;
  // The preimage of an archived invoice is public, so anybody could reuse that preimage in a keysend payment.
  if (archived.invoice(substitute ?? htlc.paymentHash)) return undefined;
  return spontaneousInvoice(htlc.paymentHash, payload, nowMs, substitute);
}

/**
 * The HTLC's own payment hash plays no part here. If we failed an incomplete set at once because an invoice has that
 * hash, a node that forwards a payment could find out whether we are its payee.
 */
function setFor(
  { setId }: AmpRecord,
  { paymentData, customRecords = [] }: FinalPayload,
  { find, archived }: KnownInvoices,
  createdAtMs: number,
): LiveInvoice | undefined {
  if (paymentData === undefined) return undefined;
  const { paymentSecret } = paymentData;
  const isSpontaneous = !isAmpInvoiceSecret(paymentSecret);
  const invoice = isSpontaneous ? undefined : find(ampInvoiceHash(paymentSecret));
  if (!isSpontaneous && (invoice?.actor.state !== 'open' || invoice.actor.data.amp?.kind !== 'invoice'))
    return undefined;
  const receiptHash = ampReceiptHash(setId);
  if (archived.invoice(receiptHash)) return undefined;
  return find(receiptHash) ?? ampSet({ setId, paymentSecret, customRecords, createdAtMs }, invoice);
}

/** Says what an HTLC is for. `find` returns its invoice. */
export function useOf(payload: FinalPayload, find: () => LiveInvoice | undefined): HtlcUse {
  const { amtToForwardMsat, paymentData, keysendPreimage, amp } = payload;
  const hasInvoice = amp ? paymentData && isAmpInvoiceSecret(paymentData.paymentSecret) : keysendPreimage === undefined;
  const purpose = hasInvoice ? 'invoice' : 'spontaneous';
  if (paymentData === undefined) return { purpose };
  const { state, data } = find()?.actor ?? {};
  const earlierParts = state === 'collecting' ? (data?.parts ?? []) : [];
  const isShort = sumOf(earlierParts.map((part) => part.amtToForwardMsat)) + amtToForwardMsat < paymentData.totalMsat;
  return { purpose, earlierParts, isUndecided: isShort && (state === 'open' || state === 'collecting') };
}

/** Returns whether the channel has as many HTLCs of incomplete AMP sets as we hold: at most half of its slots. */
export function isCrowded(invoices: Iterable<LiveInvoice>, channelIndex: number, numSlots: number): boolean {
  let count = 0;
  for (const { actor } of invoices)
    if (actor.state === 'collecting' && actor.data.amp !== undefined)
      count += actor.data.parts.filter((part) => part.channelIndex === channelIndex).length;
  return count >= Math.min(MAX_WAITING_AMP_HTLCS, numSlots / 2);
}
