/** Runs a line of nodes, of which the second has several machines, and a PostgreSQL with a synchronous replica. */
import { rmSync } from 'node:fs';
import type { StartedCluster } from '../../../src/devnet/cluster/cluster.ts';
import { nameOf } from '../../../src/devnet/cluster/names.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { Machines, writeLogSettings, type LogSettings } from '../../../src/devnet/cluster/standby/machines.ts';
import { startProxy, type Proxy } from '../../../src/devnet/postgres/proxy.ts';
import { PostgresServer } from '../../../src/devnet/postgres/server.ts';
import { withNodes } from '../payments/start-line.ts';

export interface Site {
  readonly cluster: StartedCluster;
  readonly machines: Machines;
  /** The first node of the line. */
  readonly peer: NodeProcess;
  /** The proxies lead to this server, as a floating address does. */
  readonly postgres: { primary: PostgresServer; replica: PostgresServer };
  proxyOf(daemon: NodeProcess): Proxy;
  /** Replaces the data folder of a daemon that is down by one with only the seed and the settings. */
  replaceDisk(daemon: NodeProcess): void;
}

export interface SiteOptions {
  readonly hops: number;
  readonly standbys: number;
  readonly leaseSeconds?: number;
  /** The first node is an lnd. */
  readonly hasLnd?: boolean;
  /** The node never dials the first one, which finds each leader at the same port for Lightning peers. */
  readonly isFloating?: boolean;
}

export async function withSite<Result>(
  { hops, standbys, hasLnd = false, isFloating = false, ...lease }: SiteOptions,
  use: (site: Site) => Promise<Result>,
): Promise<Result> {
  const primary = await PostgresServer.create();
  // By default a replica waits 5 s before it dials its primary again.
  await primary.set('wal_retrieve_retry_interval', '100ms');
  const postgres = { primary, replica: await primary.addReplica() };
  const first = nameOf(1);
  const others = Array.from({ length: standbys }, (_, index) => `${first}-${index + 2}`);
  const proxies = new Map<string, Proxy>();
  for (const name of [first, ...others]) proxies.set(name, await startProxy(() => postgres.primary.port));
  const proxyOf = ({ name }: Pick<NodeProcess, 'name'>): Proxy => {
    const proxy = proxies.get(name);
    if (proxy === undefined) throw new RangeError(`no machine ${name}`);
    return proxy;
  };
  const settingsOf = (name: string): LogSettings => {
    const url = primary.url().replace(`:${primary.port}/`, `:${proxyOf({ name }).port}/`);
    return { url, name, ...lease };
  };
  const run = async (cluster: StartedCluster): Promise<Result> => {
    const [peer, node] = cluster.nodes;
    if (peer === undefined || node === undefined) throw new RangeError('expected two nodes');
    const machines = new Machines(cluster, node);
    const replaceDisk = ({ name, options: { dataDir } }: NodeProcess): void => {
      rmSync(dataDir, { recursive: true });
      machines.equip(dataDir, settingsOf(name));
    };
    try {
      for (const name of others) await machines.add(settingsOf(name), { isFloating });
      await machines.untilFollowed();
      return await use({ cluster, machines, peer, postgres, proxyOf, replaceDisk });
    } finally {
      machines.close();
    }
  };
  try {
    return await withNodes(hops, run, {
      numLnds: Number(hasLnd),
      // A peer knows no standby's address, so the node must know the peer's.
      isDialledBack: !isFloating,
      prepare: (state) => writeLogSettings(state.dataDir(first), settingsOf(first)),
    });
  } finally {
    for (const proxy of proxies.values()) proxy.close();
    await Promise.all([postgres.primary.remove(), postgres.replica.remove()]);
  }
}
