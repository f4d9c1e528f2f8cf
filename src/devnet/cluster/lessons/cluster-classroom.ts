/** Lets lessons be played on a cluster of processes. */
import type { Cluster } from '../cluster.ts';
import { waitForChain } from '../funding.ts';
import { setDatabaseAside } from '../lost-database.ts';
import type { NodeProcess } from '../node-process.ts';
import type { Classroom } from './classroom.ts';
import { controlledRoom, type RoomControls } from './controlled-room.ts';

export interface ClusterClassroomOptions extends RoomControls {
  readonly cluster: Cluster;
}

export function clusterClassroom(options: ClusterClassroomOptions): Classroom {
  const { cluster, control, signal } = options;
  const { chain, nodes, tower } = cluster;
  const processOf = (name: string): NodeProcess => {
    const node = nodes.find((each) => each.name === name);
    if (node === undefined) throw new RangeError(`no node ${name}`);
    return node;
  };
  return {
    ...controlledRoom(options),
    rpc: chain.rpc,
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
