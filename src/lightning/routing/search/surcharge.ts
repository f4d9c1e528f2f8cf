import type { SearchGraph } from '../graph/search-graph.ts';
import type { Surcharge } from './dijkstra.ts';
import { costOf, isWithin, pricePath, type PricedPath, type WalkedPath } from './path.ts';
import type { SearchLimits, SearchStart } from './search-limits.ts';

/**
 * The path is a good one within the limits. Any such path costs at least `lowerBound`, as the distances with the
 * surcharge show.
 */
export interface SurchargedPath {
  readonly path: PricedPath;
  readonly surcharge: Surcharge;
  readonly lowerBound: number;
}

/** At most this many searches are made. Three or four are usually enough. */
const TRIES = 8;
/** The surcharge grows by this factor as long as every path breaks a limit. */
const RISE = 8;

/**
 * Finds the surcharge (a Lagrange multiplier) at which the cheapest path keeps to the limits, and would just cost as
 * much as one that does not. That path is a good one, and the surcharge shows how much cheaper any other could be.
 *
 * Each try takes the surcharge at which the best known paths of both kinds cost the same, as in LARAC (Jüttner and
 * others, "Lagrange Relaxation Based Method for the QoS Routing Problem", 2001). The surcharge is on those of fees,
 * blocks and hops whose limits the paths have `broken`. Returns undefined if no surcharge helps.
 */
export function findSurcharge(
  graph: SearchGraph,
  limits: SearchLimits,
  start: SearchStart,
  broken: WalkedPath,
): SurchargedPath | undefined {
  const { prices } = limits;
  const { surcharged } = graph.workspace.distances;
  const mostFee = Math.max(limits.maxAmount - start.amount, 1);
  const mostBlocks = Math.max(limits.maxCltvDelta - start.cltv, 1);
  const mostHops = Math.max(limits.maxHops - start.hops, 1);
  const breaks = ({ amount, cltv, hops }: WalkedPath) => ({
    fee: amount > limits.maxAmount,
    blocks: cltv > limits.maxCltvDelta,
    hops: hops > limits.maxHops,
  });
  let isShort = breaks(broken);
  // All allowed blocks or hops together cost as much as all allowed fees. What is not short costs nothing.
  const surchargeOf = (scale: number): Surcharge => ({
    ofFee: isShort.fee ? scale : 0,
    ofBlock: isShort.blocks ? (scale * mostFee) / mostBlocks : 0,
    ofHop: isShort.hops ? (scale * mostFee) / mostHops : 0,
  });
  const sumOf = (
    { amount, cltv, hops }: Pick<WalkedPath, 'amount' | 'cltv' | 'hops'>,
    { ofFee, ofBlock, ofHop }: Surcharge,
  ): number => ofFee * (amount - start.amount) + ofBlock * (cltv - start.cltv) + ofHop * (hops - start.hops);
  let scale = Math.max(costOf(broken, limits), 1) / sumOf(broken, surchargeOf(1));
  let [over, kept]: [WalkedPath, PricedPath | undefined] = [broken, undefined];
  let bound = { surcharge: surchargeOf(0), lowerBound: costOf(start, limits) };
  for (let left = TRIES; left > 0 && scale > 0 && scale < Infinity; left--) {
    const surcharge = surchargeOf(scale);
    const shortest = surcharged.runFromBothEnds(graph, {
      measure: 'surcharged',
      surcharge,
      amount: start.amount,
      maxAmount: limits.maxAmount,
      prices,
      target: start.node,
    });
    const path = shortest && pricePath(graph, limits, shortest.edges, start);
    if (shortest === undefined || path === undefined) break;
    const lowerBound =
      shortest.length +
      costOf(start, limits) -
      sumOf({ amount: start.amount + mostFee, cltv: start.cltv + mostBlocks, hops: start.hops + mostHops }, surcharge);
    if (lowerBound > bound.lowerBound) bound = { surcharge, lowerBound };
    const totalOf = (walked: WalkedPath): number => costOf(walked, limits) + sumOf(walked, surcharge);
    const isKept = isWithin(path.walked, limits);
    const other = isKept ? over : kept?.walked;
    if (isKept) kept = kept === undefined || path.cost < kept.cost ? path : kept;
    else {
      over = path.walked;
      const also = breaks(over);
      // Once a path keeps to the limits, it is known which of them are short.
      if (kept === undefined)
        isShort = {
          fee: isShort.fee || also.fee,
          blocks: isShort.blocks || also.blocks,
          hops: isShort.hops || also.hops,
        };
    }
    // Neither side comes nearer, so more tries would not help.
    if (other !== undefined && totalOf(other) <= totalOf(path.walked) + 1) break;
    const unit = surchargeOf(1);
    scale =
      kept === undefined
        ? scale * RISE
        : (kept.cost - costOf(over, limits)) / (sumOf(over, unit) - sumOf(kept.walked, unit));
  }
  return kept && { path: kept, ...bound };
}
