import { RunnelError } from '../../../../protocols/errors.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { isRefund, requestId } from '../../../../protocols/offer/invoice-request.ts';
import { invoiceForm } from '../../../../protocols/offer/invoice.ts';
import { offerId } from '../../../../protocols/offer/offer.ts';
import { fromText } from '../../../../protocols/offer/text.ts';
import { isBolt12 } from '../../../lightning/payments/in-turn-payments.ts';
import type { Output } from '../../contract.ts';
import type { requestFacts } from '../../contract/offer-fields.ts';

type RequestFacts = Pick<Output<'settleinvoice'>, keyof typeof requestFacts>;

/**
 * Returns what an invoice of BOLT 12 repeats of its request, and nothing for any other. This node has made or checked
 * the invoice before, so its signature is not checked again.
 */
export function requestFactsOf(text: string | undefined): RequestFacts {
  try {
    return isBolt12(text) ? factsOf(text) : {};
  } catch (error) {
    // The stored text is damaged. The rest of the record is still of use, and a turn may be waiting for its event.
    if (error instanceof RunnelError) return {};
    throw error;
  }
}

function factsOf(text: string): RequestFacts {
  const request = invoiceForm.having(invoiceForm.decode(fromText('lni', text)), 'invreqMetadata', 'invreqPayerId');
  const { offerIssuer: issuer, invreqPayerNote: payerNote, invreqQuantity: quantity } = request;
  return {
    ...(isRefund(request) ? { payoutId: hexOf(requestId(request)) } : { offerId: hexOf(offerId(request)) }),
    ...(issuer !== undefined && { issuer }),
    payerKey: hexOf(request.invreqPayerId),
    ...(payerNote !== undefined && { payerNote }),
    ...(quantity !== undefined && { quantity }),
  };
}
