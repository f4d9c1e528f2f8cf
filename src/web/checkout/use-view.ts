/** Follows a payment by asking the server. Short requests pass every proxy, and a lost one loses nothing. */
import { useEffect, useState } from 'preact/hooks';
import type { PaymentView } from '../../sdk/checkout/payment-view.ts';

const INTERVAL_MS = 1_000;
const RETRY_MS = 2_000;
const TIMEOUT_MS = 12_000;

export interface Shown {
  readonly view: PaymentView | undefined;
  /** True while the server gives no status. */
  readonly isLost: boolean;
}

type Source = RequestInit & { readonly url: string };

export function statusUrl(pageUrl: string): string {
  const { origin, pathname } = new URL(pageUrl, location.href);
  return `${origin}${pathname.replace(/\/$/, '')}/status`;
}

/** Asks until the payment is no longer open, and then calls `onEnd` once. */
export function useView(source: Source, first: PaymentView | undefined, onEnd: (view: PaymentView) => void): Shown {
  const [shown, show] = useState<Shown>({ view: first, isLost: false });
  useEffect(() => {
    const leaving = new AbortController();
    void (async () => {
      let view = first;
      while (view === undefined || view.status === 'open') {
        const answer = await ask(source);
        if (leaving.signal.aborted) return;
        view = answer === undefined ? view : { ...view, unpayable: undefined, ...answer };
        show({ view, isLost: answer === undefined });
        if (answer === undefined) await pause(RETRY_MS);
        else if (answer.status === 'open') await pause(INTERVAL_MS);
      }
      onEnd(view);
    })();
    return () => leaving.abort();
  }, []);
  return shown;
}

async function ask({ url, ...init }: Source): Promise<PaymentView | undefined> {
  try {
    const response = await fetch(url, { cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS), ...init });
    const view = (await response.json()) as PaymentView;
    // The app or a proxy may answer with an error of its own that has such a field.
    return ['open', 'paid', 'expired', 'canceled', 'noCookies'].includes(view.status) ? view : undefined;
  } catch {
    return undefined;
  }
}

/** The pause ends early when the buyer comes back from the wallet app, since a hidden page's timers are slow. */
function pause(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', end);
      resolve();
    };
    const timer = setTimeout(end, delayMs);
    document.addEventListener('visibilitychange', end);
  });
}
