/** Opens the channels of the topology that are missing, and waits until they are usable and every node knows them. */
import { listed } from '../../common/listed.ts';
import type { Output } from '../../sdk/client/client.ts';
import { openTogether } from '../topology/dual-funding.ts';
import { capitalOf, meetPeers } from '../topology/newcomers.ts';
import { openChannel } from '../topology/open.ts';
import { heardBy, isLasting, isUsable } from '../topology/site.ts';
import { depthFor, type Topology, type TopologyChannel, type TopologyNode } from '../topology/topology.ts';
import { arcsAmong } from '../topology/ways.ts';
import type { Cluster } from './cluster.ts';
import { mendingGossip } from './foreign/lost-gossip.ts';
import { fundWallets, waitForChain } from './funding.ts';
import { channelOf, edgesOf } from './layout.ts';
import type { NodeProcess } from './node-process.ts';
import { siteOf } from './site.ts';
import { distancesFrom, pairKey, type Edge } from './topology.ts';
import { forEachLimited, patienceMs, untilFor, waitUntil } from './wait.ts';

const OPENINGS_AT_ONCE = 2;

export type Channel = Output<'channels'>['channels'][number];

interface Link {
  readonly opener: NodeProcess;
  readonly accepter: NodeProcess;
  readonly channel: TopologyChannel;
}

/** Opens the missing channels, and resolves once all can be used and are known. */
export async function connectAll(cluster: Cluster, layout: Topology, say: (text: string) => void): Promise<void> {
  const edges = edgesOf(layout);
  say('connecting the nodes and opening channels');
  // The gateways meet first, since gossip about the new channels must pass between them.
  await connectPeers(cluster, { ...layout, nodes: layout.nodes.filter(({ standsFor }) => standsFor !== undefined) });
  const opened = await openChannels(cluster, edges, layout.nodes);
  await waitForChannels(cluster, edges);
  const kept = edges.length - opened;
  if (edges.length === 1) say(`1 channel is usable${kept > 0 ? ', from an earlier run' : ''}`);
  else say(`${edges.length} channels are usable${kept > 0 ? `, ${kept} of them from an earlier run` : ''}`);
  await waitForGossip(cluster, edges);
  await connectPeers(cluster, layout);
  say('every node knows every channel');
}

/** Connects the nodes to the `peers` that the topology names. */
export function connectPeers({ nodes, links }: Cluster, layout: Topology): Promise<void> {
  const connect = (from: NodeProcess, to: NodeProcess): Promise<void> => links.connect(from, to);
  return meetPeers({ members: () => nodes, connect, until: untilFor(nodes) }, layout.nodes);
}

/** Funds openers and providers, opens the missing channels and mines blocks. Returns how many were opened. */
export async function openChannels(
  cluster: Cluster,
  edges: readonly Edge[],
  settings: readonly TopologyNode[] = [],
): Promise<number> {
  const links = edges.map((edge) => linkOf(cluster, edge));
  const connect = ({ opener, accepter }: Link): Promise<void> => cluster.links.connect(opener, accepter);
  await forEachLimited(links, OPENINGS_AT_ONCE, connect);
  const missing = await linksWithout(links);
  const together = missing.filter(({ channel }) => channel.contributionSat !== undefined);
  const alone = missing.filter((link) => !together.includes(link));
  const needs = [
    ...together.map(({ accepter, channel }) => ({ node: accepter, amountSat: channel.contributionSat ?? 0n })),
    ...missing.map(({ opener, channel }) => ({ node: opener, amountSat: channel.capacitySat })),
    ...cluster.nodes.map((node, index) => ({ node, amountSat: settings[index] ? capitalOf(settings[index]) : 0n })),
  ].filter(({ amountSat }) => amountSat > 0n);
  if (needs.length > 0) {
    const empty = settings.filter((node) => node.empty === true).map(({ name }) => name);
    await fundWallets(cluster, needs, empty);
    const site = siteOf(
      cluster,
      cluster.nodes.map(({ name, implementation }, index) => settings[index] ?? { name, implementation }),
      (blocks) => cluster.chain.mine(blocks),
    );
    for (const { channel } of together) await openTogether(site, channel);
    // A restart has ended the connections that no channel needs yet.
    if (together.length > 0) await forEachLimited(alone, OPENINGS_AT_ONCE, connect);
    await forEachLimited(alone, OPENINGS_AT_ONCE, async ({ opener, accepter, channel }) => {
      await openChannel(opener, accepter, channel);
    });
    await waitUntil('the funding transactions are in the mempool', patienceMs(cluster.nodes), async () => {
      const waiting = (await cluster.chain.mempool()).length;
      return waiting >= alone.length ? undefined : `${waiting} of ${alone.length} are`;
    });
  }
  // This is needed even if no channel was opened, since an earlier run may have ended before its channels were deep
  // enough.
  await cluster.chain.mine(depthFor(settings));
  await waitForChain(cluster);
  return missing.length;
}

