/** Lists a graph's channels as rows, which a benchmark can cut, copy or give to another router. */
import { mainnetChannels } from '../../../src/devnet/stand-ins/mainnet/mainnet.ts';
import type { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import type { EdgePolicy, GraphChannel } from '../../../src/lightning/routing/graph/channel.ts';

export interface GraphRow {
  readonly channel: GraphChannel;
  /** By direction; undefined: no update is known. */
  readonly policies: readonly [EdgePolicy | undefined, EdgePolicy | undefined];
}

/** Returns the copy of mainnet that Runnel ships. */
export const mainnetRows = (): GraphRow[] =>
  Array.from(mainnetChannels(), ({ ends: [a, b], policies: [ofA, ofB], ...channel }) => ({
    channel: { ...channel, nodeId1: a < b ? a : b, nodeId2: a < b ? b : a, usable: true },
    policies: a < b ? [ofA, ofB] : [ofB, ofA],
  }));

/**
 * What contradicts itself (BOLT 7: a maximum above the capacity) we do not route over, and LDK, told no capacities,
 * cannot see.
 */
export function withoutContradictions(rows: readonly GraphRow[]): GraphRow[] {
  return rows.map(({ channel, policies: [a, b] }) => {
    const sound = (policy: typeof a): typeof a =>
      policy !== undefined && policy.htlcMaximumMsat <= channel.capacityMsat ? policy : undefined;
    return { channel, policies: [sound(a), sound(b)] };
  });
}

export function addRows(graph: ChannelGraph, rows: readonly GraphRow[]): ChannelGraph {
  for (const { channel, policies } of rows) {
    graph.addChannel(channel);
    for (const direction of [0, 1] as const) {
      const policy = policies[direction];
      if (policy !== undefined) graph.applyUpdate(channel.shortChannelId, direction, policy);
    }
  }
  return graph;
}
