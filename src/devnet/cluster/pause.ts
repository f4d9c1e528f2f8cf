/** Ends all processes of a cluster and starts them again, for work that needs their folders at rest. */
import { ApiError } from '../../api/api-error.ts';
import { STARTS_AT_ONCE, type Cluster } from './cluster.ts';
import type { DaemonProcess } from './daemon-process.ts';
import { forEachLimited } from './wait.ts';

/** The tower comes first: a node asks it at its start whether its database is old. */
const daemonsOf = ({ nodes, tower }: Cluster): DaemonProcess[] => [...(tower === undefined ? [] : [tower]), ...nodes];

/** Returns the names of the daemons that run or start. */
export const runningIn = (cluster: Cluster): string[] =>
  daemonsOf(cluster).flatMap(({ name, state }) => (state === 'down' ? [] : name));

/** Ends the daemons, and then the chain. */
export async function endAll(cluster: Cluster, how: 'stop' | 'kill'): Promise<void> {
  await Promise.all(daemonsOf(cluster).map((daemon) => daemon[how]()));
  cluster.standIns?.halt();
  await cluster.chain.process[how]();
}

/** Starts the chain, and then the daemons with these names. */
export async function startAgain(cluster: Cluster, names: readonly string[]): Promise<void> {
  const { chain, tower, nodes } = cluster;
  await chain.startAgain();
  cluster.standIns?.resume();
  if (tower !== undefined && names.includes(tower.name)) await tower.restart();
  const wanted = nodes.filter(({ name }) => names.includes(name));
  await forEachLimited(wanted, STARTS_AT_ONCE, (node) => node.restart());
}

/** Does `work` while nothing runs. What ran before is started again, also if the work fails. */
export async function whileStopped<Result>(cluster: Cluster, work: () => Result): Promise<Result> {
  const running = runningIn(cluster);
  await endAll(cluster, 'stop');
  try {
    return await work();
  } finally {
    await startAgain(cluster, running);
  }
}

/**
 * Moves all clocks forward. The nodes are stopped meanwhile, since a running one has timers that count real time. At its
 * start a node sets them anew from what it has stored.
 */
export async function warpCluster(cluster: Cluster, seconds: number): Promise<void> {
  const foreign = cluster.nodes.find(({ implementation }) => implementation !== undefined);
  if (foreign !== undefined) {
    throw new ApiError(
      'refused',
      'warp_refused',
      `${foreign.name} is not a Runnel node, so its clock cannot be moved`,
      {
        hint: 'use a cluster of Runnel nodes alone',
      },
    );
  }
  await whileStopped(cluster, () => cluster.chain.warp(seconds));
}
