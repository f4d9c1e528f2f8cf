import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
/** Makes payments and invoices. */
import { localTime } from '../../../common/local-time.ts';
import { formatGroupedMsat, msatOf } from '../../../common/short-amounts.ts';
import { ApiFailure } from '../api/failure.ts';
import type { NodeClient } from '../api/types.ts';
import type { Output } from '../api/types.ts';
import { harmless } from '../lib/text.ts';
import { Field, FormAction } from '../ui/action.tsx';
import { Sat } from '../ui/amount.tsx';
import { Id } from '../ui/id.tsx';
import { Facts } from '../ui/panel.tsx';
import { countField, msatField, optionalMsat } from './fields.ts';
import { warned } from './reserve.ts';

/** Returns the message for a finished payment. Throws if the payment failed. */
function outcomeOf({ status, amountMsat, feeMsat, failure, finishedAt, alreadyPaid }: Output<'payment'>): string {
  if (status === 'failed')
    throw new ApiFailure(
      failure?.code ?? 'payment_failed',
      `the payment failed: ${failure?.message ?? 'no reason is known'}`,
    );
  const amount = `${formatGroupedMsat(msatOf(amountMsat))} sat`;
  if (status === 'inFlight') return `${amount} are still in flight: do not pay again before the payment has ended`;
  if (alreadyPaid === true && finishedAt !== undefined)
    return `This invoice was paid before, ${localTime(finishedAt * 1_000)}. Nothing was sent now`;
  return `${amount} paid, for a fee of ${formatGroupedMsat(msatOf(feeMsat))} sat`;
}

export function Keysend({
  client,
  nodeId,
  name,
}: {
  readonly client: NodeClient;
  readonly nodeId: string;
  readonly name: string;
}) {
  return (
    <FormAction
      title={`Pay ${name} without an invoice`}
      button="Keysend"
      submit="Pay"
      act={async (fields) =>
        outcomeOf(await client.call('keysend', { nodeId, amountMsat: msatField(fields, 'amountSat') }))
      }
    >
      <Field name="amountSat" label="Amount in sat" inputMode="decimal" required />
    </FormAction>
  );
}

/** Lets one node of a cluster make an invoice and another one pay it. */
export function InvoiceAndPay(props: {
  readonly payer: NodeClient;
  readonly payee: NodeClient;
  readonly payeeName: string;
}) {
  const { payer, payee, payeeName } = props;
  return (
    <FormAction
      title={`Pay an invoice of ${payeeName}`}
      button="Invoice and pay"
      submit="Pay"
      act={async (fields) => {
        const { invoice = '' } = await payee.call('invoice', {
          amountMsat: msatField(fields, 'amountSat'),
          description: fields.description ?? '',
        });
        return outcomeOf(await payer.call('pay', { invoice }));
      }}
    >
      <Field name="amountSat" label="Amount in sat" inputMode="decimal" required />
      <Field name="description" label="Description" value="from the dashboard" />
    </FormAction>
  );
}

export function PayInvoice({ client }: { readonly client: NodeClient }) {
  // Whoever submits the form again after a lost answer must not pay an offer twice. So a key lasts until an answer comes.
  const unanswered = useRef(new Map<string, string>());
  return (
    <FormAction
      title="Pay an invoice"
      class="primary"
      submit="Pay"
      act={async (fields) => {
        const amountMsat = optionalMsat(fields, 'amountSat');
        const invoice = (fields.invoice ?? '').trim();
        const terms = {
          invoice,
          ...(amountMsat !== undefined && { amountMsat }),
          ...(fields.quantity?.trim() && { quantity: countField(fields, 'quantity') }),
          ...(fields.payerNote && { payerNote: fields.payerNote }),
        };
        const name = JSON.stringify(terms);
        const idempotencyKey = unanswered.current.get(name) ?? crypto.getRandomValues(new Uint32Array(4)).join('-');
        unanswered.current.set(name, idempotencyKey);
        const payment = await client.call('pay', { ...terms, idempotencyKey });
        if (payment.status !== 'inFlight') unanswered.current.delete(name);
        return outcomeOf(payment);
      }}
    >
      <InvoiceField client={client} />
      <Field
        name="amountSat"
        label="Amount in sat"
        inputMode="decimal"
        hint="Only for an invoice or offer that names none."
      />
    </FormAction>
  );
}

