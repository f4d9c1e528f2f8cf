/** Makes invoices, and shows one until it is paid. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { formatPrice, formatRate } from '../../../common/currencies.ts';
import { msatOf } from '../../../common/short-amounts.ts';
import { timeLeftText } from '../../checkout/time-left.ts';
import { isForeign } from '../api/server.ts';
import type { NodeClient, Output } from '../api/types.ts';
import { harmless, nameOr, satText } from '../lib/text.ts';
import { nowMs } from '../state/clock.ts';
import { may } from '../state/rights.ts';
import { Check, Field, FormAction } from '../ui/action.tsx';
import { Sat } from '../ui/amount.tsx';
import { Badge } from '../ui/badge.tsx';
import { Scannable } from '../ui/code.tsx';
import { Problem, Warnings } from '../ui/states.tsx';
import { useLoader } from '../ui/use-loader.ts';
import { amountOrPrice, countField, listField, optionalText, type Fields } from './fields.ts';
import { Arrivals, DepositNote } from './wallet-actions.tsx';

type Invoice = Output<'invoices'>['invoices'][number];

/** Suggests a price only if the node has exchange rates. */
export function AmountOrPrice({ client }: { readonly client: NodeClient }) {
  const info = useLoader(
    'rates',
    async (abort) => (may('getinfo') ? client.call('getinfo', {}, abort) : undefined),
    () => false,
  ).data.value;
  const units = info?.hasRates === true ? 'In sat, or a price such as 2.50usd.' : 'In sat.';
  return <Field name="amount" label="Amount" isAmount hint={`${units} If empty, the payer chooses.`} />;
}

export function Receive({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      needs="invoice"
      title="Receive"
      class="primary"
      submit="Create invoice"
      act={async (fields) => {
        const terms = { ...amountOrPrice(fields), description: fields.description ?? '' };
        const link =
          fields.onchain === undefined ? undefined : await client.call('receive', { withoutOffer: true, ...terms });
        const made = link ?? (await client.call('invoice', { ...terms, ...furtherTerms(fields) }));
        const named =
          made.hidden === false
            ? "The invoice reveals this node's id, since no peer can introduce a blinded path."
            : undefined;
        return (
          <LiveInvoice
            client={client}
            invoice={made}
            link={link}
            warnings={[
              made.jit && priceNotice(made.jit),
              made.inboundWarning,
              made.reserveWarning,
              link?.addressWarning,
              named,
            ]}
          />
        );
      }}
    >
      <AmountOrPrice client={client} />
      <Field name="description" label="Description" hint="The payer sees it." />
      {!isForeign(client) && <Ways />}
    </FormAction>
  );
}

const furtherTerms = (fields: Fields) => ({
  ...(fields.blind !== undefined && { blind: true }),
  ...(fields.amp !== undefined && { amp: true }),
  ...(optionalText(fields, 'delta') && { finalCltvDelta: countField(fields, 'delta') }),
  routeHints: listField(fields, 'hints'),
  preimage: optionalText(fields, 'preimage'),
});

function priceNotice({ provider, alias, priceMsat, feePpm }: NonNullable<Output<'invoice'>['jit']>): string {
  const share = feePpm === undefined ? '' : `${feePpm / 10_000} % of the amount, and at least `;
  return `This payment buys a channel from ${nameOr(alias, provider)}, which deducts ${share}${satText(msatOf(priceMsat))}.`;
}

/** `receive` takes none of the further terms, so each choice hides the other. */
function Ways() {
  const [isOnchain, isBlind] = [useSignal(false), useSignal(false)];
  return (
    <>
      {may('receive') && !isBlind.value && (
        <Check name="onchain" state={isOnchain}>
          Also accept a payment on chain
        </Check>
      )}
      {!isOnchain.value && (
        <Check name="blind" state={isBlind}>
          Hide this node behind blinded paths
        </Check>
      )}
      {!isOnchain.value && (
        <details class="more-fields">
          <summary>Advanced</summary>
          <Check name="amp">Accept any number of AMP payments</Check>
          <Field
            name="hints"
            label="Route hints"
            hint="Your channels, or node:channel:base:ppm:delta. Join hops with +."
          />
          <Field name="delta" label="Final CLTV delta" inputMode="numeric" hint="24 to 1032 blocks." />
          <Field name="preimage" label="Preimage" hint="32 random bytes in hex." />
        </details>
      )}
    </>
  );
}

