import { formatPrice } from '../../../../common/currencies.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { amountOrPrice, optionalText } from '../../actions/fields.ts';
import { AmountOrPrice } from '../../actions/receive-actions.tsx';
import { currentClient } from '../../api/server.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { harmless, satText } from '../../lib/text.ts';
import { Check, Field, FormAction } from '../../ui/action.tsx';
import { Sat } from '../../ui/amount.tsx';
import { Status } from '../../ui/badge.tsx';
import { Scannable } from '../../ui/code.tsx';
import { DialogButton, Result } from '../../ui/dialog.tsx';
import { Ago } from '../../ui/time.tsx';
import { Listing } from './listing.tsx';

type Offer = Output<'offers'>['offers'][number];

export function Offers() {
  const client = currentClient();
  return (
    <Listing
      title="Offers"
      empty="No offers yet. A BOLT 12 offer is a reusable payment code, for example for a tip jar."
      type="offer"
      action={<NewOffer client={client} />}
      head={[
        'Description',
        { number: 'Price' },
        { number: 'Payments' },
        { number: 'Received' },
        'Created',
        'Status',
        'Actions',
      ]}
      load={async (page, abort) => {
        const { total, offers } = await client.call('offers', page, abort);
        return { total, items: offers };
      }}
      row={(offer) => <Row key={offer.offerId} client={client} of={offer} />}
    />
  );
}

function NewOffer({ client }: { readonly client: NodeClient }) {
  return (
    <FormAction
      needs="offer"
      title="New offer"
      class="primary"
      submit="Create offer"
      act={async (fields) => {
        const terms = { description: optionalText(fields, 'description'), singleUse: fields.singleUse !== undefined };
        return <OfferCode of={await client.call('offer', { ...amountOrPrice(fields), ...terms })} />;
      }}
    >
      <AmountOrPrice client={client} />
      <Field name="description" label="Description" hint="Payers see it. An offer with an amount needs one." />
      <Check name="singleUse">Accept only one payment</Check>
    </FormAction>
  );
}

const askedText = ({ amountMsat, price }: Offer): string =>
  amountMsat !== undefined ? satText(msatOf(amountMsat)) : price ? formatPrice(price) : 'Any amount';

function OfferCode({ of }: { readonly of: Offer }) {
  return (
    <>
      <div class="asked">
        <p class="sum">{askedText(of)}</p>
        <p class="wrap">{harmless(of.description ?? '')}</p>
      </div>
      <Scannable scheme="lightning:" text={of.offer} what="offer" />
    </>
  );
}

function Row({ client, of }: { readonly client: NodeClient; readonly of: Offer }) {
  const { offerId, uses, receivedMsat, createdAt, status } = of;
  const name = harmless(of.description || of.label || 'no description', 80);
  return (
    <tr>
      <th scope="row" class="long">
        {name}
      </th>
      <td class="number">{askedText(of)}</td>
      <td class="number">{uses}</td>
      <td class="number">
        <Sat msat={msatOf(receivedMsat)} />
      </td>
      <td>
        <Ago timeMs={createdAt * 1_000} />
      </td>
      <td>
        <Status status={status} />
      </td>
      <td>
        {status === 'active' && (
          <div class="buttons in-row">
            <DialogButton title="Offer" button="Show">
              <Result>
                <OfferCode of={of} />
              </Result>
            </DialogButton>
            <FormAction
              needs="disableoffer"
              title={`Disable the offer “${name}”?`}
              button="Disable …"
              submit="Disable"
              isDangerous
              act={async () => {
                await client.call('disableoffer', { offerId });
                return 'The offer is disabled';
              }}
            >
              <p>Nobody can pay it any more, wherever its code is printed. This cannot be undone.</p>
            </FormAction>
          </div>
        )}
      </td>
    </tr>
  );
}
