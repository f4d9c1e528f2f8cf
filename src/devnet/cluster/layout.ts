import { HashSeeded } from '../testing/seeded.ts';
/** Converts between a topology, whose nodes have names, and the edges of a cluster, whose nodes are numbers. */
import { pushOf, type Topology, type TopologyChannel } from '../topology/topology.ts';
import { nameOf } from './names.ts';
import type { Settings } from './state.ts';
import { channelsOf, range, type Edge } from './topology.ts';

/** Returns the topology of a cluster: its own, or the one that `--nodes`, `--with`, `--topology` and `--seed` make. */
export function layoutOf(settings: Omit<Settings, 'ports' | 'chain'>): Topology {
  const { layout, nodes, with: foreign = [], topology, seed } = settings;
  if (layout !== undefined) return layout;
  const edges = channelsOf(topology, nodes + foreign.length, new HashSeeded(`${seed} topology`));
  return {
    nodes: [
      ...range(0, nodes).map((index) => ({ name: nameOf(index) })),
      ...foreign.map((implementation, index) => ({ name: nameOf(nodes + index), implementation })),
    ],
    channels: edges.map((edge) => channelOf(edge, nameOf(edge.opener), nameOf(edge.accepter))),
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
export function channelOf(edge: Edge, from: string, to: string): TopologyChannel {
  const { capacitySat, pushMsat = pushOf(capacitySat), private: isPrivate = false, policies = {} } = edge;
  return { from, to, capacitySat, pushMsat, private: isPrivate, policies };
}
