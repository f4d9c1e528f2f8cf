/** The graph as lnd shows it: the unspent channels of gossip, and this node's open channels, announced or not. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ChannelEdgeSchema, LightningNodeSchema, RoutingPolicySchema } from 'lightning/generated/lightning_pb.js';
import { ownIdOf, uniqueIdsOf } from '../../../machines/channel/announcement/short-ids.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isBeforeClose } from '../../../machines/channel/lifecycle.ts';
import { decodeGossip, isGossip } from '../../../protocols/gossip/gossip-message.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { toSatFloor, type NodeId, type Sat } from '../../../protocols/units.ts';
import { featureBits } from '../../../protocols/wire/features.ts';
import { localPolicy } from '../../api/answers/channels/channel-views.ts';
import { policyView } from '../../api/answers/channels/policy-view.ts';
import { aliasOf } from '../../api/answers/channels/shown-channel.ts';
import { mapped } from '../../api/long-lists.ts';
import { atOnce, type Steps } from '../../common/runtime/slices.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { announcedAddresses } from '../../lightning/gossip/announced-addresses.ts';
import { knownNode } from '../../lightning/gossip/known-node.ts';
import { asChosen, nodeFeatures } from '../../lightning/peers/offered-features.ts';
import type { EdgePolicy } from '../../lightning/routing/graph/channel.ts';
import type { Node } from '../../node/node.ts';
import { idsOf as ownIdsOf, pointTextOf } from './calls/channels-views.ts';
import { featuresOf } from './feature-bits.ts';
import { failure } from './status.ts';
import { urisOf } from './uris.ts';

export interface Edge {
  readonly id: bigint;
  readonly nodeId1: NodeId;
  readonly nodeId2: NodeId;
  /** 0 if a light node has not checked the funding output. */
  readonly capacitySat: Sat;
  readonly isAnnounced: boolean;
  readonly own?: LiveChannel;
}

const IDS_PER_STEP = 100;

export const isInGraph = ({ data, lifecycle }: LiveChannel): boolean => data.localReady && isBeforeClose(lifecycle);

export const listedIdOf = (data: ChannelData | undefined): bigint => (data === undefined ? 0n : ownIdsOf(data).chanId);

export function ownEdge(node: Node, own: LiveChannel): Edge {
  const [nodeId1, nodeId2] = node.nodeId < own.nodeId ? [node.nodeId, own.nodeId] : [own.nodeId, node.nodeId];
  const id = listedIdOf(own.data);
  const isAnnounced = node.graph.channelIndex(id) !== undefined;
  return { id, nodeId1, nodeId2, capacitySat: own.data.fundingSatoshis, isAnnounced, own };
}

/** Finds a channel of ours by any of its ids. */
export function edgeOf(node: Node, id: bigint): Edge | undefined {
  const own = node.channels.withId(id).find((each) => isInGraph(each) && uniqueIdsOf(each.data).includes(id));
  if (own !== undefined) return ownEdge(node, own);
  const [channel, known] = [node.graph.channel(id), node.gossip.store.channel(id)];
  if (channel === undefined || known === undefined || known.spentHeight !== undefined) return undefined;
  const capacitySat = known.evidence === 'chain' || known.evidence === 'given' ? toSatFloor(channel.capacityMsat) : 0n;
  return { id, nodeId1: channel.nodeId1, nodeId2: channel.nodeId2, capacitySat, isAnnounced: true };
}

/** Returns the ids that may have an edge, in lnd's order: those of one node, or all. */
export function* idsOf({ graph, channels, nodeId: self }: Node, nodeId?: NodeId): Steps<BigUint64Array> {
  const own = nodeId === undefined || nodeId === self ? [...channels.all()] : channels.ofPeer(nodeId);
  const inGraph = own.filter(isInGraph).map(({ data }) => data);
  const known = [...(nodeId === undefined ? graph.shortChannelIds() : graph.channelsOf(nodeId))];
  const ownIds = new Set(
    (yield* mapped(inGraph, (data) => [...uniqueIdsOf(data), listedIdOf(data)], IDS_PER_STEP / 10)).flat(),
  );
  const others = yield* mapped(known, (id) => (ownIds.has(id) ? undefined : id), IDS_PER_STEP);
  return new BigUint64Array([...others, ...new Set(inGraph.map(listedIdOf))]).sort();
}

