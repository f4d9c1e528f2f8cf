import { linkStateSchema } from '../../link-shaping/plan.ts';
import { equip } from '../../topology/newcomers.ts';
import type { Topology } from '../../topology/topology.ts';
import { holdCommands } from '../hold-commands.ts';
import { linkCommands, type LinkCommands } from '../link-commands.ts';
import { assertDuration, unknownSnapshot } from '../mesh-error.ts';
import type { MeshImage } from '../mesh-image.ts';
import { faultsOf } from '../simulated/invariants.ts';
import type { Mesh } from '../simulated/mesh.ts';
import type { Snapshot, SnapshotCommands, TestMesh } from '../test-mesh.ts';
import { inProcessChain } from './chain.ts';
import { MeshHost, type HostOptions } from './host.ts';
import { openChannels } from './open-channels.ts';
import { platform } from './platform.ts';
import { spreadGossip, waitForEnabling } from './spread-gossip.ts';
import { siteOf, topologyCommands } from './topology.ts';

/** Starts a mesh in this process, from a topology or from an image. The host gives access to the simulation beneath. */
export async function startInProcess(
  origin: Topology | MeshImage,
  options: HostOptions,
): Promise<{ readonly mesh: TestMesh; readonly host: MeshHost }> {
  await platform.load();
  const host = new MeshHost(options);
  try {
    const mesh = inProcessMesh(host);
    if ('chain' in origin) {
      await host.restore(origin);
      // Nodes renew their announcements if the file is old.
      await spreadGossip(host);
    } else {
      await host.add(...origin.nodes);
      await openChannels(host, origin.channels, origin.nodes);
      await equip(siteOf(host), origin.nodes);
    }
    return { mesh, host };
  } catch (error) {
    await host.stop();
    throw error;
  }
}

function inProcessMesh(host: MeshHost): TestMesh {
  const chain = inProcessChain(host);
  return {
    ...chain.commands,
    ...snapshotCommands(host),
    ...inProcessLinks(host),
    ...topologyCommands(host),
    ...holdCommands((name) => host.node(name)),

    seed: host.seed,
    get nodes() {
      return host.nodes;
    },
    node: (name) => host.node(name),
    async kill(node) {
      host.simulated(node).crash();
      await host.quiet();
    },
    async shutDown(node) {
      await host.simulation.outcome(host.simulated(node).stop());
      await host.quiet();
    },
    async restart(node) {
      host.simulated(node).crash();
      await host.start([host.simulated(node)]);
    },
    async wait(durationMs) {
      assertDuration(durationMs);
      const { clock } = host.simulation;
      await clock.run({ untilMs: clock.now() + durationMs });
    },
    async settle() {
      await chain.mend();
      await host.simulation.settle(chain.lowerFees);
      await chain.mend();
      await host.quiet();
      await waitForEnabling(host);
    },
    faults: async () => faultsOf(host.simulation),
    story: () => host.story(),
    stop: () => host.stop(),
  };
}

/** Gives a mesh in this process its commands for links. */
function inProcessLinks(host: MeshHost): LinkCommands {
  host.keep('links', linkStateSchema, {
    save: () => host.simulation.links.state,
    restore: (state) => host.simulation.links.restore(state),
  });
  return linkCommands({
    nameOf: (node) => host.node(node).name,
    list() {
      const names = host.nodes.map(({ name }) => name);
      return host.simulation.links.list().filter(({ a, b }) => names.includes(a) && names.includes(b));
    },
    async change(edit) {
      const { links } = host.simulation;
      const before = links.list();
      edit(links);
      await Promise.all(links.mendedSince(before).map(({ a, b }) => reconnect(host.simulation, a, b)));
      await host.quiet();
    },
  });
}

/** Spares two nodes with a channel the wait for their next attempt. If this one fails, they go on trying. */
async function reconnect(simulation: Mesh, ...names: readonly [string, string]): Promise<void> {
  const [a, b] = [simulation.named(names[0]), simulation.named(names[1])];
  if (!a.isUp || !b.isUp || !a.node.peers.isWanted(b.nodeId)) return;
  await simulation.outcome(a.whileUp(simulation.connect(a, b).catch(() => {})));
}

function snapshotCommands(host: MeshHost): SnapshotCommands {
  /** An image is freed with its snapshot. */
  const images = new WeakMap<Snapshot, MeshImage>();
  let count = 0;
  let last: Promise<unknown> = Promise.resolve();
  /** Each command replaces the simulation, so the next one must wait for it. */
  const inOrder = <Result>(command: () => Promise<Result>): Promise<Result> => {
    const result = last.then(command);
    last = result.catch(() => {});
    return result;
  };
  /** The mesh goes on from the image, so that it goes on now exactly as it will after each revert. */
  const takeImage = async (): Promise<MeshImage> => {
    const image = await host.halt();
    await host.restore(image);
    return image;
  };
  return {
    async snapshot() {
      const snapshot = { id: String((count += 1)) };
      images.set(snapshot, await inOrder(takeImage));
      return snapshot;
    },
    async revert(snapshot) {
      const image = images.get(snapshot);
      if (image === undefined) throw unknownSnapshot();
      await inOrder(() => host.restore(image));
    },
    save: async (path) => platform.writeMeshFile(path, await inOrder(takeImage)),
  };
}
