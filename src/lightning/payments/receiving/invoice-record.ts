import type { InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import type { TakenPart } from '../../../../machines/invoice/invoice.ts';
import { heldMsatOf, lateHeightOf } from '../../../../machines/invoice/rules.ts';
import { deriveChild } from '../../../../protocols/onion/amp.ts';
import type { InvoiceDetails, InvoiceHtlcRecord, InvoiceRecord, InvoiceStatus } from '../records.ts';
import type { StoredInvoice } from '../storage/invoice-store.ts';

const STATUS: Readonly<Record<InvoiceState, InvoiceStatus>> = {
  open: 'open',
  collecting: 'accepted',
  held: 'accepted',
  // We have released the preimage, so the invoice counts as paid while its HTLCs are still being removed.
  settling: 'paid',
  paid: 'paid',
  expired: 'expired',
  cancelled: 'canceled',
  lost: 'canceled',
};

/**
 * Returns the invoice status that the API reports. A partly paid hold invoice is reported as `open`. Reporting it as
 * `accepted` would be unsafe, because that status may prompt the owner to deliver the goods.
 */
export const statusOf = ({ state, data }: Pick<StoredInvoice, 'state' | 'data'>): InvoiceStatus =>
  state === 'collecting' && data.isHold ? 'open' : STATUS[state];

/** Returns the invoice as the API and the events show it. */
export function invoiceRecord(stored: StoredInvoice): InvoiceRecord {
  const { state, data, preimage, invoice, description, createdAtMs, tokenId, isTemporary, customRecords } = stored;
  const { paymentHash, amountMsat, isHold, parts, expiresAtMs, paidAtMs, receivedMsat } = data;
  const status = statusOf(stored);
  return {
    paymentHash,
    addIndex: stored.addIndex,
    settleIndex: stored.settleIndex,
    status,
    invoice,
    description,
    descriptionHash: stored.descriptionHash,
    tokenId,
    isTemporary,
    isHidden: stored.isHidden,
    hasOwnHints: stored.hasOwnHints,
    amp: data.amp,
    htlcs: htlcRecords(stored),
    customRecords,
    amountMsat,
    price: stored.price,
    isHold,
    held: state === 'held' ? { amountMsat: heldMsatOf(parts), cancelHeight: lateHeightOf(parts) } : undefined,
    createdAtMs,
    expiresAtMs,
    paidAtMs,
    receivedMsat,
    preimage: status === 'paid' && data.amp === undefined ? preimage : undefined,
  };
}

/** Adds to `record` the terms of the stored invoice that it lacks. */
export const invoiceDetails = ({ data, preimage, isHidden }: StoredInvoice, record: InvoiceRecord): InvoiceDetails => ({
  secretPreimage: data.amp === undefined ? preimage : undefined,
  paymentSecret: isHidden === undefined ? data.paymentSecret : undefined,
  finalCltvDelta: data.minFinalCltvExpiryDelta,
  totalMsat: data.totalMsat,
  ...record,
});

function htlcRecords({ state, data: { taken, parts, paidAtMs }, preimage: root }: StoredInvoice): InvoiceHtlcRecord[] {
  const isHeld = state === 'collecting' || state === 'held';
  const htlcs: readonly TakenPart[] = isHeld ? parts : (taken ?? []);
  return htlcs.map(({ channelIndex, id, amountMsat, cltvExpiry, accepted, isLost, amp, customRecords }) => {
    const status = isHeld ? 'accepted' : isLost === true ? 'lost' : 'settled';
    const preimage = status === 'settled' && amp && root ? deriveChild(root, amp).preimage : undefined;
    return {
      channelIndex,
      id,
      amountMsat,
      cltvExpiry,
      status,
      resolvedAtMs: status === 'settled' ? paidAtMs : undefined,
      amp: amp && { paymentHash: amp.paymentHash, childIndex: amp.childIndex, preimage },
      ...(accepted && { accepted }),
      ...(customRecords && { customRecords }),
    };
  });
}
