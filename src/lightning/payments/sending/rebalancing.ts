import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { directionOf } from '../../routing/graph/channel.ts';
import type { LocalChannel, RouteRequest } from '../../routing/route-request.ts';
import { PaymentError } from '../errors.ts';
import type { PaymentLimits, PaymentPlan } from './payment-request.ts';

/** A request for a circular rebalance: a payment out over one of our channels and back over another. */
export interface RebalanceRequest extends Omit<PaymentLimits, 'maxParts'> {
  readonly amountMsat: Msat;
  readonly from?: bigint;
  readonly to?: bigint;
}

/** Our node id, and the channels that are available for a rebalance. */
export interface OwnNode {
  readonly self: NodeId;
  readonly channels: readonly LocalChannel[];
}

/** Throws `PaymentError` `circle_invalid` if no rebalance is possible between these channels. */
export function checkRebalancing({ from, to }: RebalanceRequest, { channels }: OwnNode): void {
  if (from === undefined && to === undefined)
    throw invalid('expected an outgoing channel (--from), an incoming channel (--to), or both');
  if (from === to) throw invalid('expected two different channels, got the same one twice');
  if (channels.length < 2) throw invalid(`rebalancing needs two open channels, and this node has ${channels.length}`);
}

/**
 * Takes a plan for paying our own invoice, and turns it into a circular rebalance. The payment has a single part, which
 * leaves over one of our channels and returns over another.
 */
export function planRebalancing(
  plan: PaymentPlan,
  { from, to }: RebalanceRequest,
  { self, channels }: OwnNode,
): PaymentPlan {
  const { request } = plan.search;
  const mayReturn = ({ shortChannelId }: LocalChannel): boolean =>
    to === undefined ? shortChannelId !== from : shortChannelId === to;
  // Keep only the route hints for channels that may serve as the rebalance's incoming channel. Compare the peer as well
  // as the short channel id, because each peer chooses its own scid aliases and two peers may choose the same alias.
  const routeHints = (request.routeHints ?? []).filter(([hop]) =>
    channels.some(
      (channel) =>
        mayReturn(channel) &&
        channel.peer === hop?.nodeId &&
        (channel.inboundId ?? channel.shortChannelId) === hop.shortChannelId,
    ),
  );
  const directions = channels.flatMap((channel) => {
    const { shortChannelId, peer } = channel;
    const out = { shortChannelId, direction: directionOf(self, peer) };
    const back = { shortChannelId, direction: directionOf(peer, self) };
    const mayLeave = from === undefined ? shortChannelId !== to : shortChannelId === from;
    return [...(mayLeave ? [] : [out]), ...(mayReturn(channel) ? [] : [back])];
  });
  const circle: RouteRequest = { ...request, routeHints, circular: true, exclude: { directions } };
  return { ...plan, search: { ...plan.search, maxParts: 1, request: circle } };
}

const invalid = (message: string): PaymentError => new PaymentError('circle_invalid', message);
