import { archivedSaleOf } from '../../../common/archived-sale.ts';
import type { Gate } from '../../../common/runtime/gate.ts';
import { PaymentError } from '../../../lightning/payments/errors.ts';
import type { PaymentService } from '../../../lightning/payments/payment-service.ts';
import type { Slots } from '../../../lightning/slots.ts';
import type { BillStatus, Cashier } from './cashier.ts';

/** A guest has a week to pay. */
const EXPIRY_SECONDS = 7 * 86_400;

interface Payee {
  readonly payments: Pick<PaymentService, 'createInvoice' | 'getInvoice' | 'cancelInvoice'>;
  readonly slots: Pick<Slots, 'inbound'>;
  readonly gate: Gate;
}

/** Returns the cashier that takes payments by the invoices of a node. */
export function nodeCashier({ payments, slots, gate }: Payee): Cashier {
  return {
    async bill(priceMsat, description) {
      const request = { amountMsat: priceMsat, description, expirySeconds: EXPIRY_SECONDS };
      const made = await payments.createInvoice(request);
      const { invoice = '', paymentHash } = made;
      slots.inbound.handedOut(made);
      await gate.passed();
      return { priceMsat, invoice, paymentHash };
    },

    statusOf(paymentHash): BillStatus {
      try {
        const { status, paidAtMs } = payments.getInvoice(paymentHash);
        if (status === 'paid' && paidAtMs !== undefined) return { status, paidAtMs };
        return { status: status === 'expired' || status === 'canceled' ? 'void' : 'open' };
      } catch (error) {
        const paidAtMs = archivedSaleOf(error)?.paidAtMs;
        if (paidAtMs !== undefined) return { status: 'paid', paidAtMs };
        // The node may have been restored from its seed since, or may be another one.
        if (error instanceof PaymentError && error.code === 'invoice_unknown') return { status: 'void' };
        throw error;
      }
    },

    async cancel(paymentHash) {
      await payments.cancelInvoice(paymentHash);
      await gate.passed();
    },
  };
}
