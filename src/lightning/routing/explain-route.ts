import type { Route } from '../../../machines/payment/route.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { AdjacencyIndex } from './graph/adjacency-index.ts';
import { directionOf } from './graph/channel.ts';
import { htlcsOf } from './hop-payloads.ts';
import { penalized, probabilityOf } from './liquidity/liquidity.ts';
import { clampMsat, MAX_AMOUNT_MSAT, msatOf } from './msat.ts';
import { Prices, type Weights } from './weights.ts';

/** A channel adds these prices to the score by which its route was chosen. */
export interface HopReason {
  readonly shortChannelId: bigint;
  /** The node that forwards over the channel keeps this. */
  readonly feeMsat: Msat;
  readonly lockPriceMsat: Msat;
  readonly riskPriceMsat: Msat;
  /** The channel carries the amount, and its node forwards it, with this probability in millionths. */
  readonly chancePpm: number;
  /** The balance on this side is believed to be at least `atLeastMsat` and less than `lessThanMsat`. */
  readonly atLeastMsat: Msat;
  readonly lessThanMsat: Msat;
  /** True if an attempt has taught the router something about the channel or its node. */
  readonly isLearned: boolean;
}

/** The score of a route is the sum over its hops, from the second on: our own channel has no price. */
export interface RouteReasons {
  readonly weights: Weights;
  readonly hops: readonly HopReason[];
  /** All channels carry the amount with this probability in millionths. */
  readonly chancePpm: number;
  readonly costMsat: Msat;
}

/** Computes the score of a route with the same arithmetic as the search. */
export function explainRoute(adjacency: AdjacencyIndex, weights: Weights, self: NodeId, route: Route): RouteReasons {
  const { graph, liquidity } = adjacency;
  const prices = new Prices(weights);
  const htlcs = htlcsOf(route);
  let chance = 1;
  const hops = route.hops.slice(1).map(({ shortChannelId, nodeId }, index): HopReason => {
    const from = route.hops[index]?.nodeId ?? self;
    const { capacityMsat: capacity, maybeSpliced } = graph.channel(shortChannelId) ?? {};
    const incoming = htlcs[index];
    const sent = clampMsat(htlcs[index + 1]?.amountMsat ?? 0n);
    const blocks = (incoming?.cltvExpiry ?? 0) - (htlcs[index + 1]?.cltvExpiry ?? 0);
    const bounds = liquidity.boundsOf({ shortChannelId, direction: directionOf(from, nodeId) });
    const estimate = liquidity.estimate(bounds, capacity === undefined ? MAX_AMOUNT_MSAT : clampMsat(capacity));
    const works = penalized(estimate, maybeSpliced).works * liquidity.nodeProbability(from);
    const hopChance = probabilityOf({ ...estimate, works }, sent);
    chance *= hopChance;
    return {
      shortChannelId,
      feeMsat: route.hops[index]?.feeMsat ?? 0n,
      lockPriceMsat: msatOf(prices.ofLock(clampMsat(incoming?.amountMsat ?? 0n), blocks)),
      riskPriceMsat: msatOf(prices.ofRisk(estimate.lower, estimate.upper, sent, works)),
      chancePpm: Math.round(hopChance * 1e6),
      atLeastMsat: msatOf(estimate.lower),
      lessThanMsat: msatOf(estimate.upper),
      isLearned: bounds !== undefined || liquidity.hasNodeFailed(from),
    };
  });
  const costMsat = hops.reduce((sum, hop) => sum + hop.feeMsat + hop.lockPriceMsat + hop.riskPriceMsat, 0n);
  return { weights, hops, chancePpm: Math.round(chance * 1e6), costMsat };
}
