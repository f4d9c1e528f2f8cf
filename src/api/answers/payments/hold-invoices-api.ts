import { bytesOf } from '../../../../protocols/hex.ts';
import type { PaymentHub } from '../../../lightning/payments/hub.ts';
import type { NodeApi } from '../../contract.ts';
import { findHash } from '../refs/find-hash.ts';
import { invoiceTermsOf, type PricingParts } from './invoice-terms.ts';
import { defined, invoiceView, newInvoiceView } from './payment-views.ts';

/** The parts of a node that these methods use. */
export interface HoldInvoicesApiParts extends PricingParts {
  readonly payments: Pick<PaymentHub, 'cancelInvoice' | 'createInvoice' | 'searchHashes' | 'settleInvoice'>;
}

/** The API's methods for invoices whose owner decides how they end. */
export const holdInvoicesApi = ({
  payments,
  rates,
}: HoldInvoicesApiParts): Pick<NodeApi, 'holdinvoice' | 'settleinvoice' | 'cancelinvoice'> => ({
  holdinvoice: async ({ paymentHash, holdBlocks, ...input }, caller) => {
    const hold = {
      ...(paymentHash !== undefined && { paymentHash: bytesOf(paymentHash) }),
      ...(holdBlocks !== undefined && { blocks: holdBlocks }),
    };
    const terms = await invoiceTermsOf({ rates }, input);
    return newInvoiceView(await payments.createInvoice(defined({ hold, tokenId: caller?.id, ...terms })));
  },
  settleinvoice: async ({ paymentHash, preimage }, caller) =>
    invoiceView(
      await payments.settleInvoice(
        findHash(payments, 'invoice', paymentHash),
        preimage === undefined ? undefined : bytesOf(preimage),
        caller?.id,
      ),
    ),
  cancelinvoice: async ({ paymentHash }) =>
    invoiceView(await payments.cancelInvoice(findHash(payments, 'invoice', paymentHash))),
});
