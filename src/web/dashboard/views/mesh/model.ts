/**
 * Describes the mesh for drawing: nodes, the channels between them, and each side's balance. It is made from the
 * answers of the APIs.
 */
import { isPendingOpen } from '../../../../../machines/channel/lifecycle.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import { formatWholeSat, msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { labelOf, type Implementation } from '../../../../devnet/cluster/choices.ts';
import type { LinkView } from '../../../../devnet/link-shaping/inputs.ts';
import type { ClusterMesh, ClusterTower, Output } from '../../api/types.ts';
import { nodeColours, type NodeColour } from '../../lib/node-colour.ts';
import { nameOr } from '../../lib/text.ts';

export type NodeState = 'up' | 'starting' | 'down' | 'unknown';
export type ChannelLook = 'open' | 'opening' | 'offline' | 'closing' | 'cut';

export interface MeshNode {
  readonly id: string;
  readonly name: string;
  readonly state: NodeState;
  /** Only a cluster's node of another implementation has this. */
  readonly implementation?: Implementation | undefined;
  /** True for the node that serves the page. */
  readonly isOwn: boolean;
  /** The node is in a cluster's mesh, but the cluster does not run it and cannot call its API. */
  readonly isExternal?: true;
  /** An external node of a shared cluster. */
  readonly isGuest?: true;
  /** The sum of the node's balances in the drawn channels. A single node knows only its own. */
  readonly balanceMsat?: Msat;
  /** Only a cluster's tower has this. It has no node id, so its `id` is its name. */
  readonly watches?: readonly Watch[];
  /** Only the drawn route tells of this node. */
  readonly isOfRoute?: true;
}

/** A tower watches for this node. */
export interface Watch {
  readonly nodeId: string;
  /** The last cheat on the node, if the tower follows one. */
  readonly breach?: { readonly isPunished: boolean; readonly text: string };
}

export interface MeshChannel {
  /** The short channel id, or the channel id as long as there is no short one. */
  readonly key: string;
  /** Only our own channels have this. */
  readonly channelId?: string;
  readonly a: string;
  readonly b: string;
  readonly capacityMsat: Msat;
  /** The balance of each side without HTLCs in flight. It is known only for our own channels. */
  readonly balance?: { readonly aMsat: Msat; readonly bMsat: Msat };
  /** The announced policies of `a` and `b`. Only the channels of other nodes have them. */
  readonly policies?: readonly Output<'graph'>['channels'][number]['policy1'][];
  readonly look: ChannelLook;
  /** Only a channel of a cluster has this, while its link is slow or cut one way. */
  readonly link?: LinkView;
  readonly state: string;
  /** This channel only holds a node of the drawn route in its place, and is not drawn. */
  readonly isOfRoute?: true;
}

export interface Mesh {
  readonly nodes: ReadonlyMap<string, MeshNode>;
  readonly channels: ReadonlyMap<string, MeshChannel>;
}

export const emptyMesh: Mesh = { nodes: new Map(), channels: new Map() };

export function titleOf(node: MeshNode): string {
  if (node.watches !== undefined) return `${node.name} (tower)`;
  return node.isExternal ? `${node.name} (${node.isGuest ? 'guest' : 'external'})` : labelOf(node);
}

/** Returns the nodes without a tower that is drawn among them. */
export const realNodes = ({ nodes }: Mesh): MeshNode[] =>
  [...nodes.values()].filter(({ watches }) => watches === undefined);

/** Returns each node's colour by its id. The page's own node and its peers choose first, and a tower gets none. */
export function coloursOf(mesh: Mesh): ReadonlyMap<string, NodeColour | undefined> {
  const all = realNodes(mesh);
  const ownId = all.find(({ isOwn }) => isOwn)?.id;
  const peers = new Set(
    [...mesh.channels.values()].flatMap(({ a, b }) => (a === ownId ? [b] : b === ownId ? [a] : [])),
  );
  const rankOf = ({ id }: MeshNode): number => (id === ownId ? 2 : Number(peers.has(id)));
  const nodes = all.toSorted((a, b) => rankOf(b) - rankOf(a));
  const colours = nodeColours(nodes.map(({ name }) => name));
  return new Map(nodes.map(({ id }, index) => [id, colours[index]]));
}

type Summary = Output<'channels'>['channels'][number];