export const edgesAt = (node: Node, nodeId: NodeId): Edge[] =>
  Array.from(atOnce(idsOf(node, nodeId))).flatMap((id) => edgeOf(node, id) ?? []);

type Policy = MessageInitShape<typeof RoutingPolicySchema>;

const lndPolicyOf = (policy: ReturnType<typeof policyView>, lastUpdate: number): Policy => ({
  timeLockDelta: policy.cltvExpiryDelta,
  minHtlc: BigInt.asIntN(64, policy.htlcMinimumMsat),
  maxHtlcMsat: policy.htlcMaximumMsat,
  feeBaseMsat: policy.feeBaseMsat,
  feeRateMilliMsat: BigInt(policy.feeProportionalMillionths),
  disabled: policy.disabled,
  lastUpdate,
  inboundFeeBaseMsat: Number(policy.inboundFeeBaseMsat ?? 0n),
  inboundFeeRateMilliMsat: policy.inboundFeeProportionalMillionths ?? 0,
});

/** Our own policy is the one in force, even while the rate limit delays its announcement. */
export function policyFrom(node: Node, { id, nodeId1, own }: Edge, from: NodeId): Policy | undefined {
  if (own !== undefined && from === node.nodeId) {
    const update = node.updates.ours(own, ownIdOf(own.data) ?? id);
    const sent = update && decodeGossip(update);
    const timestamp = sent && isGossip(sent, 'channel_update') ? sent.message.timestamp : 0;
    return lndPolicyOf(localPolicy(node, own.data, !own.isUsable), timestamp);
  }
  const policy: EdgePolicy | undefined = own
    ? node.updates.theirs(own)
    : node.graph.policy(id, from === nodeId1 ? 0 : 1);
  return policy && lndPolicyOf(policyView(policy), policy.timestamp);
}

export function lndEdgeOf(node: Node, edge: Edge): MessageInitShape<typeof ChannelEdgeSchema> {
  const { id, nodeId1, nodeId2, own } = edge;
  const { store } = node.gossip;
  const [node1Policy, node2Policy] = [policyFrom(node, edge, nodeId1), policyFrom(node, edge, nodeId2)];
  return {
    channelId: id,
    chanPoint: own ? pointTextOf(own.data) : `${store.channel(id)?.fundingTxid}:${scidToParts(id).outputIndex}`,
    lastUpdate: Math.max(node1Policy?.lastUpdate ?? 0, node2Policy?.lastUpdate ?? 0),
    node1Pub: nodeId1,
    node2Pub: nodeId2,
    capacity: edge.capacitySat,
    node1Policy,
    node2Policy,
  };
}

export function lndNodeOf(node: Node, pubKey: NodeId): MessageInitShape<typeof LightningNodeSchema> {
  const announced = knownNode(node.gossip.store, pubKey)?.message;
  const [isSelf, alias] = [pubKey === node.nodeId, aliasOf(node, pubKey)];
  const profile = isSelf ? { ...node.options.profile, features: asChosen(nodeFeatures, node.options) } : announced;
  const hosts = isSelf
    ? urisOf(node).map((uri) => uri.slice(pubKey.length + 1))
    : announcedAddresses(node.gossip.store, pubKey);
  return {
    // A stand-in has an alias without an announcement. Clients leave out a node whose time is 0.
    lastUpdate: announced?.timestamp ?? (alias === undefined ? 0 : 1),
    pubKey,
    alias: isSelf ? node.options.profile.alias : (alias ?? ''),
    addresses: hosts.map((addr) => ({ network: 'tcp', addr })),
    color: profile ? `#${hexOf(profile.rgbColor)}` : '#000000',
    features: profile ? featuresOf(featureBits(profile.features)) : {},
  };
}

/** Reads a node's key from its bytes, or from hex. */
export function vertexOf(key: Uint8Array | string): NodeId {
  const digits = typeof key === 'string' ? key.toLowerCase() : hexOf(key);
  const wrong = /[^0-9a-f]/u.exec(digits)?.[0];
  if (wrong !== undefined) throw failure(`encoding/hex: invalid byte: '${wrong}'`);
  if (digits.length % 2 === 1) throw failure('encoding/hex: odd length hex string');
  if (digits.length !== 66) throw failure(`invalid vertex length of ${digits.length / 2}, want 33`);
  return digits;
}
