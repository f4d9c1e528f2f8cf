/** Closes channels of a mesh that runs, by agreement, so that each side has its money on chain at once. */
import { hasClosingTransaction } from '../../../machines/channel/lifecycle.ts';
import { ApiError } from '../../api/errors.ts';
import { assertUp, isLasting, isUsable, memberOf, type ChannelSummary, type Member, type Site } from './site.ts';

/** A closing transaction that this many blocks have left out is waited for no longer. */
const MAX_BLOCKS = 6;

/** This holds channels that both ends can close now. */
export interface Closing {
  readonly closer: Member;
  readonly channels: readonly ChannelSummary[];
}

/** Finds the channels between two nodes. Throws `ApiError` if there is none, or one cannot be closed now. */
export async function channelsBetween(site: Site, a: string, b: string): Promise<Closing> {
  const [closer, peer] = [memberOf(site, a), memberOf(site, b)];
  assertUp(closer, peer);
  const channels = (await closer.client.channels({ nodeId: peer.id })).channels.filter(isLasting);
  if (channels.length === 0) throw new ApiError('notFound', 'unknown_channel', `${a} and ${b} have no open channel`);
  return closable(site, { closer, channels });
}

/** Finds the channels of a node that is to leave. Throws `ApiError` if it cannot leave now. */
export async function channelsOfLeaver(site: Site, name: string): Promise<Closing> {
  const closer = memberOf(site, name);
  if (site.members().length === 1) {
    throw new ApiError('refused', 'last_node', `${name} is the last node of the mesh`, { hint: 'add another first' });
  }
  assertUp(closer);
  return closable(site, { closer, channels: (await closer.client.channels()).channels.filter(isLasting) });
}

function closable(site: Site, closing: Closing): Closing {
  for (const channel of closing.channels) {
    const peer = site.members().find(({ id }) => id === channel.nodeId);
    if (peer !== undefined) assertUp(peer);
    if (isUsable(channel)) continue;
    const what = `the channel of ${closing.closer.name} and ${peer?.name ?? channel.nodeId}`;
    const [why, hint] =
      channel.state === 'normal' ? ['offline', 'restore their link first'] : ['not open yet', 'mine 6 blocks first'];
    throw new ApiError('conflict', 'channel_not_usable', `${what} is ${why}, so they cannot agree to close it`, {
      hint,
    });
  }
  return closing;
}

/** Resolves once the HTLCs of the channels have ended, and blocks were mined for their closing transactions. */
export async function closeChannels(site: Site, { closer, channels }: Closing): Promise<void> {
  if (channels.length === 0) return;
  const ids = new Set(channels.map(({ channelId }) => channelId));
  const ends = site.members().filter(({ id }) => id === closer.id || channels.some(({ nodeId }) => nodeId === id));
  const firstNot = async (isDone: (channel: ChannelSummary) => boolean): Promise<string | undefined> => {
    for (const { name, client } of ends) {
      const late = (await client.channels()).channels.find((each) => ids.has(each.channelId) && !isDone(each));
      if (late !== undefined) return `${name} has ${late.shortChannelId} ${late.state}, with ${late.numHtlcs} HTLCs`;
    }
    return undefined;
  };
  const consent = closer.settings.implementation === undefined && { breakLease: true };
  for (const channel of ids) await closer.client.close({ channel, ...consent });
  const isClosed = ({ state }: ChannelSummary): boolean => hasClosingTransaction(state);
  await site.until('both sides have signed the close', () => firstNot(isClosed));
  for (let blocks = 0; blocks < MAX_BLOCKS; blocks++) {
    await site.mine(1);
    if ((await firstNot(({ connection }) => connection !== 'online')) === undefined) return;
  }
}
