import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { toSatFloor, type NodeId } from '../../../protocols/units.ts';
import { announcedAddresses } from '../../lightning/gossip/announced-addresses.ts';
import { knownNode } from '../../lightning/gossip/known-node.ts';
import type { NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { mapped, sliced } from '../long-lists.ts';
import { policyView } from './channels/policy-view.ts';
import { aliasOf } from './channels/shown-channel.ts';
import { findNode } from './refs/find-node.ts';

type GraphNode = Output<'graph'>['nodes'][number];
type GraphChannel = Output<'graph'>['channels'][number];

const ITEMS_PER_STEP = 4;

/** The API's view of the network as gossip describes it. */
export function graphApi(node: ApiNode): Pick<NodeApi, 'graph'> {
  const { graph } = node;
  return {
    graph: async ({ nodeId: ref }) => {
      const nodeId = ref === undefined ? undefined : findNode(node, ref);
      const scids = nodeId === undefined ? [...graph.shortChannelIds()] : graph.channelsOf(nodeId);
      // A channel that leaves the graph meanwhile is left out. The nodes are chosen now, so every channel has its ends.
      const all = nodeId === undefined ? [...graph.nodeIds()] : undefined;
      const channels = await sliced(mapped(scids, (scid) => channelView(node, scid), ITEMS_PER_STEP));
      const ids = all ?? new Set([nodeId ?? [], ...channels.map(({ node1, node2 }) => [node1, node2])].flat());
      return { nodes: await sliced(mapped(ids, (id) => nodeView(node, id))), channels };
    },
  };
}

function channelView({ graph }: ApiNode, scid: bigint): GraphChannel | undefined {
  const channel = graph.channel(scid);
  if (channel === undefined) return undefined;
  const [policy1, policy2] = [graph.policy(scid, 0), graph.policy(scid, 1)].map(
    (policy) => policy && { ...policyView(policy), updatedAt: policy.timestamp },
  );
  return {
    shortChannelId: formatScid(scid),
    node1: channel.nodeId1,
    node2: channel.nodeId2,
    capacitySat: toSatFloor(channel.capacityMsat),
    ...(channel.maybeSpliced === true && { spent: true as const }),
    ...(policy1 && { policy1 }),
    ...(policy2 && { policy2 }),
  };
}

function nodeView(node: Pick<ApiNode, 'gossip'>, nodeId: NodeId): GraphNode {
  const gossip = knownNode(node.gossip.store, nodeId);
  const alias = aliasOf(node, nodeId);
  const named = { nodeId, ...(alias !== undefined && { alias }) };
  if (gossip === undefined) return { ...named, addresses: [] };
  const { rgbColor, features, timestamp } = gossip.message;
  return {
    ...named,
    color: `#${hexOf(rgbColor)}`,
    addresses: announcedAddresses(node.gossip.store, nodeId),
    features: hexOf(features),
    updatedAt: timestamp,
  };
}