/** Shows what an invoice says before it is paid. */
function InvoiceField({ client }: { readonly client: NodeClient }) {
  const read = useSignal<Output<'decode'> | undefined>(undefined);
  const last = useRef('');
  const decode = async (text: string): Promise<void> => {
    const invoice = text.trim();
    last.current = invoice;
    const decoded = invoice === '' ? undefined : await client.call('decode', { invoice }).catch(() => undefined);
    if (last.current === invoice) read.value = decoded;
  };
  return (
    <>
      <Field
        name="invoice"
        label="Invoice"
        required
        hint="It begins with ln. An offer (lno1…) works too."
        onText={(text) => void decode(text)}
      />
      {read.value !== undefined && <InvoiceFacts invoice={read.value} />}
      {read.value?.kind === 'offer' && <OfferFields offer={read.value} />}
    </>
  );
}

/** Shows the fields that a payer may add to an offer. */
function OfferFields({ offer: { quantityMax } }: { readonly offer: { readonly quantityMax?: string | undefined } }) {
  const hint = `The amount above is for one item.${quantityMax === '0' ? '' : ` At most ${quantityMax}.`}`;
  return (
    <>
      {quantityMax !== undefined && (
        <Field name="quantity" label="Quantity" value="1" inputMode="numeric" hint={hint} />
      )}
      <Field name="payerNote" label="Note" hint="The issuer of the offer sees it." />
    </>
  );
}

function InvoiceFacts({ invoice }: { readonly invoice: Output<'decode'> }) {
  const { amountMsat, payee, description, expired } = invoice;
  // A key that is made for the invoice alone signs one of BOLT 11 with blinded paths.
  const isThrowaway = 'routeHints' in invoice && invoice.blindedPaths !== undefined;
  const expiresAt = 'routeHints' in invoice ? invoice.createdAt + invoice.expirySeconds : invoice.expiresAt;
  return (
    <Facts
      pairs={{
        Amount: amountMsat === undefined ? openAmountText(invoice) : <Sat msat={msatOf(amountMsat)} />,
        To: payee === undefined || isThrowaway ? 'a hidden node' : <Id of={payee} what="node id" />,
        'What for': harmless(description ?? '', 200),
        [expired ? 'Expired' : 'Until']: expiresAt === undefined ? 'no end' : localTime(expiresAt * 1_000),
      }}
    />
  );
}

function openAmountText(invoice: Output<'decode'>): string {
  const price = 'routeHints' in invoice ? undefined : invoice.price;
  if (price === undefined) return 'up to you';
  return `${price.amount} of the smallest unit of ${harmless(price.currency, 8)}: name what that is in sat`;
}

export function MakeInvoice({ client }: { readonly client: NodeClient }) {
  const made = useSignal<string | undefined>(undefined);
  return (
    <>
      <FormAction
        title="Make an invoice"
        submit="Make"
        act={async (fields) => {
          const amountMsat = optionalMsat(fields, 'amountSat');
          const answer = await client.call('invoice', {
            ...(fields.blind !== undefined && { blind: true }),
            description: fields.description ?? '',
            ...(amountMsat !== undefined && { amountMsat }),
          });
          const { invoice, hidden } = warned(answer);
          made.value = invoice;
          return hidden === false
            ? 'The invoice is made, but it names this node: no peer can hide it'
            : 'The invoice is made';
        }}
      >
        <Field
          name="amountSat"
          label="Amount in sat"
          inputMode="decimal"
          hint="Leave it empty to let the payer choose."
        />
        <Field name="description" label="Description" hint="The payer sees it." />
        <label class="check">
          <input type="checkbox" name="blind" /> Hide this node behind blinded paths
        </label>
      </FormAction>
      {made.value !== undefined && (
        <p class="made" role="status">
          <Id of={made.value} what="invoice" />
        </p>
      )}
    </>
  );
}