/** Waits until both ends of every channel can use it. */
export async function waitForChannels(cluster: Cluster, edges: readonly Edge[]): Promise<void> {
  await waitUntil('every channel is usable', patienceMs(cluster.nodes), async () => {
    for (const edge of edges) {
      const { opener, accepter } = linkOf(cluster, edge);
      const wanted = edges.filter((other) => pairKey(other) === pairKey(edge)).length;
      for (const [node, peer] of [
        [opener, accepter],
        [accepter, opener],
      ] as const) {
        const { channels } = await node.client.channels({ nodeId: peer.id });
        if (channels.filter(isUsable).length >= wanted) continue;
        const seen = channels.map(
          (channel) =>
            `${channel.state}, ${channel.connection}${channel.error === undefined ? '' : `: ${channel.error}`}`,
        );
        return `${node.name} has with ${peer.name} ${seen.join(' and ') || 'no channel'}`;
      }
    }
    return undefined;
  });
}

/**
 * Waits until every node has heard of every public channel with both its policies, and of the aliases of their nodes.
 * Gossip travels between peers, so a node hears only of the part of the mesh that it has a way to.
 */
export async function waitForGossip({ nodes }: Cluster, all: readonly Edge[]): Promise<void> {
  const gateways = nodes.flatMap(({ standsFor }, index) => (standsFor === undefined ? [] : index));
  const acrossGraph = arcsAmong(gateways).map(({ from, to }) => ({ opener: from, accepter: to, capacitySat: 0n }));
  const heard = nodes.map((node, index) => {
    const part = distancesFrom(index, [...all, ...acrossGraph], 0n);
    return { node, edges: all.filter((edge) => edge.private !== true && part.has(edge.opener)) };
  });
  const unheard = async (): Promise<string | undefined> => {
    for (const { node, edges } of heard.filter((each) => each.edges.length > 0)) {
      const withChannel = new Set(edges.flatMap(({ opener, accepter }) => [opener, accepter]));
      const graph = await heardBy(node, nodes);
      const complete = graph.channels.filter(
        ({ policy1, policy2 }) => policy1 !== undefined && policy2 !== undefined,
      ).length;
      if (complete < edges.length) return `${node.name} knows ${complete} of ${edges.length} channels`;
      const named = new Set(graph.nodes.filter(({ alias }) => alias !== undefined).map(({ nodeId }) => nodeId));
      const unnamed = nodes.filter(({ id }, index) => withChannel.has(index) && !named.has(id));
      if (unnamed.length > 0) return `${node.name} has no announcement of ${listed(unnamed.map(({ name }) => name))}`;
    }
    return undefined;
  };
  await waitUntil('the gossip has reached every node', patienceMs(nodes), mendingGossip(nodes, unheard));
}

/** Returns the links that have no channel. Two nodes may have several, so each channel counts for one link only. */
async function linksWithout(links: readonly Link[]): Promise<Link[]> {
  const taken = new Set<string>();
  const without = async (some: readonly Link[], fits: (channel: Channel, link: Link) => boolean): Promise<Link[]> => {
    const missing: Link[] = [];
    for (const link of some) {
      const { channels } = await link.opener.client.channels({ nodeId: link.accepter.id });
      const found = channels.find((each) => isLasting(each) && !taken.has(each.channelId) && fits(each, link));
      if (found === undefined) missing.push(link);
      else taken.add(found.channelId);
    }
    return missing;
  };
  const unlike = await without(
    links,
    ({ opener, capacitySat, announced }, { channel }) =>
      opener === 'local' && capacitySat === channel.capacitySat && announced !== channel.private,
  );
  // A channel that the user has opened in the place of a closed one serves as well.
  return without(unlike, () => true);
}

function linkOf({ nodes }: Cluster, edge: Edge): Link {
  const { opener, accepter } = edge;
  const [from, to] = [nodes[opener], nodes[accepter]];
  if (from === undefined || to === undefined) throw new RangeError(`no nodes ${opener} and ${accepter}`);
  return { opener: from, accepter: to, channel: channelOf(edge, from.name, to.name) };
}
