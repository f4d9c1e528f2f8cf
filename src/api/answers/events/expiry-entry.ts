import { encodeJson } from '../../../../protocols/json.ts';
import { ORDER_EXPIRED, type NewEntry } from '../../../lightning/feed/money-feed.ts';
import type { PaymentHub } from '../../../lightning/payments/hub.ts';
import type { Order } from '../../../lightning/payments/orders.ts';
import { invoiceView } from '../payments/payment-views.ts';

/** An expired order is soon deleted, so its entry has a copy. The invoice's text is long, and of no use any more. */
export function expiryEntry(payments: Pick<PaymentHub, 'getInvoice'>, { orderId, paymentHash }: Order): NewEntry {
  const { invoice: _text, ...view } = invoiceView(payments.getInvoice(paymentHash));
  return { type: ORDER_EXPIRED, subject: paymentHash, snapshot: encodeJson({ orderId, ...view }) };
}
