/** Asks the nodes of a mesh that runs for its topology. */
import { toMsat } from '../../../protocols/units.ts';
import { configSchema } from '../../daemon/config/schema.ts';
import type { Output } from '../../sdk/client/client.ts';
import type { SidePolicy } from './node-settings.ts';
import { assertUp, isLasting, type Member, type Site } from './site.ts';
import { channelProblem, withPresentPeers, type Topology, type TopologyChannel } from './topology.ts';

/**
 * Returns the nodes, and all open channels between them, however they were opened. The amount of an HTLC under way
 * counts for the channel's opener. Equal meshes give their channels in the same order. Throws `ApiError` if a node is
 * down.
 */
export async function surveyTopology(site: Site): Promise<Topology> {
  const members = site.members();
  assertUp(...members);
  const channels: TopologyChannel[] = [];
  for (const from of members) {
    const opened = (await from.client.channels()).channels
      .filter((channel) => channel.opener === 'local' && isLasting(channel))
      .toSorted((a, b) => Number(a.capacitySat - b.capacitySat || a.remoteMsat - b.remoteMsat));
    for (const to of members) {
      for (const { channelId, capacitySat, remoteMsat, announced, dualFunding } of opened.filter(
        ({ nodeId }) => nodeId === to.id,
      )) {
        const policies = { ...(await ownPolicy(from, channelId)), ...(await ownPolicy(to, channelId)) };
        const pushed = {
          from: from.name,
          to: to.name,
          capacitySat,
          pushMsat: remoteMsat,
          private: !announced,
          policies,
        };
        // A dual funding gives the present balances only until a payment moves them.
        const together = { ...pushed, pushMsat: 0n, contributionSat: dualFunding?.remoteContributionSat ?? 0n };
        const isTogether =
          toMsat(together.contributionSat) === remoteMsat &&
          channelProblem(together, [from.settings, to.settings]) === undefined;
        channels.push(isTogether ? together : pushed);
      }
    }
  }
  return { nodes: withPresentPeers(members.map(({ settings }) => settings)), channels };
}

/** Returns, under the node's name, what it asks on this channel other than on a new one. */
async function ownPolicy({ name, client, settings }: Member, channel: string): Promise<Record<string, SidePolicy>> {
  // The defaults of other implementations are not known here.
  if (settings.implementation !== undefined) return {};
  const usual = configSchema.shape.policy.parse(settings.policy ?? {});
  const policy = differences((await client.channel({ channel })).policies.local, usual);
  return Object.keys(policy).length === 0 ? {} : { [name]: policy };
}

function differences(policy: Output<'channel'>['policies']['local'], usual: SidePolicy): SidePolicy {
  const { feeBaseMsat, feeProportionalMillionths: feePpm, cltvExpiryDelta, followsBalance: follows } = policy;
  const isFeeUsual =
    follows?.minPpm === usual.followMinPpm &&
    follows?.maxPpm === usual.followMaxPpm &&
    (follows !== undefined || feePpm === usual.feePpm);
  return {
    ...(feeBaseMsat !== usual.feeBaseMsat && { feeBaseMsat }),
    ...(!isFeeUsual && (follows ? { followMinPpm: follows.minPpm, followMaxPpm: follows.maxPpm } : { feePpm })),
    ...(cltvExpiryDelta !== usual.cltvExpiryDelta && { cltvExpiryDelta }),
  };
}