/** Not every implementation in a cluster has an event for each change of an invoice. */
const REFRESH_MS = 5_000;

const OUTCOMES: Readonly<Record<Exclude<Invoice['status'], 'open'>, string>> = {
  paid: '✓ Paid',
  accepted: 'The payment is held',
  expired: 'Expired',
  canceled: 'Canceled',
};

/** Shows an invoice's QR code as long as it can be paid, and then how it ended. */
export function LiveInvoice(props: {
  readonly client: NodeClient;
  readonly invoice: Invoice;
  /** This URI of BIP 321 holds the invoice and an address. */
  readonly link?: Pick<Output<'receive'>, 'uri' | 'address' | 'depositNote'> | undefined;
  readonly warnings?: readonly (string | undefined)[];
}) {
  const { client, link, warnings = [] } = props;
  const { paymentHash, invoice = '', description = '', amountMsat, price, expiresAt } = props.invoice;
  const loader = useLoader(
    paymentHash,
    (abort) => client.call('invoices', { paymentHash }, abort),
    (event) => event.type === 'invoice' && [event.paymentHash, event.ampInvoice].includes(paymentHash),
    REFRESH_MS,
  );
  const latest = loader.data.value?.invoices[0] ?? props.invoice;
  const { status: reported, hold, paidMsat, liquidityFeeMsat, refundedMsat = '0' } = latest;
  // An ordinary invoice is accepted from its first part on, and the payer may never send the rest.
  const status = reported === 'accepted' && hold !== true ? 'open' : reported;
  const shownMsat = status === 'paid' ? paidMsat : amountMsat;
  return (
    <>
      <div class="asked">
        <p class="sum">{shownMsat === undefined ? 'Any amount' : <Sat msat={msatOf(shownMsat)} />}</p>
        {liquidityFeeMsat !== undefined && (
          <p class="muted">of which you spent {satText(msatOf(liquidityFeeMsat))} on the new channel</p>
        )}
        {refundedMsat !== '0' && <p class="muted">you refunded {satText(msatOf(refundedMsat))}, fees included</p>}
        {price !== undefined && (
          <p class="muted">
            {formatPrice(price)}, at {formatRate(price)} per bitcoin
          </p>
        )}
        <p class="wrap">{harmless(description, 1_300)}</p>
      </div>
      {status === 'open' && (
        <>
          <Warnings texts={warnings} />
          {link === undefined ? (
            <Scannable scheme="lightning:" text={invoice} what="invoice" />
          ) : (
            <Scannable text={link.uri} what="link" />
          )}
        </>
      )}
      <div role="status" class="asked">
        {status === 'open' ? (
          <>
            <Badge tone="busy">
              {latest.amp === true
                ? `Payments so far: ${(loader.data.value?.total ?? 1) - 1}`
                : 'Waiting for the payment'}
            </Badge>
            {expiresAt !== undefined && <Countdown endMs={expiresAt * 1_000} />}
          </>
        ) : (
          <p class={`ending ending-${status}`}>{OUTCOMES[status]}</p>
        )}
        {link !== undefined && <Arrivals client={client} address={link.address} />}
      </div>
      <DepositNote text={link?.depositNote} />
      {loader.failure.value !== undefined && <Problem failure={loader.failure.value} />}
    </>
  );
}

function Countdown({ endMs }: { readonly endMs: number }) {
  const now = useSignal(nowMs());
  useEffect(() => {
    const timer = setInterval(() => (now.value = nowMs()), 1_000);
    return () => clearInterval(timer);
  }, [now]);
  return (
    <p class="muted" role="timer" aria-live="off">
      {timeLeftText(Math.max(0, Math.ceil((endMs - now.value) / 1_000)))}
    </p>
  );
}
