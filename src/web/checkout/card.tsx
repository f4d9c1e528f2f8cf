/** Shows what is to be paid, and how the payment stands. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { formatMsat } from '../../common/amounts.ts';
import { qrPath } from '../../common/qr.ts';
import type { PaymentView } from '../../sdk/checkout/payment-view.ts';
import { localPrice } from './local-price.ts';
import { timeLeftText } from './time-left.ts';
import type { Shown } from './use-view.ts';

const STATUS: Readonly<Record<PaymentView['status'], string>> = {
  open: 'Waiting for your payment',
  paid: 'Paid. Thank you!',
  expired: 'This invoice has expired. Nothing was charged.',
  canceled: 'This payment was canceled. Nothing was charged.',
  confirm: 'You came here from another site, so your credit is spent only if you continue.',
  noCookies: 'Please allow cookies for this site. A cookie records what you have paid for.',
  unavailable: 'Payments are not possible at the moment. Please try again in a minute.',
};

const UNPAYABLE =
  'The shop cannot receive this payment at the moment, and has been notified. The QR code will appear here once the shop is ready.';

interface CardProps extends Shown {
  readonly heading: 'h1' | 'h2';
  readonly children?: ComponentChildren;
}

export function Card({ view, isLost, heading: Heading, children }: CardProps): JSX.Element {
  const { status, shop, description, amountMsat, price, note, invoice, unpayable, secondsLeft = 0 } = view ?? {};
  const state = unpayable ? UNPAYABLE : status ? STATUS[status] : 'Loading …';
  const sat = amountMsat && formatMsat(BigInt(amountMsat));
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
      <p role="status">{isLost ? 'The shop is not responding. This page keeps trying.' : state}</p>
      {children}
    </section>
  );
}

// Offers an invoice as a QR code, as a link, as text and through WebLN, while there is time left.

interface WebLN {
  enable(): Promise<unknown>;
  sendPayment(invoice: string): Promise<unknown>;
}

function WaysToPay(props: { readonly invoice: string; readonly secondsLeft: number }): JSX.Element {
  const { invoice } = props;
  const link = `lightning:${invoice}`;
  const { size, path } = useMemo(() => qrPath(link), [link]);
  const secondsLeft = useCountdown(props.secondsLeft);
  const [problem, setProblem] = useState('');
  const [isCopied, setCopied] = useState(false);
  const text = useRef<HTMLInputElement>(null);
  // An extension may add its provider late. The countdown draws this again, and so finds it.
  const { webln } = window as { readonly webln?: WebLN };

  /** What the wallet answers does not count: only the shop's node knows whether it was paid. */
  async function payWith(wallet: WebLN): Promise<void> {
    setProblem('');
    try {
      await wallet.enable();
      await wallet.sendPayment(invoice);
    } catch (error) {
      setProblem(`Your wallet reports: ${error instanceof Error ? error.message : String(error)}`);
    }
  }

  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(invoice);
      setCopied(true);
      setTimeout(() => setCopied(false), 3_000);
    } catch {
      text.current?.select();
      setProblem('This browser blocks automatic copying. The invoice is selected, so that you can copy it yourself.');
    }
  }

  return (
    <>
      <div class="ways">
        {webln && (
          <button class="button primary" onClick={() => void payWith(webln)}>
            Pay with browser wallet
          </button>
        )}
        <a class={webln ? 'button' : 'button primary'} href={link}>
          Open in wallet
        </a>
        <svg class="qr" role="img" aria-label="QR code of the invoice" viewBox={`0 0 ${size} ${size}`}>
          <path fill="#fff" d={`M0 0h${size}v${size}H0z`} />
          <path fill="#000" d={path} />
        </svg>
        <p class="muted">
          Scan with a Lightning wallet · <span role="timer">{timeLeftText(secondsLeft)}</span>
        </p>
      </div>
      <div class="copy">
        <input ref={text} aria-label="Invoice" readOnly value={invoice} onFocus={() => text.current?.select()} />
        <button class="button" aria-live="polite" onClick={() => void copy()}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      </div>
      {problem && <p role="alert">{problem}</p>}
    </>
  );
}

/** Counts down from the server's latest figure, also while the server cannot be reached. */
function useCountdown(seconds: number): number {
  const endMs = useMemo(() => Date.now() + seconds * 1_000, [seconds]);
  const [, tick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => tick(Date.now()), 500);
    return () => clearInterval(timer);
  }, []);
  return Math.max(0, Math.ceil((endMs - Date.now()) / 1_000));
}
