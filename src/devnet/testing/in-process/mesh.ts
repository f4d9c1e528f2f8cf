import { equip } from '../../topology/newcomers.ts';
import type { Topology } from '../../topology/topology.ts';
import { holdCommands } from '../hold-commands.ts';
import { assertDuration } from '../mesh-error.ts';
import type { MeshImage } from '../mesh-image.ts';
import { faultsOf } from '../simulated/invariants.ts';
import type { TestMesh } from '../test-mesh.ts';
import { inProcessChain } from './chain.ts';
import { MeshHost, type HostOptions } from './host.ts';
import { inProcessLinks } from './links.ts';
import { openChannels } from './open-channels.ts';
import { platform } from './platform.ts';
import { snapshotCommands } from './snapshots.ts';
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
