/** Gives a mesh in this process its commands for links. */
import { linkStateSchema } from '../../link-shaping/plan.ts';
import { linkCommands, type LinkCommands } from '../link-commands.ts';
import type { Mesh } from '../simulated/mesh.ts';
import type { MeshHost } from './host.ts';

export function inProcessLinks(host: MeshHost): LinkCommands {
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