/** Returns the mesh that a single node knows: the network from gossip, with the node's own channels and peers. */
export function meshOfNode(known: {
  readonly info: Output<'getinfo'>;
  readonly graph: Output<'graph'>;
  readonly channels: readonly Summary[];
  readonly peers: Output<'peers'>['peers'];
}): Mesh {
  const { info, graph, channels, peers } = known;
  const nodes = new Map<string, MeshNode>();
  const add = (id: string, alias: string | undefined, state: NodeState = 'unknown', isOwn = false): void => {
    const earlier = nodes.get(id);
    nodes.set(id, {
      id,
      name: nameOr(alias, id),
      isOwn,
      state: earlier === undefined || state !== 'unknown' ? state : earlier.state,
    });
  };
  for (const { nodeId, alias } of graph.nodes) add(nodeId, alias);
  for (const { nodeId, alias, connected } of peers)
    add(nodeId, alias ?? nodes.get(nodeId)?.name, connected ? 'up' : 'down');
  for (const { nodeId, alias } of channels) if (!nodes.has(nodeId)) add(nodeId, alias, 'down');
  add(info.nodeId, info.alias, 'up', true);

  const drawn = new Map<string, MeshChannel>();
  for (const channel of graph.channels.map(announcedChannel)) {
    for (const id of [channel.a, channel.b]) if (!nodes.has(id)) add(id, undefined);
    drawn.set(channel.key, channel);
  }
  for (const channel of channels) {
    const own = channelOf(channel, info.nodeId);
    drawn.set(own.key, own);
  }
  return withBalances({ nodes, channels: drawn }, ({ isOwn }) => isOwn);
}

/** Returns the mesh of a whole cluster. Each channel is described by one of its two nodes. */
export function meshOfCluster(cluster: ClusterMesh, channels: ReadonlyMap<string, readonly Summary[]>): Mesh {
  const nodes = new Map<string, MeshNode>(
    cluster.nodes.map(({ name, nodeId, state, implementation }) => [
      nodeId,
      { id: nodeId, name, state, implementation, isOwn: false },
    ]),
  );
  if (cluster.tower !== undefined) nodes.set(cluster.tower.name, towerNode(cluster.tower, nodes));
  const idOf = new Map(cluster.nodes.map(({ name, nodeId }) => [name, nodeId]));
  const links = new Map(
    cluster.links.map((link) => [pairKey(idOf.get(link.a) ?? link.a, idOf.get(link.b) ?? link.b), link]),
  );
  const drawn = new Map<string, MeshChannel>();
  for (const [name, summaries] of channels) {
    const id = idOf.get(name);
    if (id === undefined) continue;
    for (const summary of summaries) {
      const channel = channelOf(summary, id);
      const { nodeId, alias, state } = summary;
      // A node that was removed from the cluster leaves closing channels behind, and must not return as external.
      if (!nodes.has(nodeId) && state !== 'closing') nodes.set(nodeId, externalNode(nodeId, alias));
      const isKnown = nodes.has(channel.a) && nodes.has(channel.b);
      if (!isKnown || (drawn.has(channel.key) && nodes.get(id)?.state !== 'up')) continue;
      const isDown = [channel.a, channel.b].some(
        (end) => !nodes.get(end)?.isExternal && nodes.get(end)?.state !== 'up',
      );
      const link = links.get(pairKey(channel.a, channel.b));
      const isCut = link?.isCut === true || link?.muted !== undefined;
      const look = isCut ? 'cut' : channel.look === 'open' && isDown ? 'offline' : channel.look;
      drawn.set(channel.key, { ...channel, look, ...((link?.shape ?? link?.muted) && link && { link }) });
    }
  }
  return withBalances({ nodes, channels: drawn }, ({ name, isExternal }) => isExternal ?? channels.has(name));
}

/** Adds the guests of a shared cluster, by the names in a node's graph, and their channels with each other. */
export function withGuests(mesh: Mesh, graph: Output<'graph'> | undefined): Mesh {
  const [nodes, channels] = [new Map(mesh.nodes), new Map(mesh.channels)];
  const aliases = new Map(graph?.nodes.map(({ nodeId, alias }) => [nodeId, alias]));
  const isGuest = (id: string): boolean => mesh.nodes.get(id)?.isExternal ?? !mesh.nodes.has(id);
  for (const channel of (graph?.channels ?? []).filter(({ spent }) => spent !== true).map(announcedChannel)) {
    if (!isGuest(channel.a) || !isGuest(channel.b)) continue;
    channels.set(channel.key, channel);
    for (const id of [channel.a, channel.b]) nodes.set(id, nodes.get(id) ?? externalNode(id, undefined));
  }
  // The cluster does not know the balances of channels between guests, so it cannot sum a guest's.
  for (const { id, name, balanceMsat: _, ...node } of [...nodes.values()].filter(({ isExternal }) => isExternal)) {
    const alias = aliases.get(id);
    nodes.set(id, { ...node, id, name: alias === undefined ? name : nameOr(alias, id), isGuest: true });
  }
  return { nodes, channels };
}

