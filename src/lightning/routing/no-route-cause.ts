import { formatMsat } from '../../common/amounts.ts';
import type { Constraint, NoRouteReason } from './no-route.ts';
import { MAX_HOPS, MAX_HTLC_CLTV, type RouteRequest } from './route-request.ts';

const CAUSES: Readonly<Record<NoRouteReason, string>> = {
  payee_is_self: 'the payee is this node itself',
  payee_unknown: 'no channel to the payee is known',
  payee_features: 'the payee demands a feature that this node does not know',
  no_local_channels: 'this node has no channel to pay from',
  expiry_limit: 'the payee asks for a longer time lock than the limit allows',
  onion_size: 'the data for the payee does not fit into the payment',
  constrained: 'no path to the payee can carry this amount now',
  limited: 'every route breaks a limit on fees, time lock or hops',
  disconnected: 'no known path connects this node with the payee',
  search_exhausted: 'the search gave up before it had tried every path',
};

/**
 * Says in one clause why there is no route, for a person who does not ask for the evidence. Where our own channels rule
 * out a path, all behind them would have carried the amount. So they are the cause, whatever else was ruled out.
 */
export function causeOf(
  reason: NoRouteReason,
  ruledOut: Readonly<Record<Constraint, number>>,
  { maxFeeMsat, maxTotalCltvDelta = MAX_HTLC_CLTV, maxHops = MAX_HOPS }: RouteRequest,
): string {
  const isAny = (...constraints: Constraint[]): boolean => constraints.some((each) => ruledOut[each] > 0);
  const isOnly = (...constraints: Constraint[]): boolean =>
    Object.entries(ruledOut).every(([each, count]) => count === 0 || constraints.includes(each as Constraint));
  if (reason === 'limited') {
    if (!isAny('cltv_limit', 'hop_limit'))
      return `every route costs more than the fee limit, ${formatMsat(maxFeeMsat)} sat`;
    if (!isAny('fee_limit', 'hop_limit'))
      return `every route locks funds for more than ${maxTotalCltvDelta} blocks, the limit`;
    if (!isAny('fee_limit', 'cltv_limit')) return `every route has more than ${maxHops} hops, the limit`;
  }
  if (reason !== 'constrained') return CAUSES[reason];
  if (isAny('local_balance')) {
    return isAny('local_offline')
      ? "of this node's channels that lead to the payee, some are offline, and the others have too little balance on our side"
      : "this node's channels that lead to the payee have too little balance on our side, above the channel reserve";
  }
  if (isAny('local_offline'))
    return "the peers of this node's channels that lead to the payee are offline, or the channels are paused";
  if (isAny('local_htlc_limits')) return "the limits of this node's channels rule this amount out";
  if (isOnly('disabled')) return 'the payee is offline, or all nodes that lead to it are';
  if (isOnly('no_update')) return 'gossip has not brought the fees of the channels that lead to the payee';
  if (isOnly('disabled', 'no_update'))
    return 'of the channels that lead to the payee, some are offline, and gossip has not brought the fees of the others';
  if (isOnly('capacity', 'htlc_maximum')) return 'the channels that lead to the payee are too small for this amount';
  if (isOnly('htlc_minimum')) return 'the channels that lead to the payee take only larger amounts';
  return CAUSES.constrained;
}
