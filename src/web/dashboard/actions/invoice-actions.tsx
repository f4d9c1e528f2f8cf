import { formatMsat } from '../../../common/amounts.ts';
/** Settles and cancels invoices. */
import { msatOf } from '../../../common/short-amounts.ts';
import type { NodeClient, Output } from '../api/types.ts';
import { Field, FormAction } from '../ui/action.tsx';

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
        {amount} held; canceled at block {cancelHeight}{' '}
      </small>
      <FormAction
        title={`Take the ${amount}`}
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
          hint="Only needed if the invoice was made with a payment hash of yours."
        />
      </FormAction>{' '}
      <FormAction
        title={`Give back the ${amount}`}
        needs="cancelinvoice"
        button="Cancel"
        submit="Give back"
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