function externalNode(id: string, alias: string | undefined): MeshNode {
  return { id, name: nameOr(alias, id), state: 'unknown', isOwn: false, isExternal: true };
}

function announcedChannel(channel: Output<'graph'>['channels'][number]): MeshChannel {
  const { shortChannelId: key, node1: a, node2: b, capacitySat, policy1, policy2 } = channel;
  const capacityMsat = satToMsat(capacitySat);
  return { key, a, b, capacityMsat, policies: [policy1, policy2], look: 'open', state: 'announced' };
}

function withBalances({ nodes, channels }: Mesh, isKnown: (node: MeshNode) => boolean): Mesh {
  const sums = new Map<string, Msat>();
  for (const { a, b, balance } of channels.values()) {
    sums.set(a, (sums.get(a) ?? 0n) + (balance?.aMsat ?? 0n));
    sums.set(b, (sums.get(b) ?? 0n) + (balance?.bMsat ?? 0n));
  }
  const withSum = (node: MeshNode): MeshNode =>
    isKnown(node) ? { ...node, balanceMsat: sums.get(node.id) ?? 0n } : node;
  return { nodes: new Map([...nodes].map(([id, node]) => [id, withSum(node)])), channels };
}

function towerNode({ name, state, watches, breaches }: ClusterTower, nodes: Mesh['nodes']): MeshNode {
  const watchOf = ({ nodeId }: ClusterTower['watches'][number]): Watch => {
    const own = breaches.filter(({ victim }) => victim === nodes.get(nodeId)?.name);
    const last = own.toSorted((a, b) => a.blockHeight - b.blockHeight).at(-1);
    if (last === undefined) return { nodeId };
    const text = `${last.state}: ${formatWholeSat(satToMsat(last.amountSat))} sat`;
    return { nodeId, breach: { isPunished: last.state === 'punished', text } };
  };
  return { id: name, name, state, isOwn: false, watches: watches.map(watchOf) };
}

/** Describes a channel as an event of a cluster's node reports it. */
export interface ToldChannel extends Pick<Summary, 'channelId' | 'state' | 'connection' | 'localMsat' | 'remoteMsat'> {
  readonly node: string;
}

/**
 * Updates the nodes' channels with the reports of events. `unknown` has the nodes whose list of channels has changed,
 * so that they must be asked for it.
 */
export function withTold(
  channels: ReadonlyMap<string, readonly Summary[]>,
  told: readonly ToldChannel[],
): { readonly channels: ReadonlyMap<string, readonly Summary[]>; readonly unknown: ReadonlySet<string> } {
  const next = new Map(channels);
  const unknown = new Set<string>();
  const byNode = new Map(told.map(({ node }) => [node, new Map<string, ToldChannel>()]));
  for (const one of told) byNode.get(one.node)?.set(one.channelId, one);
  for (const [node, last] of byNode) {
    const summaries = (channels.get(node) ?? []).map((summary) => {
      const one = last.get(summary.channelId);
      if (one === undefined || one.state !== summary.state) return summary;
      last.delete(summary.channelId);
      const { connection, localMsat, remoteMsat } = one;
      return { ...summary, connection, localMsat, remoteMsat };
    });
    next.set(node, summaries);
    if (last.size > 0) unknown.add(node);
  }
  return { channels: next, unknown };
}

function channelOf(channel: Summary, ownId: string): MeshChannel {
  const { channelId, shortChannelId, nodeId, state, connection, capacitySat, localMsat, remoteMsat } = channel;
  // Both ends report the channel. It must look the same whichever report came last.
  const isA = ownId < nodeId;
  const [aMsat, bMsat] = isA ? [localMsat, remoteMsat] : [remoteMsat, localMsat];
  return {
    key: shortChannelId ?? channelId,
    channelId,
    a: isA ? ownId : nodeId,
    b: isA ? nodeId : ownId,
    capacityMsat: satToMsat(capacitySat),
    // Once the channel closes on chain, its transactions decide who gets what.
    ...(state !== 'closing' && { balance: { aMsat: msatOf(aMsat), bMsat: msatOf(bMsat) } }),
    look: lookOf(state, connection),
    state,
  };
}

function lookOf(state: Summary['state'], connection: string): ChannelLook {
  if (isPendingOpen(state)) return 'opening';
  if (state !== 'normal') return 'closing';
  return connection === 'online' ? 'open' : 'offline';
}

const pairKey = (a: string, b: string): string => (a < b ? `${a} ${b}` : `${b} ${a}`);
