/** Offers an invoice as a QR code, as a link, as text and through WebLN, while there is time left. */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { qrPath } from '../../common/qr.ts';
import { timeLeftText } from './time-left.ts';

interface WebLN {
  enable(): Promise<unknown>;
  sendPayment(invoice: string): Promise<unknown>;
}

export function WaysToPay(props: { readonly invoice: string; readonly secondsLeft: number }): JSX.Element {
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
      setProblem('This browser lets no page copy. The invoice is selected, so that you can copy it yourself.');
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
