/** Gives a test the methods of a mesh over a cluster of processes. Each is a command of the cluster's control. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitForChain } from '../../cluster/funding.ts';
import type { ClusterSnapshots } from '../../cluster/snapshots/snapshots.ts';
import type { SavedMesh } from '../../cluster/snapshots/unpack.ts';
import { linkText } from '../../link-shaping/text.ts';
import { oneAtATime } from '../../topology/site.ts';
import type { Topology } from '../../topology/topology.ts';
import { chainCommands } from '../chain-commands.ts';
import { holdCommands } from '../hold-commands.ts';
import { linkCommands, type LinkCommands } from '../link-commands.ts';
import { assertDuration, unknownSnapshot } from '../mesh-error.ts';
import { writeMeshFile } from '../mesh-file.ts';
import type { NodeName, Snapshot, SnapshotCommands, TestMesh } from '../test-mesh.ts';
import { topologyMethods } from '../topology-methods.ts';
import { faultsOf, openingBooks } from './faults.ts';
import { ProcessHost, type ProcessOptions } from './host.ts';
import { settle } from './settle.ts';

export async function startOnProcesses(origin: Topology | SavedMesh, options: ProcessOptions): Promise<TestMesh> {
  const host = await ProcessHost.start(origin, options);
  try {
    const mesh = await processMesh(host);
    return host.cluster.standIns?.extend(mesh) ?? mesh;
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

// Gives a mesh on processes its commands for links.

function processLinks(host: ProcessHost): LinkCommands {
  return linkCommands({
    nameOf: (node) => host.node(node).name,
    list: () => host.cluster.links.list(),
    async change(edit) {
      await host.control.onLinks([], edit);
      const lines = host.cluster.links.list().map((link) => `${link.a} – ${link.b}: ${linkText(link)}`);
      host.tell(lines.length === 0 ? 'all links are plain' : `the links are now ${lines.join(' | ')}`);
    },
  });
}

function snapshotCommands(host: ProcessHost): SnapshotCommands {
  const own = new WeakSet<Snapshot>();
  const inOrder = oneAtATime();
  const run = <Result>(line: string, command: (snapshots: ClusterSnapshots) => Promise<Result>): Promise<Result> =>
    inOrder(() => {
      const { snapshots } = host.dashboard;
      if (snapshots === undefined) throw new TypeError('expected a cluster that takes snapshots');
      host.tell(line);
      return command(snapshots);
    });
  return {
    async snapshot() {
      const snapshot = { id: (await run('a snapshot is taken', (snapshots) => snapshots.take())).id };
      own.add(snapshot);
      return snapshot;
    },
    async revert(snapshot) {
      if (!own.has(snapshot)) throw unknownSnapshot();
      await run(`all goes back to snapshot ${snapshot.id}`, (snapshots) => snapshots.revert(snapshot.id));
      host.crashes.length = 0;
    },
    save: async (path) => writeMeshFile(path, await run('the mesh is saved', (snapshots) => snapshots.image())),
  };
}
