/** Gives nodes what their fields in a topology promise beside channels: a provider's capital, and first peers. */
import { minOf, type Sat } from '../../../protocols/units.ts';
import { fund, RESERVE_SAT } from './add-channel.ts';
import type { Party } from './open.ts';
import { assertRoomFor, assertUp, heardBy, memberOf, type Site } from './site.ts';
import { MAX_CAPACITY_SAT, withoutGraph, type Topology, type TopologyNode } from './topology.ts';

export const isProvider = ({ provider }: TopologyNode): boolean => (provider?.capitalSat ?? 0n) > 0n;

/** Returns the coins that a node needs for the channels that it offers, as far as one block's reward covers them. */
export function capitalOf({ provider, empty }: TopologyNode): Sat {
  const capitalSat = empty === true ? 0n : (provider?.capitalSat ?? 0n);
  return capitalSat === 0n ? 0n : minOf(capitalSat, MAX_CAPACITY_SAT) + RESERVE_SAT;
}

/** Returns these new nodes and channels as they join the mesh: with names for all ends, and with new gateways last. */
export function asJoining(site: Site, { nodes, channels }: Topology): Topology {
  const present = site.members().map(({ settings }) => settings);
  const whole = (site.withGateways ?? withoutGraph)({ nodes: [...present, ...nodes], channels });
  return { nodes: whole.nodes.slice(present.length), channels: whole.channels };
}

/** Throws `ApiError` unless this node can join the mesh now. */
export function assertJoinable(site: Site, { name, peers = [] }: TopologyNode): void {
  assertRoomFor(site, name);
  assertUp(...peers.map((peer) => memberOf(site, peer)));
}

/** Funds the providers among these running nodes, and connects each node to its peers. */
export async function equip(site: Site, nodes: readonly TopologyNode[]): Promise<void> {
  const providers = nodes.filter((node) => capitalOf(node) > 0n);
  // The fee reserve is a coin of its own, so that it stays confirmed when a sale spends the other.
  await fund(
    site,
    providers.map(({ name }) => [memberOf(site, name), RESERVE_SAT]),
  );
  await fund(
    site,
    providers.map((node) => [memberOf(site, node.name), capitalOf(node)]),
  );
  await meetPeers(site, nodes);
}

/** This is the part of a `Site` that a cluster has before its control runs. */
interface Meeting<Node extends Party> extends Pick<Site, 'until'> {
  members(): readonly Node[];
  connect(from: Node, to: Node): Promise<void>;
}

/** Connects each of these nodes to its peers, and resolves once it has their gossip. */
export async function meetPeers<Node extends Party>(
  site: Meeting<Node>,
  nodes: readonly TopologyNode[],
): Promise<void> {
  const members = site.members();
  const pairs = members.flatMap((node) => {
    const peers = nodes.find(({ name }) => name === node.name)?.peers ?? [];
    return members.filter(({ name }) => peers.includes(name)).map((peer) => [node, peer] as const);
  });
  for (const [node, peer] of pairs) await site.connect(node, peer);
  for (const [node, peer] of pairs) {
    await site.until(`${node.name} has the gossip of ${peer.name}`, async () => {
      const known = new Set(await gossipOf(node, members));
      const unknown = (await gossipOf(peer, members)).find((id) => !known.has(id));
      return unknown && `it does not know ${unknown}`;
    });
  }
}

/** Returns the ids of the public channels that a node can route through, and of their nodes that it knows by name. */
async function gossipOf(node: Party, members: readonly Party[]): Promise<string[]> {
  const { channels, nodes } = await heardBy(node, members);
  const usable = channels.filter(({ policy1, policy2 }) => policy1?.disabled === false && policy2?.disabled === false);
  const ends = new Set(usable.flatMap(({ node1, node2 }) => [node1, node2]));
  return [
    ...usable.map(({ shortChannelId }) => shortChannelId),
    ...nodes.filter(({ nodeId, alias }) => alias !== undefined && ends.has(nodeId)).map(({ nodeId }) => nodeId),
  ];
}
