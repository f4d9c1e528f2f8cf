/**
 * Programs probe by calling QueryRoutes and SendToRouteV2 in turn, until no route is left. The router learns nothing
 * from a given route, since its caller may be at fault. So each token's own failures are kept here for its queries.
 */
import { failedHopOf } from '../../api/answers/payments/payment-views.ts';
import type { PaymentRecord } from '../../lightning/payments/records.ts';
import { directionOf } from '../../lightning/routing/graph/channel.ts';
import type { ExcludedDirection } from '../../lightning/routing/route-request.ts';
import type { Call } from './method.ts';

const [KEPT_MS, MAX_KEPT] = [600_000, 1_000];
const failures = new WeakMap<Call['node'], (ExcludedDirection & { tokenId: number | undefined; untilMs: number })[]>();

export function noteFailure({ node, caller }: Call, attempt: PaymentRecord['attempts'][number] | undefined): void {
  const index = attempt && failedHopOf(attempt.route, attempt.failure);
  const [from, to] = index === undefined ? [] : (attempt?.route.hops.slice(index) ?? []);
  if (from === undefined || to === undefined) return;
  const limit = attempt?.failure?.code === 'temporary_channel_failure' && { fromMsat: from.amountToForwardMsat };
  const edge = { shortChannelId: to.shortChannelId, direction: directionOf(from.nodeId, to.nodeId) };
  const failure = { untilMs: node.options.clock.now() + KEPT_MS, tokenId: caller?.id, ...edge, ...limit };
  failures.set(node, [...(failures.get(node) ?? []), failure].slice(-MAX_KEPT));
}

export const failedHopsOf = ({ node, caller }: Call): ExcludedDirection[] =>
  failures.get(node)?.filter((each) => each.tokenId === caller?.id && each.untilMs > node.options.clock.now()) ?? [];

export const forgetFailedHops = (node: Call['node']): void => void failures.delete(node);
