import { bytesOf } from '../../../../protocols/hex.ts';
import type { NodeApi } from '../../../api/contract.ts';
import type { PaymentHub } from '../../../lightning/payments/hub.ts';
import { findHash } from '../refs/find-hash.ts';
import { defined, invoiceView, newInvoiceView } from './payment-views.ts';

/** The parts of a node that these methods use. */
export interface HoldInvoicesApiParts {
  readonly payments: Pick<PaymentHub, 'cancelInvoice' | 'createInvoice' | 'searchHashes' | 'settleInvoice'>;
}

/** The API's methods for invoices whose owner decides how they end. */
export const holdInvoicesApi = ({
  payments,
}: HoldInvoicesApiParts): Pick<NodeApi, 'holdinvoice' | 'settleinvoice' | 'cancelinvoice'> => ({
  holdinvoice: async ({ paymentHash, holdBlocks, descriptionHash, ...terms }, caller) => {
    const hold = {
      ...(paymentHash !== undefined && { paymentHash: bytesOf(paymentHash) }),
      ...(holdBlocks !== undefined && { blocks: holdBlocks }),
    };
    return newInvoiceView(
      await payments.createInvoice({
        ...defined(terms),
        ...defined({
          tokenId: caller?.id,
          descriptionHash: descriptionHash === undefined ? undefined : bytesOf(descriptionHash),
        }),
        hold,
      }),
    );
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
