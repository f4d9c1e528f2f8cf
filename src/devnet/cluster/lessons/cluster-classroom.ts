/** Lets lessons be played on a cluster of processes. */
import type { Cluster } from '../cluster.ts';
import type { ClusterControl } from '../control/control.ts';
import type { TopologyControl } from '../control/topology-control.ts';
import { waitForChain } from '../funding.ts';
import { setDatabaseAside } from '../lost-database.ts';
import type { NodeProcess } from '../node-process.ts';
import type { Traffic } from '../traffic.ts';
import type { Classroom } from './classroom.ts';

export interface ClusterClassroomOptions {
  readonly cluster: Cluster;
  readonly control: ClusterControl;
  readonly topology: TopologyControl;
  readonly traffic: Traffic;
  /** Aborted when the cluster stops. A step that is under way then starts no process and no timer. */
  readonly signal: AbortSignal;
}

export function clusterClassroom({ cluster, control, topology, traffic, signal }: ClusterClassroomOptions): Classroom {
  const { chain, nodes, tower } = cluster;
  const site = topology.site();
  const processOf = (name: string): NodeProcess => {
    const node = nodes.find((each) => each.name === name);
    if (node === undefined) throw new RangeError(`no node ${name}`);
    return node;
  };
  return {
    ...site,
    until: (what, missing) =>
      site.until(what, () => {
        signal.throwIfAborted();
        return missing();
      }),
    rpc: chain.rpc,
    chain: () => control.chain.status(),
    fees: (fees) => control.chain.fees(fees),
    survey: () => topology.survey(),
    hush() {
      const [{ perSecond }, { autoMine }] = [traffic.status, control.chain.rules];
      traffic.set(0);
      control.chain.autoMine({ everySeconds: 0, whenWaiting: false });
      return () => {
        if (signal.aborted) return;
        traffic.set(perSecond);
        control.chain.autoMine(autoMine);
      };
    },
    kill: (name) => processOf(name).kill(),
    async start(name) {
      const node = processOf(name);
      if (node.state === 'up') return;
      signal.throwIfAborted();
      await node.restart();
      await control.heard([node]);
      await waitForChain({ chain, nodes: [node] });
      // A node that has lost its database has forgotten its tower too.
      if (tower?.state === 'up') await tower.watchFor(node);
      await control.reconnect();
    },
    loseDatabase: async (name) => setDatabaseAside(processOf(name).options.dataDir),
    async keepCommitment(name, channelId) {
      // This brings most of a node's code with it, which a cluster without a cheat does not need.
      const { keepCommitment } = await import('../cheat/folders.ts');
      return keepCommitment(processOf(name).options.dataDir, channelId);
    },
  };
}
