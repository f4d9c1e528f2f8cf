/** Shows a cluster as a `Site`, as far as it is one before its control runs. */
import { ApiError } from '../../api/errors.ts';
import { flagsOf } from '../topology/node-settings.ts';
import type { Site } from '../topology/site.ts';
import type { TopologyNode } from '../topology/topology.ts';
import type { Cluster } from './cluster.ts';
import { mendingGossip } from './foreign/lost-gossip.ts';
import { waitForChain } from './funding.ts';
import { refusals } from './standby/refusals.ts';
import { patienceMs, waitUntil } from './wait.ts';

export function siteOf(
  cluster: Cluster,
  listed: readonly TopologyNode[],
  mine: (blocks: number) => Promise<unknown>,
): Omit<Site, 'fund'> {
  return {
    members: () =>
      cluster.nodes.map(({ name, id, client, state, standsFor }) => {
        const settings = listed.find((node) => node.name === name) ?? { name };
        return { name, id, client, settings, standsFor, isUp: state === 'up' };
      }),
    withGateways: cluster.standIns?.withGateways,
    connect: (from, to) => cluster.links.connect(from, to),
    async restart(name, added) {
      if (name === cluster.standby?.node.name) {
        const message = `${name} cannot have a channel with contributionSat, since ${refusals.restart}`;
        throw new ApiError('refused', 'has_standby', message, { hint: 'use pushMsat, or start without --standby' });
      }
      await cluster.nodes.find((node) => node.name === name)?.restartWith(flagsOf({ channel: added }));
    },
    async mine(blocks) {
      await mine(blocks);
      await waitForChain({ ...cluster, nodes: cluster.nodes.filter(({ state }) => state === 'up') });
    },
    until: (what, missing) =>
      waitUntil(
        what,
        patienceMs(cluster.nodes),
        mendingGossip(cluster.nodes, async () => missing()),
      ),
  };
}
