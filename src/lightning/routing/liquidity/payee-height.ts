import type { Route } from '../../../../machines/payment/route.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import { DEFAULT_EXPIRY_MARGIN, MAX_HTLC_CLTV } from '../route-request.ts';

/**
 * Returns the payee's height if the HTLC came with too little time left because our own chain is behind. The payee then
 * answers the same as for an invoice that it does not know (BOLT 4, "Failure Messages",
 * `incorrect_or_unknown_payment_details`). Returns undefined if its height is not ahead, or so far ahead that nobody
 * can be behind by as much.
 */
export function heightAhead(route: Route, failure: FailureMessage): number | undefined {
  if (failure.type !== 'incorrect_or_unknown_payment_details') return undefined;
  const blocks = failure.height - heightOf(route);
  return blocks > DEFAULT_EXPIRY_MARGIN && blocks < MAX_HTLC_CLTV ? failure.height : undefined;
}

/** Returns the height from which a route's expiries count. */
export const heightOf = ({ cltvExpiry, totalCltvDelta }: Route): number => cltvExpiry - totalCltvDelta;
