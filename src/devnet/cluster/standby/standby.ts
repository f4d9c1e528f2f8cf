/** Gives the first node of a cluster a log in PostgreSQL and a standby, as `--standby` asks. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { findPostgres, NoPostgresError } from '../../postgres/programs.ts';
import { PostgresServer } from '../../postgres/server.ts';
import type { Seeded } from '../../testing/seeded.ts';
import type { Topology } from '../../topology/topology.ts';
import { findProblems } from '../check.ts';
import type { Cluster, StartedCluster } from '../cluster.ts';
import { nameOf } from '../names.ts';
import type { NodeProcess } from '../node-process.ts';
import type { ClusterOptions } from '../options.ts';
import type { ProcessGroup } from '../process.ts';
import { takeSnapshot } from '../snapshot.ts';
import type { StateFolder } from '../state.ts';
import { Machines, writeLogSettings } from './machines.ts';
import { refusals } from './refusals.ts';
import { SteadyPayments } from './steady-payments.ts';

const NODE = nameOf(0);
const STANDBY = `${NODE}2`;
/** The node of a large star has more peers than a small machine can keep paying. */
const MAX_PAYING_PEERS = 3;

export interface FailoverReport {
  readonly killed: string;
  readonly leader: string;
  readonly numPayments: number;
  /** The time from the kill until new payments had arrived in all directions. */
  readonly resumedMs: number;
  readonly problems: readonly string[];
}

/** Throws `RunnelError` if the other options or this machine rule a standby out. */
export function assertStandbyFits({ given }: ClusterOptions): void {
  const reasons = {
    keep: "the node's log is in a PostgreSQL that ends with the cluster",
    from: 'a saved node has no log in PostgreSQL',
    file: `the standby is for ${NODE} of the built-in topologies`,
    tower: refusals.cheat,
    links: refusals.links,
  };
  for (const [name, reason] of Object.entries(reasons)) {
    if (given.has(name))
      throw new RunnelError('has_standby', `--standby does not work with --${name}, since ${reason}: leave one out`);
  }
  if (findPostgres() === undefined) throw new NoPostgresError();
}

/** Starts a PostgreSQL with a synchronous replica for the first node, which must not run yet. Returns its URL. */
export async function startLog(group: ProcessGroup, state: StateFolder): Promise<string> {
  const primary = await PostgresServer.create();
  group.afterStop(() => primary.remove());
  const replica = await primary.addReplica();
  group.afterStop(() => replica.remove());
  const url = primary.url();
  writeLogSettings(state.dataDir(NODE), { url, name: NODE });
  return url;
}

export async function addStandby(cluster: StartedCluster, group: ProcessGroup, url: string): Promise<StartedCluster> {
  const [node] = cluster.nodes;
  if (node === undefined) throw new RangeError('expected a node');
  const machines = new Machines(cluster, node);
  group.afterStop(async () => machines.close());
  const daemon = await machines.add({ url, name: STANDBY });
  await machines.untilFollowed();
  return { ...cluster, standby: { node, daemon } };
}

/**
 * Has the node dial its peers before they dial it. They know no standby's address, and a node remembers the address of
 * another implementation only if it has reached it there.
 */
export async function dialPeers({ links }: Cluster, { channels }: Topology): Promise<void> {
  for (const { from } of channels.filter(({ to }) => to === NODE)) await links.connect({ name: NODE }, { name: from });
}

/** Kills the leader while the node and its peers pay each other, and checks every balance afterwards. */
export async function checkFailover(
  cluster: Cluster,
  node: NodeProcess,
  random: Seeded,
  say: (text: string) => void,
): Promise<FailoverReport> {
  const { channels } = await node.client.channels({ state: 'normal' });
  const peers = cluster.nodes
    .filter(({ id }) => channels.some(({ nodeId }) => nodeId === id))
    .slice(0, MAX_PAYING_PEERS);
  const payments = new SteadyPayments(
    peers.map((peer) => [node, peer]),
    random,
  );
  const before = await takeSnapshot(cluster);
  const killed = node.leader;
  try {
    payments.start();
    await payments.goOn();
    say(`${killed.name} is killed while it pays and is paid`);
    const killedAtMs = performance.now();
    await killed.kill();
    await payments.goOn();
    const resumedMs = Math.round(performance.now() - killedAtMs);
    say(`${node.leader.name} leads, and payments go on after ${(resumedMs / 1_000).toFixed(1)} s`);
    await payments.finish();
    const problems = findProblems(before, await takeSnapshot(cluster), payments.paid);
    return { killed: killed.name, leader: node.leader.name, numPayments: payments.paid.length, resumedMs, problems };
  } finally {
    payments.close();
  }
}
