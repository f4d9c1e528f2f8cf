import type { Route } from '../../../../machines/payment/route.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';

/**
 * Tells whether a failure happened somewhere in the route's blinded path, so that no node or channel can be blamed.
 * `hopIndex` is the place in the onion of the node that reports it.
 *
 * The introduction node answers for all that lies behind it, and only a payee that is its own introduction node gives
 * its reasons (BOLT 4, "Failure Messages"). An introduction node may also answer with `update_fail_malformed_htlc`, as
 * later nodes of a path must. Then the node before it reports `invalid_onion_blinding`, and is not at fault.
 */
export function isInBlindedPath({ hops, blindedPath }: Route, hopIndex: number, { type }: FailureMessage): boolean {
  if (blindedPath === undefined) return false;
  const introduction = hops.length - 1;
  if (type === 'invalid_onion_blinding') return hopIndex >= introduction - 1;
  return hopIndex >= introduction && blindedPath.hiddenHops > 0;
}
