import { parsePaymentCredential } from '../../../../protocols/http402/payment-scheme.ts';
import type { PaidRequest } from '../http/paid-request.ts';
import type { Tariff } from '../prices.ts';
import { LocalServed } from '../visit/local-served.ts';
import { FreeVisit } from '../visit/priced.ts';
import { preflight, problemAnswer } from './answer.ts';
import type { Admission } from './cashier.ts';

/** Decides about a request that no money is involved in. Returns undefined for all others. */
export function admitWithoutLedger(request: PaidRequest, tariff: Tariff): Admission | undefined {
  if (request.method === 'OPTIONS') return preflight;
  if (tariff.rateMsat === 0n) {
    if (asksForPrice(request.header('prefer'))) return noPrice;
    if (!asksForNothing(request.header('authorization'))) return free;
  }
  return request.isSecure ? undefined : insecure;
}

/** Tells whether a payer sends a copy of its request only to pay. No handler may see that, even if the price is 0 by now. */
export const isCopyForPayment = (prefer: string | undefined, authorization: string | undefined): boolean =>
  asksForPrice(prefer) || asksForNothing(authorization);

/** Reads the preference `price-only` (RFC 7240), with which a payer asks for an invoice. */
export const asksForPrice = (prefer: string | undefined): boolean =>
  /(?:^|,)\s*price-only\s*(?:$|[,;])/i.test(prefer ?? '');

/** Tells whether a credential is only about its money. */
function asksForNothing(authorization: string | undefined): boolean {
  try {
    const { action, ahead } = parsePaymentCredential(authorization ?? '')?.payload ?? {};
    return ahead === true || action === 'topUp' || action === 'balance' || action === 'close';
  } catch {
    return false;
  }
}

const nothing = (): undefined => undefined;

/** It keeps nothing of a request, so all free requests share it. */
const free = new LocalServed({
  visit: new FreeVisit(0n, 0n),
  isKept: false,
  receipt: nothing,
  pauseNotice: nothing,
  onProblem: nothing,
});

const noPrice = problemAnswer(409, {
  title: 'Nothing to pay',
  detail: 'This request costs nothing now. Send it without the preference price-only.',
});

const insecure = problemAnswer(403, {
  title: 'HTTPS is needed',
  detail:
    'Payments and credentials could be read on the way. Use https:// in the address. ' +
    'If a proxy ends TLS for this server, its paywall needs the option behindProxy.',
});
