/** Adds a gateway to a topology for each node of the graph that a channel names. */
import type { EdgePolicy } from '../../lightning/routing/graph/channel.ts';
import { isNodeId, nodeName } from '../topology/fields.ts';
import { MAX_CAPACITY_SAT, MAX_NODES, topologyOf, TopologyError } from '../topology/topology.ts';
import type { Topology, TopologyChannel, TopologyNode } from '../topology/topology.ts';
import type { KeyedGraph } from './keyed-graph.ts';

const DEFAULT_CAPACITY_SAT = 10_000_000n;
const NUM_DEFAULT_HUBS = 4;
/** A daemon accepts no values beyond these. */
const [MAX_FEE, MIN_CLTV_DELTA, MAX_CLTV_DELTA] = [1_000_000, 34, 2_016];

function refuse(message: string): never {
  throw new TopologyError('invalid_topology', message);
}

/** Gives each of these nodes two channels to the largest nodes of the graph. */
export function defaultTopology(keyed: KeyedGraph, names: readonly string[]): Topology {
  const largest = keyed.largestNodes().slice(0, NUM_DEFAULT_HUBS);
  if (largest.length === 0) refuse('the graph has no enabled channel');
  const hubs = largest.map((node) => keyed.fileId(node));
  const channels = names.flatMap((name, index) =>
    [...new Set([0, 1].map((next) => hubs[(2 * index + next) % hubs.length] ?? ''))].map(
      (hub) => [name, hub, DEFAULT_CAPACITY_SAT] as const,
    ),
  );
  return withGateways(keyed, topologyOf({ channels }));
}

/** Returns the topology with names in place of the ids. The new gateways come after the other nodes. */
export function withGateways(keyed: KeyedGraph, topology: Topology): Topology {
  const nodes: TopologyNode[] = [];
  for (const node of topology.nodes) nodes.push(completed(keyed, node, nodes));
  const nameOf = (end: string): string => {
    if (!isNodeId(end)) return end;
    const index = keyed.findNode(end);
    const standsFor = keyed.fileId(index);
    const known = nodes.find((node) => node.standsFor === standsFor);
    if (known !== undefined) return known.name;
    const spelled = (keyed.alias(index) ?? '')
      .toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join('-');
    const names = [spelled, `hub-${standsFor.slice(0, 8)}`, `hub-${standsFor.slice(0, 28)}`];
    const name =
      names.find((each) => nodeName.safeParse(each).success && nodes.every((node) => node.name !== each)) ?? '';
    nodes.push(completed(keyed, { name, standsFor }, nodes));
    return name;
  };
  const channels = topology.channels.map((channel): TopologyChannel => {
    const policies = Object.fromEntries(Object.entries(channel.policies).map(([end, policy]) => [nameOf(end), policy]));
    const [from, to] = [nameOf(channel.from), nameOf(channel.to)];
    if ([from, to].every((end) => nodes.some(({ name, standsFor }) => name === end && standsFor !== undefined)))
      refuse(`expected one of your own nodes at one end of each channel, got ${from} and ${to} of the graph`);
    return { ...channel, from, to, policies };
  });
  const isApart = channels.length > 0 && nodes.every(({ standsFor }) => standsFor === undefined);
  const alias = isApart ? nodes.find(({ name }) => keyed.nodesNamed(name).length > 0)?.name : undefined;
  if (alias) refuse(`no channel leads into the graph: if ${alias} means one of its nodes, give that node's id instead`);
  if (nodes.length > MAX_NODES) refuse(`expected at most ${MAX_NODES} nodes with their gateways, got ${nodes.length}`);
  return { nodes, channels };
}

/**
 * Gives a gateway the settings that its author has left open. It asks what the real node usually asks. It also connects
 * to the gateways before it, since gossip about the real channels cannot cross the stand-ins.
 */
function completed(keyed: KeyedGraph, node: TopologyNode, earlier: readonly TopologyNode[]): TopologyNode {
  if (node.implementation !== undefined)
    refuse(`${node.name} is ${node.implementation}, which cannot be given a graph`);
  if (node.standsFor === undefined) return node;
  const index = keyed.findNode(node.standsFor);
  const twin = earlier.find(({ standsFor }) => standsFor === keyed.fileId(index));
  if (twin !== undefined) refuse(`${twin.name} and ${node.name} stand for the same node of the graph`);
  const policies = keyed.enabledEdgesFrom(index).flatMap((edge) => keyed.policy(edge) ?? []);
  const median = (of: (policy: EdgePolicy) => number, min: number, max: number): number =>
    Math.min(Math.max(policies.map(of).toSorted((a, b) => a - b)[policies.length >> 1] ?? min, min), max);
  const gateways = earlier.filter(({ standsFor }) => standsFor !== undefined).map(({ name }) => name);
  return {
    ...node,
    standsFor: keyed.fileId(index),
    peers: node.peers ?? gateways.slice(-2),
    channel: { maxFundingSat: MAX_CAPACITY_SAT, ...node.channel },
    policy: {
      feeBaseMsat: BigInt(median(({ feeBaseMsat }) => feeBaseMsat, 0, MAX_FEE)),
      feePpm: median(({ feeProportionalMillionths }) => feeProportionalMillionths, 0, MAX_FEE),
      cltvExpiryDelta: median(({ cltvExpiryDelta }) => cltvExpiryDelta, MIN_CLTV_DELTA, MAX_CLTV_DELTA),
      ...node.policy,
    },
  };
}
