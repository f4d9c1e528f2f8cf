/** Shows what is to be paid, and how the payment stands. */
import type { ComponentChildren, JSX } from 'preact';
import { formatGroupedMsat } from '../../common/short-amounts.ts';
import type { PaymentView } from '../../sdk/checkout/payment-view.ts';
import { localPrice } from './local-price.ts';
import type { Shown } from './use-view.ts';
import { WaysToPay } from './ways-to-pay.tsx';

const STATUS: Readonly<Record<PaymentView['status'], string>> = {
  open: 'Waiting for your payment',
  paid: 'Paid. Thank you!',
  expired: 'The time to pay is over. Nothing was charged.',
  canceled: 'This payment was canceled. Nothing was charged.',
  confirm: 'You came here from another site, so your credit is spent only if you continue.',
  noCookies: 'Please allow cookies for this site. A cookie keeps what you have paid for.',
  unavailable: 'Payments are not possible at the moment. Please try again in a minute.',
};

const UNPAYABLE =
  'The shop cannot receive this payment at the moment, and has been told. This page shows the code as soon as it can.';

interface CardProps extends Shown {
  readonly heading: 'h1' | 'h2';
  readonly children?: ComponentChildren;
}

export function Card({ view, isLost, heading: Heading, children }: CardProps): JSX.Element {
  const { status, shop, description, amountMsat, price, note, invoice, unpayable, secondsLeft = 0 } = view ?? {};
  const state = unpayable ? UNPAYABLE : status ? STATUS[status] : 'Loading …';
  const sat = amountMsat && `${formatGroupedMsat(BigInt(amountMsat))} sat`;
  return (
    <section class={`card ${unpayable ? 'unavailable' : (status ?? '')}`} part="card">
      {view?.playMoney && <p class="play-money">Play money: not real bitcoin</p>}
      <div>
        {shop && <p class="shop">{shop}</p>}
        <Heading>{description || 'Payment'}</Heading>
      </div>
      {sat && (
        <div>
          <p class="amount">{price ? localPrice(price) : sat}</p>
          {price && <p class="muted">{sat}</p>}
        </div>
      )}
      {note && status !== 'paid' && <p class="muted">{note}</p>}
      {status === 'open' && invoice && !unpayable && <WaysToPay invoice={invoice} secondsLeft={secondsLeft} />}
      {status === 'paid' && (
        <svg class="tick" viewBox="0 0 24 24" aria-hidden="true">
          <circle cx="12" cy="12" r="11" />
          <path d="m7 12.5 3.5 3.5 6.5-7.5" />
        </svg>
      )}
      <p role="status">{isLost ? 'The shop does not answer. This page keeps trying.' : state}</p>
      {children}
    </section>
  );
}
