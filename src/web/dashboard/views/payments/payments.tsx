import { useSignal } from '@preact/signals';
import { isPayeeHidden } from '../../../../api/hidden-payee.ts';
import { successText } from '../../../../api/success-text.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { Send } from '../../actions/payment-actions.tsx';
import { hrefOf } from '../../api/location.ts';
import { currentClient, implementationOf, nameOfNode } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { shortId } from '../../lib/text.ts';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import { Ago } from '../../ui/time.tsx';
import { Listing } from './listing.tsx';
import { WhatFor } from './what-for.tsx';

export function Payments() {
  const client = currentClient();
  const showsTransfers = useSignal(false);
  const transfers = showsTransfers.value;
  return (
    <Listing
      key={transfers}
      title={transfers ? 'Transfers' : 'Payments'}
      type="payment"
      action={
        <>
          {implementationOf(client.name) === undefined && (
            <button type="button" onClick={() => (showsTransfers.value = !transfers)}>
              {transfers ? 'Show payments' : 'Show transfers'}
            </button>
          )}
          <Send client={client} />
        </>
      }
      head={[
        'When',
        'Payment',
        'Description',
        'To',
        { number: 'Amount' },
        { number: 'Fee' },
        { number: 'Attempts' },
        'Status',
      ]}
      load={async (page, abort) => {
        const { total, payments } = await client.call('payments', { ...page, ...(transfers && { transfers }) }, abort);
        return { total, items: payments };
      }}
      row={(payment) => <Row key={payment.paymentHash} of={payment} />}
    />
  );
}

function Row({ of }: { readonly of: Output<'payments'>['payments'][number] }) {
  const { paymentHash, createdAt, destination, description, label, keysend, amountMsat, feeMsat, attempts, status } =
    of;
  return (
    <tr>
      <td>
        <Ago timeMs={createdAt * 1_000} />
      </td>
      <th scope="row">
        <a class="mono" href={hrefOf({ view: 'payment', id: paymentHash })}>
          {shortId(paymentHash)}
        </a>
      </th>
      <WhatFor isKeysend={keysend} description={description} label={label} note={successText(of)} />
      {isPayeeHidden(of) ? <td class="muted">hidden</td> : <td title={destination}>{nameOfNode(destination)}</td>}
      <td class="number">
        <Sat msat={msatOf(amountMsat)} />
      </td>
      <td class="number">
        <Sat msat={msatOf(feeMsat)} />
      </td>
      <td class="number">{attempts.length}</td>
      <td>
        <Status status={status} />
      </td>
    </tr>
  );
}
