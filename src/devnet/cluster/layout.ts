/** Converts between a topology, whose nodes have names, and the edges of a cluster, whose nodes are numbers. */
import { HashSeeded } from '../testing/seeded.ts';
import { pushOf, type Topology, type TopologyChannel, type TopologyNode } from '../topology/topology.ts';
import { nameOf } from './names.ts';
import type { Settings } from './state.ts';
import { channelsOf, range, TRUNK_SAT, type Edge } from './topology.ts';

/** `--liquidity` and the lesson on liquidity add these two nodes. */
export const PROVIDER = { name: 'provider', provider: { capitalSat: 20_000_000n } } satisfies TopologyNode;
export const SHOP = { name: 'shop', empty: true, liquidity: { maxPriceSat: 10_000n } } satisfies TopologyNode;

/** Returns the large channel by which a provider joins a mesh. */
export const trunkOf = (from: string, to: string): TopologyChannel => channelOf({ capacitySat: TRUNK_SAT }, from, to);

/** Returns the topology of a cluster: its own, or the one that the options of its command line make. */
export function layoutOf(settings: Omit<Settings, 'ports' | 'chain'>): Topology {
  const { layout, nodes, with: foreign = [], topology, seed } = settings;
  if (layout !== undefined) return layout;
  const edges = channelsOf(topology, nodes + foreign.length, new HashSeeded(`${seed} topology`));
  const mesh: Topology = {
    nodes: [
      ...range(0, nodes).map((index) => ({ name: nameOf(index) })),
      ...foreign.map((implementation, index) => ({ name: nameOf(nodes + index), implementation })),
    ],
    channels: edges.map((edge) => channelOf(edge, nameOf(edge.opener), nameOf(edge.accepter))),
  };
  if (settings.liquidity !== true) return mesh;
  return {
    nodes: [...mesh.nodes, PROVIDER, { ...SHOP, peers: [nameOf(0)] }],
    channels: [...mesh.channels, trunkOf(PROVIDER.name, nameOf(nodes - 1))],
  };
}

export function edgesOf({ nodes, channels }: Topology): Edge[] {
  const names = nodes.map(({ name }) => name);
  return channels.map(({ from, to, ...terms }) => ({
    opener: names.indexOf(from),
    accepter: names.indexOf(to),
    ...terms,
  }));
}

/** Returns an edge between nodes of these names. By default, half of its capacity is on either side. */
export function channelOf(edge: Omit<Edge, 'opener' | 'accepter'>, from: string, to: string): TopologyChannel {
  const {
    capacitySat,
    contributionSat,
    pushMsat = pushOf(capacitySat),
    private: isPrivate = false,
    policies = {},
  } = edge;
  return {
    from,
    to,
    capacitySat,
    pushMsat,
    ...(contributionSat !== undefined && { contributionSat }),
    private: isPrivate,
    policies,
  };
}
