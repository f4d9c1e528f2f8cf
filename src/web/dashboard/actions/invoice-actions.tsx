/** Settles, cancels and refunds invoices. */

import { formatMsat } from '../../../common/amounts.ts';
import { msatOf } from '../../../common/short-amounts.ts';
import { ApiFailure } from '../api/failure.ts';
import { isForeign, nameOfNode } from '../api/server.ts';
import type { NodeClient, Output } from '../api/types.ts';
import { refundableMsat, refundStatusOf } from '../lib/refunds.ts';
import { Field, FormAction } from '../ui/action.tsx';
import { optionalMsat, type Fields } from './fields.ts';
import { decodedInvoice } from './quotes.ts';
import { SpendAction } from './spend-action.tsx';
import type { Quote } from './spending.ts';

type Invoice = Output<'invoices'>['invoices'][number];

/** Shows how much a hold invoice holds and until when, with the owner's two choices. Otherwise shows nothing. */
export function HeldPayment({ client, invoice }: { readonly client: NodeClient; readonly invoice: Invoice }) {
  const { paymentHash, heldMsat, cancelHeight } = invoice;
  if (heldMsat === undefined) return null;
  const amount = formatMsat(msatOf(heldMsat));
  return (
    <>
      <small class="muted">
        {' '}
        {amount} held; will be canceled at block {cancelHeight}{' '}
      </small>
      <FormAction
        title={`Settle the payment of ${amount}`}
        needs="settleinvoice"
        button="Settle"
        submit="Settle"
        act={async ({ preimage = '' }) => {
          const given = preimage.trim();
          await client.call('settleinvoice', { paymentHash, ...(given !== '' && { preimage: given }) });
          return `${amount} received`;
        }}
      >
        <Field
          name="preimage"
          label="Preimage"
          hint="Only needed if you supplied the payment hash when creating the invoice."
        />
      </FormAction>{' '}
      <FormAction
        title={`Cancel the payment of ${amount}`}
        needs="cancelinvoice"
        button="Cancel"
        submit="Fail the payment"
        isDangerous
        act={async () => {
          await client.call('cancelinvoice', { paymentHash });
          return 'The invoice is canceled';
        }}
      >
        <p>The payer gets the payment back, and nobody can pay this invoice any more.</p>
      </FormAction>
    </>
  );
}

/** Offers to refund a paid invoice to an invoice that the payer has created. */
export function Refund({ client, invoice: sale }: { readonly client: NodeClient; readonly invoice: Invoice }) {
  if (sale.status !== 'paid' || isForeign(client)) return null;
  const leftMsat = refundableMsat(sale);
  const quote = async (fields: Fields): Promise<Quote> => {
    const invoice = fields.invoice?.trim() ?? '';
    const amountMsat = optionalMsat(fields, 'amountSat') ?? leftMsat.toString();
    if (msatOf(amountMsat) > leftMsat)
      throw new ApiFailure('invalid_input', `expected at most ${formatMsat(leftMsat)}`);
    const { payee, amountMsat: askedMsat } = await decodedInvoice(client, invoice);
    const total = formatMsat(msatOf(amountMsat));
    return {
      method: 'refund',
      input: { paymentHash: sale.paymentHash, invoice, amountMsat },
      facts: {
        'Refund of': sale.description,
        To: payee && nameOfNode(payee),
        'Amount of the invoice': askedMsat && formatMsat(msatOf(askedMsat)),
        'Total with fees, at most': total,
      },
      warnings: [],
      confirm: `Refund at most ${total}`,
    };
  };
  // A refund in flight already counts as refunded. Only the button is hidden then, so that the open dialog stays.
  return (
    <SpendAction
      client={client}
      needs="refund"
      title="Refund a payment"
      button="Refund …"
      class={refundStatusOf(sale) === 'refunded' ? 'absent' : undefined}
      quote={quote}
    >
      <Field
        name="invoice"
        label="The payer's invoice"
        required
        hint="Ask the payer for an invoice without an amount."
      />
      <Field
        name="amountSat"
        label="Amount in sat"
        inputMode="decimal"
        isAmount
        hint={`If empty: ${formatMsat(leftMsat)}. The routing fee is deducted from this amount.`}
      />
    </SpendAction>
  );
}
