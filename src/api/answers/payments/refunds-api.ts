import { refundAmountsOf } from '../../../common/paid-amount.ts';
import type { PaymentHub } from '../../../lightning/payments/hub.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { NodeNames } from '../reads.ts';
import { findHash } from '../refs/find-hash.ts';
import { defined, paymentView } from './payment-views.ts';

/** The parts of a node that this method uses. */
export interface RefundsApiParts extends NodeNames {
  readonly payments: Pick<PaymentHub, 'getInvoice' | 'refund' | 'searchHashes'>;
}

/** The API's method that gives back what an invoice received. */
export const refundsApi = (node: RefundsApiParts): Pick<NodeApi, 'refund'> => ({
  refund: async ({ paymentHash: digits, ...request }, caller): Promise<Output<'refund'>> => {
    const { payments } = node;
    const paymentHash = findHash(payments, 'invoice', digits, caller?.id);
    const payment = await payments.refund({ ...defined(request), paymentHash }, caller?.id);
    return { ...paymentView(payment, node), ...refundAmountsOf(payments.getInvoice(paymentHash)) };
  },
});
