import { outstanding, type PaymentEvent } from '../../../machines/payment/payment.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { withAdvice, type AttemptOutcome, type RetryAdvice } from '../routing/liquidity/interpret-outcome.ts';
import type { NoRoute } from '../routing/no-route.ts';
import type { FoundParts } from '../routing/parts/find-parts.ts';
import type { RouteRequest } from '../routing/route-request.ts';
import type { Router } from '../routing/router.ts';
import type { ChannelDirectory } from './directory.ts';
import type { LivePayment } from './live-payment.ts';
import { requestAt, requestForRest } from './next-request.ts';

/** The calls that payments make to the router. */
export interface PaymentRouter extends Pick<Router, 'nodeAt'> {
  findParts(request: RouteRequest, maxParts: number): FoundParts | NoRoute;
  reportOutcome(outcome: AttemptOutcome): RetryAdvice;
}

/**
 * Finds routes for the amount of a payment that is not in flight, and returns the result as an event of its chart. A
 * route over one of our `busy` channels counts only if there is no other, and then the payment has to wait.
 */
export function searchRoutes(
  { router, directory }: { readonly router: PaymentRouter; readonly directory: ChannelDirectory },
  { search, actor: { data } }: LivePayment,
  busy: readonly bigint[],
): PaymentEvent {
  try {
    const request = requestAt(requestForRest(search.request, data), directory.blockHeight());
    const maxParts = Math.max(1, search.maxParts - outstanding(data).length);
    const best = router.findParts(request, maxParts);
    if (!best.found)
      return { type: 'noRoute', failure: { code: 'no_route', message: best.message, cause: best.cause } };
    const shortChannelId = busy.find((id) => best.parts.some(({ route }) => route.hops[0]?.shortChannelId === id));
    if (shortChannelId === undefined) return routesFound(best);
    // A search that finds nothing takes the longest, so it is left out where no other channel could help.
    if ([...directory.channels()].filter(({ isUsable }) => isUsable).length > busy.length) {
      const other = router.findParts(withAdvice(request, { retry: true, exclude: { channels: busy } }), maxParts);
      if (other.found) return routesFound(other);
    }
    return { type: 'channelFull', shortChannelId };
  } catch (error) {
    // An invoice may ask for more than any route can give, such as a time lock of 2^32 blocks.
    if (!(error instanceof RunnelError)) throw error;
    return { type: 'noRoute', failure: { code: error.code, message: error.message } };
  }
}

/** Returns the event for a payment that cannot wait for this channel any longer, with the reason for the wait. */
export const giveUp = (directory: ChannelDirectory, shortChannelId: bigint): PaymentEvent => ({
  type: 'giveUp',
  isChainOld: directory.isChainOld(),
  isPeerAway: directory.byShortChannelId(shortChannelId)?.isOffline === true,
});

const routesFound = ({ parts }: FoundParts): PaymentEvent => ({
  type: 'routesFound',
  routes: parts.map(({ route }) => route),
});
