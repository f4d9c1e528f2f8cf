import { choosePorts, startCluster, type StartedCluster } from '../../../src/devnet/cluster/cluster.ts';
import { nameOf } from '../../../src/devnet/cluster/names.ts';
import { openChannels, waitForChannels, waitForGossip } from '../../../src/devnet/cluster/open-channels.ts';
import type { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { LineEnd } from './line-end.ts';
import { Line } from './line.ts';
import { CAPACITY_SAT } from './load.ts';
import { withProcesses } from './processes.ts';

export interface LineOptions {
  readonly hasTower?: boolean;
  /** The first so many nodes are lnd, and the chain is a bitcoind then. */
  readonly numLnds?: number;
  /** By default the opener of each channel dials its peer. */
  readonly isDialledBack?: boolean;
  /** Called before any daemon starts. */
  readonly prepare?: (state: StateFolder) => void;
}

/** Runs fresh daemons in a line, with their default settings, for as long as `use` takes. */
export function withNodes<Result>(
  hops: number,
  use: (cluster: StartedCluster) => Promise<Result>,
  { hasTower = false, numLnds = 0, isDialledBack = false, prepare }: LineOptions = {},
): Promise<Result> {
  const edges = Array.from({ length: hops }, (_, opener) => ({
    opener,
    accepter: opener + 1,
    capacitySat: CAPACITY_SAT,
  }));
  return withProcesses(async (group, state) => {
    prepare?.(state);
    const ports = await choosePorts(hops + 1, [], Number(hasTower));
    const towerPort = hasTower ? ports.pop() : undefined;
    const nodes = Array.from({ length: hops + 1 }, (_, index) => ({
      name: nameOf(index),
      ...(index < numLnds && { implementation: 'lnd' as const }),
    }));
    const settings = {
      nodes: hops + 1,
      topology: 'line',
      seed: 'payments',
      chain: numLnds > 0 ? 'bitcoind' : 'embedded',
      ports,
      ...(numLnds > 0 && { layout: { nodes, channels: [] } }),
      ...(towerPort !== undefined && { towerPort }),
    } as const;
    // A cluster's nodes would ask for blocks ten times as often as other nodes.
    const flags = ['--chain-poll-interval-ms', '1000'];
    const cluster = await startCluster({ group, state, settings, flags });
    for (const { opener, accepter } of isDialledBack ? edges : [])
      await cluster.links.connect({ name: nameOf(accepter) }, { name: nameOf(opener) });
    await openChannels(cluster, edges);
    await waitForChannels(cluster, edges);
    await waitForGossip(cluster, edges);
    return use(cluster);
  });
}

/** Like `withNodes`, with the `Line` that pays from end to end. */
export function withLine<Result>(
  hops: number,
  use: (line: Line, cluster: StartedCluster) => Promise<Result>,
  options?: LineOptions,
): Promise<Result> {
  const useLine = async (cluster: StartedCluster): Promise<Result> => {
    const [first, last] = [cluster.nodes[0], cluster.nodes[hops]];
    if (first === undefined || last === undefined) throw new Error(`expected ${hops + 1} nodes`);
    return use(new Line(cluster.nodes, await LineEnd.open(first), await LineEnd.open(last)), cluster);
  };
  return withNodes(hops, useLine, options);
}
