/** Has the forms that pay. */
import { useSignal } from '@preact/signals';
import { msatOf } from '../../../common/short-amounts.ts';
import { ApiFailure } from '../api/failure.ts';
import { isForeign } from '../api/server.ts';
import type { NodeClient, Output } from '../api/types.ts';
import { isOnchain } from '../lib/payee.ts';
import { harmless, satText } from '../lib/text.ts';
import { may } from '../state/rights.ts';
import { Field } from '../ui/action.tsx';
import {
  countField,
  feeLimitField,
  msatField,
  optionalMsat,
  optionalText,
  quoteOfLink,
  satField,
  type Fields,
} from './fields.ts';
import { keysendQuote, paymentQuote, withdrawalQuote } from './quotes.ts';
import { FeeLimit, routeChoicesOf, RouteChoices } from './route-actions.tsx';
import { SpendAction } from './spend-action.tsx';
import type { Quote } from './spending.ts';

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
    <SpendAction
      client={client}
      needs="keysend"
      title={`Pay ${name} without an invoice`}
      button="Keysend"
      quote={(fields) =>
        keysendQuote(client, name, {
          nodeId,
          amountMsat: msatField(fields, 'amountSat'),
          maxFeeMsat: feeLimitField(fields),
        })
      }
    >
      <Field name="amountSat" label="Amount in sat" inputMode="decimal" isAmount required />
      <FeeLimit />
    </SpendAction>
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
    <SpendAction
      client={payer}
      title={`Pay an invoice of ${payeeName}`}
      button="Invoice and pay"
      quote={async (fields) => {
        const { invoice } = await payee.call('invoice', {
          amountMsat: msatField(fields, 'amountSat'),
          description: fields.description ?? '',
        });
        return paymentQuote(payer, { invoice });
      }}
    >
      <Field name="amountSat" label="Amount in sat" inputMode="decimal" isAmount required />
      <Field name="description" label="Description" value="from the dashboard" />
    </SpendAction>
  );
}

export function Send({ client }: { readonly client: NodeClient }) {
  return (
    <SpendAction
      client={client}
      needs="pay"
      title="Send"
      class="primary"
      hasReceipt
      quote={(fields) => quoteOf(client, fields)}
    >
      <SendFields client={client} />
    </SpendAction>
  );
}

async function quoteOf(client: NodeClient, typed: Fields): Promise<Quote> {
  const to = typed.to?.trim() ?? '';
  if (!isOnchain(to)) return quoteOfLink(typed, to, 'lightning', (fields) => lightningQuote(client, to, fields));
  if (!may('withdraw')) throw new ApiFailure('right_missing', 'a restricted token cannot pay on chain');
  return quoteOfLink(typed, to, 'chain', (fields) =>
    withdrawalQuote(client, { address: to, amountSat: satField(fields, 'amountSat') }),
  );
}

const HINTS: Readonly<Record<string, string>> = {
  amount_missing: 'fill in the amount',
  invoice_needs_amp: 'allow it under “Route and AMP”',
};

function lightningQuote(client: NodeClient, to: string, fields: Fields): Promise<Quote> {
  return paymentQuote(client, {
    invoice: to,
    amountMsat: optionalMsat(fields, 'amountSat'),
    maxFeeMsat: feeLimitField(fields),
    ...routeChoicesOf(fields),
    payerNote: optionalText(fields, 'payerNote'),
    ...(optionalText(fields, 'quantity') && { quantity: countField(fields, 'quantity') }),
  }).catch((error: unknown) => {
    // The node's hint names an option of the command line.
    if (!(error instanceof ApiFailure) || !(error.code in HINTS)) throw error;
    throw new ApiFailure(error.code, error.message, HINTS[error.code]);
  });
}

/** Shows the fields that fit what was pasted. */
function SendFields({ client }: { readonly client: NodeClient }) {
  const to = useSignal('');
  const read = useSignal<Output<'decode'> | undefined>(undefined);
  const decode = async (text: string): Promise<void> => {
    const invoice = text.trim();
    to.value = invoice;
    read.value = undefined;
    const decoded = /ln|keyauth/i.test(invoice)
      ? await client.call('decode', { invoice }).catch(() => undefined)
      : undefined;
    if (to.value === invoice) read.value = decoded;
  };
  const offer = read.value?.kind === 'offer' ? read.value : undefined;
  const [link, code] = read.value !== undefined && 'advice' in read.value ? [read.value] : [undefined, read.value];
  const { amountMsat, description } = code ?? {};
  const advice = link?.kind === 'payLink' || link?.kind === 'lnurl' ? undefined : link?.advice;
  const usual = description
    ? `For “${harmless(description, 80)}”`
    : 'An invoice, an offer, a Lightning address, a bitcoin address or a bitcoin: URI.';
  const asked = `The payee asks for ${satText(msatOf(amountMsat))}${offer?.quantityMax ? ' per item' : ''}, so leave this empty.`;
  return (
    <>
      <Field
        name="to"
        label="To"
        required
        hint={advice === undefined ? usual : `This is ${advice.replaceAll('`', '')}.`}
        onText={(text) => void decode(text)}
      />
      <Field
        name="amountSat"
        label="Amount in sat"
        inputMode="decimal"
        isAmount
        hint={amountMsat === undefined ? 'Only needed if the payee has not set an amount.' : asked}
      />
      {offer?.quantityMax !== undefined && (
        <Field
          name="quantity"
          label="Quantity"
          value="1"
          inputMode="numeric"
          hint={offer.quantityMax === '0' ? 'Any number.' : `At most ${offer.quantityMax}.`}
        />
      )}
      {(offer !== undefined || /^[^?]*(?:@|lnurl)/i.test(to.value)) && (
        <Field name="payerNote" label="Note" hint="The payee sees it." />
      )}
      {!isOnchain(to.value) && <FeeLimit />}
      {!isOnchain(to.value) && !isForeign(client) && <RouteChoices />}
    </>
  );
}
