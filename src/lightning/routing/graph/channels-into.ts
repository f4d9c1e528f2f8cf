import type { NodeId } from '../../../../protocols/units.ts';
import type { ChannelGraph } from './channel-graph.ts';
import { directionOf, type EdgePolicy } from './channel.ts';

/** Returns the channels over which payments can come to a node, each with the policy of the node at its other end. */
export function channelsInto(
  graph: ChannelGraph,
  nodeId: NodeId,
): (EdgePolicy & { readonly from: NodeId; readonly shortChannelId: bigint })[] {
  return graph.channelsOf(nodeId).flatMap((shortChannelId) => {
    const channel = graph.channel(shortChannelId);
    if (channel?.usable !== true) return [];
    const from = channel.nodeId1 === nodeId ? channel.nodeId2 : channel.nodeId1;
    const policy = graph.policy(shortChannelId, directionOf(from, nodeId));
    return policy === undefined || policy.disabled ? [] : [{ from, shortChannelId, ...policy }];
  });
}
