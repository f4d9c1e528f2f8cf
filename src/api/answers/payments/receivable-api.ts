import { maxOf, minOf, type Msat } from '../../../../protocols/units.ts';
import { isBolt12 } from '../../../lightning/payments/desk.ts';
import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { invalidRequest } from '../../errors.ts';
import { isAllowed } from '../../rights.ts';
import { renewedView } from '../inbound-warning.ts';
import { findHash } from '../refs/find-hash.ts';

/** Keeps two digits, so that payers who are told the limit do not see each payment that the node gets. */
function roundedDown(amountMsat: Msat): Msat {
  const unit = 10n ** BigInt(Math.max(0, amountMsat.toString().length - 2));
  return amountMsat - (amountMsat % unit);
}

/** The API's methods that say what the node can receive, and keep an invoice payable. */
export const receivableApi = (node: ApiNode): Pick<NodeApi, 'receivable' | 'renewinvoice'> => ({
  receivable: async (_, caller) => {
    const { channels, purchase } = await node.slots.inbound.receivable();
    const ranges = [channels, purchase].filter((range) => typeof range === 'object');
    const details = isAllowed(caller, ['read']) && {
      ...(channels && { channels }),
      ...(typeof purchase === 'string' ? { purchaseProblem: purchase } : { purchase }),
    };
    if (ranges.length === 0) return { ...details };
    const minMsat = ranges.map((range) => range.minMsat).reduce(minOf);
    const last = ranges.reduce((a, b) => (b.maxMsat > a.maxMsat ? b : a));
    return { minMsat, maxMsat: maxOf(last.minMsat, roundedDown(last.maxMsat)), ...details };
  },
  renewinvoice: async ({ paymentHash }, caller) => {
    const invoice = node.payments.getInvoice(findHash(node.payments, 'invoice', paymentHash));
    if (invoice.invoice === undefined || isBolt12(invoice.invoice))
      throw invalidRequest([{ field: 'paymentHash', message: 'expected the payment hash of an invoice of BOLT 11' }]);
    return renewedView(node, invoice, caller);
  },
});
