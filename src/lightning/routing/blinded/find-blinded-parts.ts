import { isSurcharge } from '../../../../protocols/gossip/inbound-fee.ts';
import { maxOf, sumOf } from '../../../../protocols/units.ts';
import { channelsInto } from '../graph/channel-graph.ts';
import { directionOf } from '../graph/channel.ts';
import type { NoRoute } from '../no-route.ts';
import { findParts, type FoundParts } from '../parts/find-parts.ts';
import type { ExcludedDirection, RouteRequest } from '../route-request.ts';
import type { PathContext } from '../search/find-path.ts';
import { SearchBudget } from '../search/search-budget.ts';
import { edgeOfPath, pathOfEdge } from './blinded-tail.ts';

/**
 * Finds the parts of a payment to blinded paths, as `findParts` does. A search leaves room in the onion for the longest
 * path. If that is too little for the way there, the shorter paths are tried without it.
 */
export function findBlindedParts(given: PathContext, request: RouteRequest, maxParts: number): FoundParts | NoRoute {
  const context = { budget: new SearchBudget(), ...given };
  const result = preferringFreshPaths(context, request, maxParts);
  if (result.found || result.ruledOut.hop_limit === 0) return result;
  const { blindedPaths = [] } = request;
  const longest = Math.max(...blindedPaths.map(({ onionBytes }) => onionBytes));
  const shorter = blindedPaths.filter(({ onionBytes }) => onionBytes < longest);
  return shorter.length === 0 ? result : findBlindedParts(context, { ...request, blindedPaths: shorter }, maxParts);
}

/**
 * A path is given up after so many failures. A canceled invoice looks like a lack of balance, and would else be tried
 * in ever smaller parts.
 */
const MAX_FAILURES = 3;

/**
 * A blinded path does not say why it failed, so one that has failed is tried with less only if the others do not do.
 * Likewise a path gets more than its `htlc_maximum_msat` in several HTLCs only then: payees often give as the maximum
 * what they can receive.
 */
function preferringFreshPaths(context: PathContext, request: RouteRequest, maxParts: number): FoundParts | NoRoute {
  const { amountMsat, blindedPaths = [], reserved = [], exclude } = request;
  const before = exclude?.directions ?? [];
  const without = (more: readonly ExcludedDirection[], isTrial: boolean): FoundParts | NoRoute =>
    findParts(
      { ...context, isTrial },
      { ...request, exclude: { ...exclude, directions: [...before, ...more] } },
      maxParts,
    );
  const avoided = blindedPaths.flatMap(({ index, policy }): ExcludedDirection[] => {
    const edge = edgeOfPath(index);
    const isOfPath = (other: ExcludedDirection): boolean => other.shortChannelId === edge.shortChannelId;
    if (failuresOf(request, index) > 0) return [edge];
    const roomMsat = policy.htlcMaximumMsat - sumOf(reserved.filter(isOfPath).map((held) => held.amountMsat));
    return roomMsat < amountMsat ? [{ ...edge, fromMsat: maxOf(roomMsat, 0n) + 1n }] : [];
  });
  const surcharged = surchargedEntries(context, request);
  const best = (more: readonly ExcludedDirection[], isTrial: boolean): FoundParts | NoRoute => {
    const result = surcharged.length > 0 ? without([...more, ...surcharged], true) : undefined;
    return result?.found === true ? result : without(more, isTrial);
  };
  if (avoided.length > 0) {
    const fresh = best(avoided, true);
    if (fresh.found) return fresh;
  }
  const givenUp = blindedPaths.filter(({ index }) => failuresOf(request, index) >= MAX_FAILURES);
  return best(
    givenUp.map(({ index }) => edgeOfPath(index)),
    context.isTrial === true,
  );
}

/**
 * Returns the channels on which an introduction node asks for an inbound surcharge. A payer cannot pay it, so these
 * channels work only if the payee has allowed for it in the path's fee, and they are the last resort.
 */
function surchargedEntries(context: PathContext, { blindedPaths = [] }: RouteRequest): ExcludedDirection[] {
  const { self, localChannels, adjacency } = context;
  return [...new Set(blindedPaths.map(({ introduction }) => introduction))].flatMap((nodeId) => {
    const own = localChannels.filter(({ peer, inboundFee }) => peer === nodeId && isSurcharge(inboundFee));
    const others = channelsInto(adjacency.graph, nodeId).filter(({ feeOnArrival }) => isSurcharge(feeOnArrival));
    return [...own.map(({ shortChannelId }) => ({ from: self, shortChannelId })), ...others].map(
      ({ from, shortChannelId }) => ({ shortChannelId, direction: directionOf(from, nodeId) }),
    );
  });
}

/** Each failure in a path has added one exclusion to the request. */
const failuresOf = ({ exclude }: RouteRequest, index: number): number =>
  exclude?.directions?.filter(({ shortChannelId }) => pathOfEdge(shortChannelId) === index).length ?? 0;
