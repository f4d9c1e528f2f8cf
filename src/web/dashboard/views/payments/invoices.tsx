import { msatOf } from '../../../../common/short-amounts.ts';
import { zapIn, zapTitle } from '../../../../common/zap-description.ts';
import { HeldPayment, Refund } from '../../actions/invoice-actions.tsx';
import { LiveInvoice, Receive } from '../../actions/receive-actions.tsx';
import { currentClient } from '../../api/server.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { refundStatusOf } from '../../lib/refunds.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import { DialogButton, Result } from '../../ui/dialog.tsx';
import { Id } from '../../ui/id.tsx';
import { SequenceLink } from '../../ui/sequence-link.tsx';
import { Ago } from '../../ui/time.tsx';
import { InvoiceHtlcs } from './invoice-htlcs.tsx';
import { Listing } from './listing.tsx';
import { WhatFor } from './what-for.tsx';

export function Invoices() {
  const client = currentClient();
  return (
    <Listing
      title="Invoices"
      type="invoice"
      action={<Receive client={client} />}
      head={[
        'When',
        'Payment hash',
        'Description',
        { number: 'Amount' },
        { number: 'Paid' },
        'Status',
        'Invoice',
        'Messages',
      ]}
      load={async (page, abort) => {
        const { total, invoices } = await client.call('invoices', page, abort);
        return { total, items: invoices };
      }}
      row={(invoice) => <Row key={invoice.paymentHash} client={client} of={invoice} />}
    />
  );
}

function Row(props: { readonly client: NodeClient; readonly of: Output<'invoices'>['invoices'][number] }) {
  const { client, of } = props;
  const { paymentHash, createdAt, label, invoice, amountMsat, paidMsat, status } = of;
  const zap = zapIn(of.description);
  const description = zap === undefined ? of.description : zapTitle(zap);
  const amp = of.amp === true ? 'AMP invoice' : of.setId && 'AMP payment';
  const refundStatus = refundStatusOf(of);
  return (
    <tr>
      <td>
        <Ago timeMs={createdAt * 1_000} />
      </td>
      <th scope="row">
        <Id of={paymentHash} what="payment hash" />
      </th>
      <WhatFor
        isKeysend={invoice === undefined && amp === undefined}
        description={amp === undefined ? description : `${amp}${description ? `: ${description}` : ''}`}
        label={label}
        note={of.payerNote ?? of.message ?? (zap?.comment || undefined)}
      />
      <td class="number">{amountMsat === undefined ? 'any' : <Sat msat={msatOf(amountMsat)} />}</td>
      <td class="number">{paidMsat !== undefined && <Sat msat={msatOf(paidMsat)} />}</td>
      <td>
        <Status status={refundStatus ?? status} />
        {refundStatus !== undefined && (
          <>
            {' '}
            <Sat msat={msatOf(of.refundedMsat)} />
          </>
        )}
        <HeldPayment client={client} invoice={of} />
      </td>
      <td>
        {invoice !== undefined && (
          <>
            <Id of={invoice} what="invoice" />{' '}
            <DialogButton title="Invoice" button="Show">
              <Result>
                <LiveInvoice client={client} invoice={of} />
              </Result>
            </DialogButton>
          </>
        )}{' '}
        <InvoiceHtlcs of={of} /> <Refund client={client} invoice={of} />
      </td>
      <td>{status !== 'open' && amp === undefined && <SequenceLink paymentHash={paymentHash} />}</td>
    </tr>
  );
}
