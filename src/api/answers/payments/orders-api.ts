import { hexOf } from '../../../../protocols/hex.ts';
import { readFiatPrice } from '../../../common/input/prices.ts';
import { PaymentError } from '../../../lightning/payments/errors.ts';
import type { Order } from '../../../lightning/payments/receiving/orders.ts';
import type { InvoiceRecord } from '../../../lightning/payments/records.ts';
import { IN_ARCHIVE } from '../../../lightning/payments/storage/archived.ts';
import type { Input, NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError, invalidRequest } from '../../errors.ts';
import type { Token } from '../../tokens/token.ts';
import { renewedView } from '../inbound-warning.ts';
import { invoiceTermsOf } from './invoice-terms.ts';
import { defined } from './payment-views.ts';

/** People need some minutes with a wallet on their phone, and a price in another currency should not stand for long. */
const ORDER_SECONDS = 900;

type Terms = Omit<Input<'order'>, 'returnUrl' | 'cancelUrl'>;

/** The API's methods for orders. */
export function ordersApi(node: ApiNode): Pick<NodeApi, 'order' | 'showorder'> {
  const { payments, orders } = node;
  const view = async (
    { paymentHash, orderId, ...links }: Order,
    caller: Token | undefined,
  ): Promise<Output<'order'>> => ({
    orderId,
    ...defined(links),
    ...(await renewedView(node, payments.getInvoice(paymentHash), caller)),
  });

  /** Only one invoice has a label, and it gives that up only when nobody can pay it. So no label is paid twice. */
  async function invoiceFor(terms: Terms, tokenId: number | undefined): Promise<InvoiceRecord> {
    const { label, expirySeconds = ORDER_SECONDS } = terms;
    const before = label === undefined ? undefined : payments.invoiceLabelled(label);
    if (before !== undefined) {
      if (before.isTemporary !== true) throw taken(before, 'an invoice that is not an order');
      if (before.status !== 'expired' && before.status !== 'canceled') {
        if (asksTheSame(before, terms)) return before;
        throw taken(before, 'an order with another price or description');
      }
      await payments.setLabel(before.paymentHash, undefined);
    }
    const request = await invoiceTermsOf(node, { ...terms, expirySeconds });
    // Any visitor of a shop can cause orders, so unpaid ones must not pile up.
    return node.slots.inbound.createInvoice(defined({ isTemporary: true, tokenId, ...request }));
  }

  return {
    order: async ({ returnUrl, cancelUrl, ...terms }, caller) => {
      if (terms.amountMsat === undefined && terms.price === undefined)
        throw invalidRequest([{ field: 'amountMsat', message: 'expected an amount, or a price such as 2.50usd' }]);
      const { paymentHash } = await invoiceFor(terms, caller?.id).catch((error: unknown) => {
        // Another call with this label came at the same time, as after a double click.
        if (error instanceof PaymentError && error.code === 'label_taken') return invoiceFor(terms, caller?.id);
        throw error;
      });
      // After a crash before this line no buyer has seen the invoice, and a repeated call completes the order.
      const orderId = hexOf(node.options.randomBytes(16));
      return view(orders.add({ orderId, paymentHash, returnUrl, cancelUrl }), caller);
    },
    showorder: async ({ orderId }, caller) => {
      const order = orders.get(orderId);
      if (order !== undefined) return view(order, caller);
      const paymentHash = payments.archived.hashOfOrder(orderId);
      if (paymentHash !== undefined) {
        throw new ApiError('notFound', 'order_unknown', `the order was paid, and its record is ${IN_ARCHIVE}`, {
          details: { ...payments.archived.errorFor(['invoice'], paymentHash)?.details, orderId },
          hint: `\`zgrep ${orderId} archive/*.gz\` in the data folder shows the order`,
        });
      }
      const hint = 'an unpaid order is deleted an hour after it expired';
      throw new ApiError('notFound', 'order_unknown', 'no order has this id', { hint });
    },
  };
}

/** A buyer must not get a fuller cart for the payment of an earlier one. */
function asksTheSame(invoice: InvoiceRecord, { amountMsat, price, description = '' }: Terms): boolean {
  if ((invoice.description ?? '') !== description) return false;
  if (price === undefined) return invoice.amountMsat === amountMsat;
  const { amount, currency } = readFiatPrice(price);
  return amountMsat === undefined && invoice.price?.amount === amount && invoice.price.currency === currency;
}

const taken = ({ label, paymentHash }: InvoiceRecord, holder: string): ApiError =>
  new ApiError('conflict', 'label_taken', `the label ${JSON.stringify(label)} belongs to ${holder}`, {
    details: { paymentHash: hexOf(paymentHash) },
    hint: `choose another label, or cancel an open order with \`runnel cancelinvoice ${hexOf(paymentHash)}\``,
  });
