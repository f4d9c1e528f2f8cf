import { hexOf } from '../../../../protocols/hex.ts';
import type { InvoiceHtlcRecord, InvoiceRecord } from '../../../lightning/payments/records.ts';
import type { Output } from '../../contract.ts';
import { isAllowed } from '../../rights.ts';
import type { Token } from '../../tokens/token.ts';
import type { OwnChannels } from '../reads.ts';
import { channelReader, namesOf } from './forwards-api.ts';
import { invoiceView, seconds } from './payment-views.ts';

type InvoiceView = Output<'settleinvoice'>;

/** Returns a function that shows invoices with their HTLCs. Only a caller who may read learns the node's channels. */
export function invoiceViewer(node: OwnChannels, caller?: Token): (invoice: InvoiceRecord) => InvoiceView {
  if (!isAllowed(caller, ['read'])) return invoiceView;
  const channelAt = channelReader(node);
  function htlcView(htlc: InvoiceHtlcRecord): NonNullable<InvoiceView['htlcs']>[number] {
    const { channelIndex, id, amountMsat, cltvExpiry, status, accepted, resolvedAtMs, amp } = htlc;
    return {
      ...namesOf(channelAt(channelIndex)),
      htlcId: id,
      amountMsat,
      cltvExpiry,
      status,
      ...(accepted && { acceptHeight: accepted.blockHeight, acceptedAt: seconds(accepted.atMs) }),
      ...(resolvedAtMs !== undefined && { resolvedAt: seconds(resolvedAtMs) }),
      ...(amp && { paymentHash: hexOf(amp.paymentHash), childIndex: amp.childIndex }),
      ...(amp?.preimage && { preimage: hexOf(amp.preimage) }),
    };
  }
  return (invoice) => {
    const view = invoiceView(invoice);
    return invoice.htlcs.length === 0 ? view : { ...view, htlcs: invoice.htlcs.map(htlcView) };
  };
}
