/** Opens a channel of a topology that both its nodes fund. */
import { MAX_SATOSHIS, sumOf } from '../../../protocols/units.ts';
import { ApiError } from '../../api/errors.ts';
import { formatSat } from '../../common/amounts.ts';
import type { DualFundingSettings } from './node-settings.ts';
import { openChannel } from './open.ts';
import { isUsable, memberOf, untilUsable, type Site } from './site.ts';
import { depthFor, type TopologyChannel } from './topology.ts';

/**
 * Resolves once both ends can use the channel. Both wallets must hold their amounts in confirmed coins.
 *
 * A rule names node ids, which a mesh knows only once its nodes run. And nodes that offer dual funding would open their
 * other channels differently. So the two nodes restart with the settings for this one channel, and then without them.
 */
export async function openTogether(site: Omit<Site, 'fund'>, channel: TopologyChannel): Promise<void> {
  const { from, to, contributionSat = 0n } = channel;
  const [opener, accepter] = [() => memberOf(site, from), () => memberOf(site, to)];
  const ofAccepter = async () => (await accepter().client.channels({ nodeId: opener().id })).channels;
  const restart = async (added?: (name: string) => DualFundingSettings): Promise<void> => {
    for (const { name, settings } of [accepter(), opener()])
      if (settings.implementation === undefined) await site.restart(name, added?.(name));
  };
  // The rule counts what the accepter has added to earlier channels of the opener.
  const earlier = (await ofAccepter()).filter((each) => each.opener === 'remote');
  const allowedSat = contributionSat + sumOf(earlier.map(({ dualFunding }) => dualFunding?.localContributionSat ?? 0n));
  const contribute = [`${opener().id}=${allowedSat}`];
  const online = await onlineChannels(site, [from, to]);
  let channelId: string;
  try {
    await restart((name) => ({
      dualFunding: true,
      contribute: name === to ? contribute : [],
      contributeTotalSat: MAX_SATOSHIS,
    }));
    await meet(site, from, to);
    channelId = await openChannel(opener(), accepter(), channel);
    const addedSat = (await ofAccepter()).find((each) => each.channelId === channelId)?.dualFunding
      ?.localContributionSat;
    if (addedSat !== contributionSat) {
      const message =
        `${to} has put ${formatSat(addedSat ?? 0n)} of ${formatSat(contributionSat)} into the channel that ${from} ` +
        'has opened';
      throw new ApiError('refused', 'open_failed', message, { hint: `the log of ${to} says why` });
    }
    await site.mine(depthFor([opener().settings, accepter().settings]));
    await untilUsable(site, channelId, [from, to]);
  } finally {
    await restart();
  }
  for (const each of [...online, { channelId, ends: [from, to] } as const]) {
    await meet(site, ...each.ends);
    await untilUsable(site, each.channelId, each.ends);
  }
}

/** Returns the channels that these nodes can use with other nodes of the mesh. */
async function onlineChannels(site: Pick<Site, 'members'>, names: readonly string[]) {
  const found: { readonly channelId: string; readonly ends: readonly [string, string] }[] = [];
  for (const name of names) {
    for (const { channelId, nodeId } of (await memberOf(site, name).client.channels()).channels.filter(isUsable)) {
      const peer = site.members().find(({ id }) => id === nodeId);
      if (peer !== undefined) found.push({ channelId, ends: [name, peer.name] });
    }
  }
  return found;
}

/** Nodes dial their peers after a start, and of two connections that cross, one is refused. */
const meet = (site: Omit<Site, 'fund'>, from: string, to: string): Promise<void> =>
  site.until(`${from} and ${to} are connected`, () =>
    site.connect(memberOf(site, from), memberOf(site, to)).then(
      () => undefined,
      (error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
        return error.message;
      },
    ),
  );
