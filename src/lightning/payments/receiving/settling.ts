import { equals } from 'uint8arrays';
import { isSetLost } from '../../../../machines/invoice/rules.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { PaymentError } from '../errors.ts';
import type { InvoiceStatus, PaymentsNotice } from '../records.ts';
import { hashKey, type StoredInvoice } from '../storage/invoice-store.ts';
import type { ChannelDirectory } from '../switch/directory.ts';
import { statusOf } from './invoice-record.ts';
import type { LiveInvoice } from './live-invoice.ts';

/**
 * Returns the preimage for settling a hold invoice: `given`, or else the stored preimage. Throws `PaymentError` if the
 * preimage is missing or does not match the payment hash.
 */
export function preimageFor({ data, preimage }: StoredInvoice, given: Uint8Array | undefined): Uint8Array {
  const paymentHash = hashKey(data.paymentHash);
  if (given !== undefined && !equals(sha256(given), data.paymentHash)) {
    const message = 'the preimage does not belong to this invoice: its SHA-256 is another payment hash';
    throw new PaymentError('preimage_wrong', message, { paymentHash });
  }
  if (data.amp !== undefined)
    throw new PaymentError('invoice_not_accepted', 'AMP payments settle automatically', { paymentHash });
  const known = given ?? preimage;
  if (known === undefined) {
    const message = 'expected the preimage: this node does not have it, since the invoice was made with its hash only';
    throw new PaymentError('preimage_missing', message, { paymentHash });
  }
  return known;
}

export const isPaid = ({ actor }: LiveInvoice): boolean => statusOf(actor) === 'paid';

/** Returns whether a channel close has made it unsafe to settle the invoice's pending HTLCs. */
export const isLost = ({ actor }: LiveInvoice, directory: Pick<ChannelDirectory, 'lossOf'>): boolean =>
  isSetLost(
    actor.data.parts.map((part) => directory.lossOf(part)),
    actor.state === 'held',
  );

export const lossNotice = ({ key, actor }: LiveInvoice, amountMsat: Msat): PaymentsNotice => ({
  type: 'loss',
  key: `invoice/${key}`,
  isCertain: true,
  paymentHash: actor.data.paymentHash,
  amountMsat,
  reason: 'an HTLC that paid an invoice was returned to the payer on chain',
});

const WHY: Readonly<Record<InvoiceStatus, string>> = {
  open: 'the full payment has not arrived yet',
  accepted: 'it is not a hold invoice, so it settles automatically',
  paid: 'it is paid',
  expired: 'it has expired, and nobody has paid it',
  canceled:
    'it is canceled, and any held payment was returned to the payer or was lost in a force close: do not deliver',
};

/** Creates the error for an attempt to settle an invoice that has no accepted payment. */
export function notAccepted(invoice: StoredInvoice): PaymentError {
  const status = statusOf(invoice);
  const paymentHash = hashKey(invoice.data.paymentHash);
  return new PaymentError('invoice_not_accepted', `the invoice cannot be settled: ${WHY[status]}`, {
    paymentHash,
    status,
  });
}

/**
 * Creates the error for an attempt to settle a hold invoice while our chain tip is stale. We refuse because the HTLC
 * may already have expired. If we settled, the payer could learn the preimage and still take the funds back through the
 * HTLC's timeout.
 */
export const chainOld = (): PaymentError =>
  new PaymentError('chain_old', 'this node lacks the latest blocks, so the payment may have expired already');
