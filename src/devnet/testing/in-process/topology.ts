/** Changes the nodes and channels of a mesh in one process. */
import { addChannel } from '../../topology/add-channel.ts';
import { channelsBetween, channelsOfLeaver, closeChannels } from '../../topology/close-channels.ts';
import { assertJoinable, equip } from '../../topology/newcomers.ts';
import { oneAtATime, type Site } from '../../topology/site.ts';
import { surveyTopology } from '../../topology/survey.ts';
import { MeshError } from '../mesh-error.ts';
import type { TopologyCommands } from '../topology-commands.ts';
import { topologyMethods, type TopologyChanges } from '../topology-methods.ts';
import type { MeshHost } from './host.ts';
import { coinFor, openChannels } from './open-channels.ts';
import { spreadGossip } from './spread-gossip.ts';

/** A change waits this much virtual time for the nodes, in such steps. */
const [PATIENCE_MS, STEP_MS] = [60_000, 250];

export function topologyCommands(host: MeshHost): TopologyCommands {
  const site = siteOf(host);
  const inTurn = oneAtATime();
  const changes: TopologyChanges = {
    addNode: (node) =>
      inTurn(async () => {
        assertJoinable(site, node);
        await host.add(node);
        await openChannels(host, [], [node]);
        await equip(site, [node]);
      }),
    removeNode: (name) =>
      inTurn(async () => {
        await closeChannels(site, await channelsOfLeaver(site, name));
        await host.remove(name);
      }),
    addChannel: (channel) => inTurn(() => addChannel(site, channel)),
    removeChannel: (a, b) => inTurn(async () => closeChannels(site, await channelsBetween(site, a, b))),
    survey: () => inTurn(() => surveyTopology(site)),
  };
  return topologyMethods(
    changes,
    (node) => host.node(node),
    (line) => host.simulation.trace(() => line),
  );
}

export function siteOf(host: MeshHost): Site {
  return {
    members: () =>
      host.nodes.map((client) => {
        const { name, nodeId: id } = client;
        return { name, id, client, settings: host.settings(name), isUp: host.simulated(name).isReady };
      }),
    connect: async (from, to) => void (await from.client.connect({ nodeId: to.id })),
    fund: async ({ name }, amountSat) => void host.simulation.chain.fund([coinFor(host, name, amountSat)]),
    async mine(blocks) {
      await host.simulation.mine(blocks);
      await spreadGossip(host);
    },
    async until(what, missing) {
      for (let waitedMs = 0; ; waitedMs += STEP_MS) {
        const lack = await missing();
        if (lack === undefined) return;
        if (waitedMs >= PATIENCE_MS) throw new MeshError('timeout', `waited in vain until ${what}: ${lack}`);
        await host.simulation.runFor(STEP_MS);
        await spreadGossip(host);
      }
    },
  };
}
