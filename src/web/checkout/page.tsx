/** The whole page, which leads on by itself once the payment has arrived. */
import type { JSX } from 'preact';
import type { PageStart } from '../../sdk/checkout/payment-view.ts';
import { Card } from './card.tsx';
import { statusUrl, useView } from './use-view.ts';

/** The buyer sees "Paid" for this long. */
const PAUSE_MS = 1_500;

export const Page = (start: PageStart): JSX.Element =>
  start.paidRoute === undefined ? <OrderPage {...start} /> : <PaidRoutePage {...start} paidRoute={start.paidRoute} />;

function OrderPage({ view }: PageStart) {
  const shown = useView({ url: statusUrl(location.href) }, view, ({ returnUrl }) => {
    if (returnUrl !== undefined) setTimeout(() => location.replace(returnUrl), PAUSE_MS);
  });
  const back = shown.view?.returnUrl ?? shown.view?.cancelUrl;
  return (
    <Card {...shown} heading="h1">
      {back !== undefined && (
        <a class={shown.view?.status === 'open' ? 'back' : 'button primary'} href={back}>
          Back to the shop
        </a>
      )}
    </Card>
  );
}

function PaidRoutePage({
  view,
  paidRoute: { method, prefer = '' },
}: PageStart & Required<Pick<PageStart, 'paidRoute'>>) {
  const [url = ''] = location.href.split('#', 1);
  // Only a reload sends a form again. For a link, a reload might still count as coming from another site.
  const again = (): void => (method === 'GET' ? location.replace(url) : location.reload());
  const shown = useView({ url, method, headers: { prefer } }, view, ({ status }) => {
    if (status === 'paid') setTimeout(again, PAUSE_MS);
  });
  const status = shown.view?.status;
  return (
    <Card {...shown} heading="h1">
      {status !== 'open' && status !== 'paid' && (
        <button class="button primary" onClick={again}>
          {status === 'confirm' ? 'Continue' : 'Try again'}
        </button>
      )}
    </Card>
  );
}
