/** Adds a channel to a mesh that runs, with so few blocks that no HTLC under way expires. */
import { invalidRequest } from '../../api/errors.ts';
import { openTogether } from './dual-funding.ts';
import { openChannel } from './open.ts';
import { assertUp, heardBy, isUsable, memberOf, untilUsable, type Member, type Site } from './site.ts';
import { channelProblem, depthFor, type TopologyChannel, type TopologyNode } from './topology.ts';
import { arcsAmong, distancesFrom } from './ways.ts';

/** The opener gets this much for the fee of the funding. */
const FEES_SAT = 100_000n;
/** Each side gets a fee reserve that lets it forward as many HTLCs as a channel can hold. */
export const RESERVE_SAT = 2_500_000n;

/** Throws `ApiError` if a channel cannot be opened now, or could not be once the node `joining` runs. */
export function assertOpenable(site: Site, channel: TopologyChannel, joining?: TopologyNode): void {
  const ends = [channel.from, channel.to].filter((name) => name !== joining?.name).map((name) => memberOf(site, name));
  assertUp(...ends);
  const problem = channelProblem(channel, [...ends.map(({ settings }) => settings), ...(joining ? [joining] : [])]);
  if (problem !== undefined) throw invalidRequest([problem]);
}

/** Resolves once both ends can use the channel, and every node that gossip reaches can route through it. */
export async function addChannel(site: Site, channel: TopologyChannel): Promise<void> {
  assertOpenable(site, channel);
  const [from, to] = [memberOf(site, channel.from), memberOf(site, channel.to)];
  await site.connect(from, to);
  const { capacitySat, contributionSat = 0n } = channel;
  const reserveSat = to.settings.empty === true ? 0n : RESERVE_SAT;
  await fund(site, [
    [from, capacitySat - contributionSat + FEES_SAT + RESERVE_SAT],
    [to, contributionSat === 0n ? reserveSat : contributionSat + FEES_SAT + reserveSat],
  ]);
  if (contributionSat > 0n) await openTogether(site, channel);
  else {
    const channelId = await openChannel(from, to, channel);
    await site.mine(depthFor([from.settings, to.settings]));
    await untilUsable(site, channelId, [from.name, to.name]);
  }
  await site.until('the gossip has reached every node', () => unheard(site, from));
}

/** Sees to it that each wallet holds its amount. */
export async function fund(site: Site, needs: readonly (readonly [Member, bigint])[]): Promise<void> {
  const lacking = async (): Promise<typeof needs> => {
    const balances = await Promise.all(needs.map(([{ client }]) => client.balance()));
    return needs.filter(([, amountSat], index) => (balances[index]?.onchain.confirmedSat ?? 0n) < amountSat);
  };
  const poor = await lacking();
  if (poor.length === 0) return;
  for (const [node, amountSat] of poor) await site.fund(node, amountSat);
  await site.mine(1);
  await site.until('the wallets are funded', async () => (await lacking()).map(([{ name }]) => `${name} waits`)[0]);
}

/** Names a node that does not know all public channels of its part of the mesh, which is the part that `start` is in. */
async function unheard(site: Site, start: Member): Promise<string | undefined> {
  const up = site.members().filter(({ isUp }) => isUp);
  const lists = await Promise.all(up.map(({ client }) => client.channels()));
  const arcs = up.flatMap(({ id }, index) =>
    (lists[index]?.channels ?? [])
      .filter((channel) => isUsable(channel) && up.some((peer) => peer.id === channel.nodeId))
      .map((channel) => ({ from: id, to: channel.nodeId, channel })),
  );
  const gateways = up.flatMap(({ id, standsFor }) => (standsFor === undefined ? [] : id));
  const part = distancesFrom(start.id, [...arcs, ...arcsAmong(gateways)]);
  const wanted = arcs.filter(({ from, channel }) => part.has(from) && channel.announced);
  for (const member of up.filter(({ id }) => part.has(id))) {
    const { channels } = await heardBy(member, site.members());
    const known = new Set(channels.filter((each) => each.policy1 && each.policy2).map((each) => each.shortChannelId));
    const unknown = wanted.find(({ channel }) => !known.has(channel.shortChannelId ?? ''));
    if (unknown !== undefined) return `${member.name} does not know ${unknown.channel.shortChannelId}`;
  }
  return undefined;
}
