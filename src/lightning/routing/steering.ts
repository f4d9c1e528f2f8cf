/** Turns the payer's constraints on a route into exclusions, so that every kind of search obeys them. */
import type { NodeId } from '../../../protocols/units.ts';
import type { ChannelGraph } from './graph/channel-graph.ts';
import { directionOf, type ChannelDirection } from './graph/channel.ts';
import type { LocalChannel, RouteRequest, Steering } from './route-request.ts';

interface Edge {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly shortChannelId: bigint;
}

/** Returns whether a route may begin with one of our channels. */
export function mayLeaveBy(
  { firstChannels, avoidChannels, avoidNodes, via }: Steering,
  { shortChannelId, peer }: Pick<LocalChannel, 'shortChannelId' | 'peer'>,
): boolean {
  if (avoidChannels?.includes(shortChannelId) === true || avoidNodes?.includes(peer) === true) return false;
  return (firstChannels?.includes(shortChannelId) ?? true) && (via?.[0]?.nodeId ?? peer) === peer;
}

/**
 * Returns a request without steering that has the same routes. We do this for each search, because gossip may add
 * channels between two attempts of a payment.
 */
export function applySteering(
  graph: ChannelGraph,
  self: NodeId,
  localChannels: readonly LocalChannel[],
  { steering, ...request }: RouteRequest,
): RouteRequest {
  if (steering === undefined) return request;
  const { lastHop, lastChannels, via = [], avoidNodes = [], avoidChannels = [] } = steering;
  const { payee, exclude = {}, routeHints = [] } = request;
  const nextOf = new Map(via.slice(0, -1).map(({ nodeId }, index) => [nodeId, via[index + 1]]));
  const mayArrive = lastChannels && new Set(lastChannels);
  const isAllowed = ({ from, to, shortChannelId }: Edge): boolean => {
    const next = nextOf.get(from);
    if (next !== undefined && (next.nodeId !== to || (next.shortChannelId ?? shortChannelId) !== shortChannelId))
      return false;
    return to !== payee || (lastHop ?? from) === from;
  };
  const constrained = [...nextOf.keys(), ...(lastHop === undefined && mayArrive === undefined ? [] : [payee])];
  const inGraph = constrained
    .flatMap((nodeId) => edgesAt(graph, nodeId))
    .filter((edge) => edge.from !== self)
    .filter((edge) => !isAllowed(edge) || (edge.to === payee && mayArrive?.has(edge.shortChannelId) === false));
  const own = localChannels
    .filter((channel) => !mayLeaveBy(steering, channel) || (channel.peer === payee && (lastHop ?? self) !== self))
    .map(({ shortChannelId, peer }) => ({ from: self, to: peer, shortChannelId }));
  // Two peers may choose the same alias, so excluding a hinted channel by its id could also exclude another one.
  const hints = routeHints.map((hint) => {
    const edges = hint.map((hop, index) => ({ from: hop.nodeId, to: hint[index + 1]?.nodeId ?? payee, ...hop }));
    return hint.slice(edges.findLastIndex((edge) => !isAllowed(edge)) + 1);
  });
  return {
    ...request,
    routeHints: hints,
    exclude: {
      nodes: [...(exclude.nodes ?? []), ...avoidNodes],
      channels: [...(exclude.channels ?? []), ...avoidChannels],
      directions: [...(exclude.directions ?? []), ...[...inGraph, ...own].map(asDirection)],
    },
  };
}

/** Returns both directions of each announced channel of a node. */
function edgesAt(graph: ChannelGraph, nodeId: NodeId): Edge[] {
  return graph.channelsOf(nodeId).flatMap((shortChannelId) => {
    const channel = graph.channel(shortChannelId);
    if (channel === undefined) return [];
    return [
      { from: channel.nodeId1, to: channel.nodeId2, shortChannelId },
      { from: channel.nodeId2, to: channel.nodeId1, shortChannelId },
    ];
  });
}

const asDirection = ({ from, to, shortChannelId }: Edge): ChannelDirection => ({
  shortChannelId,
  direction: directionOf(from, to),
});
