import { choosePorts, startCluster, type Cluster } from '../../../src/devnet/cluster/cluster.ts';
import { openChannels, waitForChannels, waitForGossip } from '../../../src/devnet/cluster/open-channels.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { LineEnd } from './line-end.ts';
import { Line } from './line.ts';
import { CAPACITY_SAT } from './load.ts';

/** Runs fresh daemons in a line, with their default settings, for as long as `use` takes. */
export async function withLine<Result>(
  hops: number,
  use: (line: Line, cluster: Cluster) => Promise<Result>,
  { hasTower = false } = {},
): Promise<Result> {
  const edges = Array.from({ length: hops }, (_, opener) => ({
    opener,
    accepter: opener + 1,
    capacitySat: CAPACITY_SAT,
  }));
  const state = new StateFolder(undefined);
  const group = new ProcessGroup((child) => process.stderr.write(`${child.failure()}\n`));
  // A long run that is interrupted would leave gigabytes.
  const removeState = (): void => state.close({ leave: false });
  process.once('exit', removeState);
  try {
    const ports = await choosePorts(hops + 1, [], Number(hasTower));
    const towerPort = hasTower ? ports.pop() : undefined;
    const settings = {
      nodes: hops + 1,
      topology: 'line',
      seed: 'payments',
      chain: 'embedded',
      ports,
      ...(towerPort !== undefined && { towerPort }),
    } as const;
    // A cluster's nodes would ask for blocks ten times as often as other nodes.
    const flags = ['--chain-poll-interval-ms', '1000'];
    const cluster = await startCluster({ group, state, settings, flags });
    await openChannels(cluster, edges);
    await waitForChannels(cluster, edges);
    await waitForGossip(cluster, edges);
    const [first, last] = [cluster.nodes[0], cluster.nodes[hops]];
    if (first === undefined || last === undefined) throw new Error(`expected ${hops + 1} nodes`);
    return await use(new Line(cluster.nodes, await LineEnd.open(first), await LineEnd.open(last)), cluster);
  } finally {
    await group.stop();
    process.off('exit', removeState);
    removeState();
  }
}
