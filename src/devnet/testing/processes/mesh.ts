/** Gives a test the methods of a mesh over a cluster of processes. Each is a command of the cluster's control. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitForChain } from '../../cluster/funding.ts';
import type { SavedMesh } from '../../cluster/snapshots/unpack.ts';
import type { Topology } from '../../topology/topology.ts';
import { chainCommands } from '../chain-commands.ts';
import { holdCommands } from '../hold-commands.ts';
import { assertDuration } from '../mesh-error.ts';
import type { NodeName, TestMesh } from '../test-mesh.ts';
import { topologyMethods } from '../topology-methods.ts';
import { faultsOf, openingBooks } from './faults.ts';
import { ProcessHost, type ProcessOptions } from './host.ts';
import { processLinks } from './links.ts';
import { settle } from './settle.ts';
import { snapshotCommands } from './snapshots.ts';

export async function startOnProcesses(origin: Topology | SavedMesh, options: ProcessOptions): Promise<TestMesh> {
  const host = await ProcessHost.start(origin, options);
  try {
    return await processMesh(host);
  } catch (error) {
    await host.stop();
    throw error;
  }
}

export async function processMesh(host: ProcessHost): Promise<TestMesh> {
  const { topology } = host.dashboard;
  if (topology === undefined) throw new TypeError('expected a cluster whose topology can change');
  const books = await openingBooks(host.cluster);
  const command = async (node: NodeName, what: 'kill' | 'stop' | 'restart', told: string): Promise<void> => {
    const { name } = host.node(node);
    host.tell(`${name} ${told}`);
    await host.control.command(name, what);
  };
  /** Resolves once the nodes that run have seen the tip. */
  const caughtUp = async (): Promise<void> => {
    const { cluster } = host;
    await waitForChain({ ...cluster, nodes: cluster.nodes.filter(({ state }) => state === 'up') });
  };
  return {
    ...snapshotCommands(host),
    ...processLinks(host),
    ...topologyMethods(
      topology,
      (node) => host.node(node),
      (line) => host.tell(line),
    ),
    ...holdCommands((name) => host.node(name)),
    ...chainCommands({
      control: host.control.chain,
      tell: (line) => host.tell(line),
      assertNode: (name) => void host.node(name),
      async run(work) {
        const result = await host.control.onChain(work);
        await caughtUp();
        return result;
      },
    }),

    seed: host.seed,
    dashboard: host.dashboard.link,
    get nodes() {
      return host.nodes;
    },
    node: (name) => host.node(name),
    kill: (node) => command(node, 'kill', 'is killed'),
    shutDown: (node) => command(node, 'stop', 'stops'),
    async restart(node) {
      await host.control.command(host.node(node).name, 'kill');
      await command(node, 'restart', 'starts again');
      await caughtUp();
      await host.control.reconnect();
    },
    async wait(durationMs) {
      assertDuration(durationMs);
      await sleep(durationMs);
    },
    settle: () => settle(host),
    faults: async () => [...host.crashes, ...(await faultsOf(host.cluster, books))],
    story: () => host.story(),
    stop: () => host.stop(),
  };
}
