/** Makes the page on which a person pays, for orders and for the paywall. Its script is in src/web/checkout. */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { RunnelError } from '../../../protocols/errors.ts';
import { escapeMarkup } from '../../common/markup.ts';
import type { Output } from '../../features/all/contract.ts';
import type { Answer } from '../paywall/admission/answer.ts';
import type { PageStart, PaymentView } from './payment-view.ts';

/** An open page asks for its status once a second. These limits are for a minute. */
export const STATUS_LIMITS = { perClient: 1_200, inAll: 30_000 };

const PRIVATE = { 'cache-control': 'no-store', 'x-accel-expires': '0', 'x-content-type-options': 'nosniff' };

let built: { readonly text: string; readonly hash: string } | undefined;

/** Returns the script of the page and the web component. It lies in `dist`, also if this file runs uncompiled. */
export function checkoutScript(): NonNullable<typeof built> {
  if (built !== undefined) return built;
  const file = ['checkout', 'dist/checkout']
    .map((folder) => new URL(`../../../${folder}/element.js`, import.meta.url))
    .find((url) => existsSync(url));
  if (file === undefined) {
    const advice = 'mark `runnel` as external in your bundler, or run npm run build in a checkout';
    throw new RunnelError('not_compiled', `the script of the payment page is missing: ${advice}`);
  }
  const text = readFileSync(file, 'utf8');
  return (built = { text, hash: createHash('sha256').update(text).digest('base64') });
}

/** The page has its script inside, since a paywall answers at no address but that of the paid route. */
export function pageAnswer(status: number, start: PageStart, headers: Answer['headers'] = {}): Answer {
  const { text, hash } = checkoutScript();
  const { shop, invoice, unpayable, returnUrl, status: state } = start.view ?? {};
  const link = (url: string, name: string): string => `<a href="${escapeMarkup(url)}">${escapeMarkup(name)}</a>`;
  let plain = `This payment is ${state ?? 'unavailable'}.`;
  if (invoice !== undefined) plain = `Pay this invoice, then reload the page: ${link(`lightning:${invoice}`, invoice)}`;
  if (unpayable) plain = 'The shop cannot receive this payment at the moment. Reload the page in a minute.';
  if (returnUrl !== undefined) plain += ` ${link(returnUrl, 'Back to the shop')}`;
  if (state === 'confirm') plain = link('', 'Continue with your credit');
  return {
    status,
    headers: {
      'content-type': 'text/html; charset=utf-8',
      'content-security-policy': `default-src 'none'; script-src 'sha256-${hash}'; connect-src 'self'; img-src data:; base-uri 'none'; frame-ancestors 'self'`,
      'referrer-policy': 'same-origin',
      ...PRIVATE,
      ...headers,
    },
    body: `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta name="robots" content="noindex">
<link rel="icon" href="data:,">
<title>${escapeMarkup(shop === undefined ? 'Payment' : `Pay ${shop}`)}</title>
<main data-runnel-page="${escapeMarkup(JSON.stringify(start))}"></main>
<noscript>${plain}</noscript>
<script>${text}</script>
</html>`,
  };
}

export const viewAnswer = (view: PaymentView): Answer => ({
  status: 200,
  headers: { 'content-type': 'application/json', ...PRIVATE },
  body: JSON.stringify(view),
});

export type InvoiceState = Pick<Output<'settleinvoice'>, 'status' | 'invoice' | 'amountMsat' | 'expiresAt'> &
  Pick<Output<'invoice'>, 'unpayable'>;

/** Only the invoices of mainnet have the prefix `lnbc` before a digit (BOLT 11, "Human-Readable Part"). */
const PLAY_MONEY = /^ln(?!bc[0-9])/i;

/** Returns what the buyer may know of an invoice. One that has only some parts of its payment is still open. */
export function invoiceFacts(state: InvoiceState, nowMs: number): PaymentView {
  const { status, invoice, unpayable, amountMsat, expiresAt = 0 } = state;
  const amount = { amountMsat: amountMsat?.toString(), playMoney: PLAY_MONEY.test(invoice ?? '') || undefined };
  if (status !== 'open' && status !== 'accepted') return { status, ...amount };
  const secondsLeft = Math.max(0, expiresAt - Math.ceil(nowMs / 1_000));
  return { status: 'open', ...(unpayable === true ? { unpayable } : { invoice }), secondsLeft, ...amount };
}
