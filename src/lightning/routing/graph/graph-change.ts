import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { ChannelGraph } from './channel-graph.ts';
import type { Direction, EdgePolicy, GraphChannel, Usability } from './channel.ts';
import type { GraphColumns } from './graph-arrays.ts';

/** Accepted gossip and the chain make these changes to the graph. */
export type GraphChange =
  /** Only an empty graph takes this change: see `ChannelGraph.restore`. */
  | { readonly type: 'restored'; readonly columns: GraphColumns }
  | { readonly type: 'channel_added'; readonly channel: GraphChannel }
  | {
      readonly type: 'channel_updated';
      readonly shortChannelId: bigint;
      readonly direction: Direction;
      readonly policy: EdgePolicy;
    }
  | ({ readonly type: 'channel_usable'; readonly shortChannelId: bigint } & Usability)
  | { readonly type: 'channel_capacity'; readonly shortChannelId: bigint; readonly capacityMsat: Msat }
  | { readonly type: 'channel_removed'; readonly shortChannelId: bigint }
  | { readonly type: 'node_usable'; readonly nodeId: NodeId; readonly usable: boolean };

/** Applies the change. If its channel or node is already gone, there is nothing to do. */
export function applyGraphChange(graph: ChannelGraph, change: GraphChange): void {
  switch (change.type) {
    case 'restored':
      graph.restore(change.columns);
      return;
    case 'channel_added':
      graph.addChannel(change.channel);
      return;
    case 'channel_updated':
      graph.applyUpdate(change.shortChannelId, change.direction, change.policy);
      return;
    case 'channel_usable':
      graph.setChannelUsable(change.shortChannelId, change.usable, change.maybeSpliced);
      return;
    case 'channel_capacity':
      graph.setCapacity(change.shortChannelId, change.capacityMsat);
      return;
    case 'channel_removed':
      graph.removeChannel(change.shortChannelId);
      return;
    case 'node_usable':
      graph.setNodeUsable(change.nodeId, change.usable);
  }
}
