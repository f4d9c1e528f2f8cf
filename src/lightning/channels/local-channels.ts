import { inboundIdOf, ownIdOf } from '../../../machines/channel/announcement/short-ids.ts';
import { affordableMsat } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { LocalChannel } from '../routing/route-request.ts';
import type { ChannelManager } from './channel-manager.ts';

/**
 * Describes our own channels for the router, including how much each can send. A channel that is temporarily full or
 * being spliced is still included, because a payment can wait until the channel is usable again.
 */
export function localChannels(
  channels: Pick<ChannelManager, 'all' | 'ofPeer' | 'isFrozen'>,
  peer?: NodeId,
): LocalChannel[] {
  return (peer === undefined ? [...channels.all()] : channels.ofPeer(peer)).flatMap((channel) => {
    const { data, htlcs } = channel;
    const online = channel.takesPayments && !channels.isFrozen(channel.index);
    const shortChannelId = ownIdOf(data);
    if (channel.lifecycle !== 'normal' || data.remote === undefined || shortChannelId === undefined) return [];
    return {
      shortChannelId,
      inboundId: inboundIdOf(channel) ?? shortChannelId,
      peer: channel.nodeId,
      spendableMsat: affordableMsat(negotiated(data), htlcs, 'local'),
      htlcMinimumMsat: data.remote.htlcMinimumMsat,
      htlcMaximumMsat: data.remote.maxHtlcValueInFlightMsat,
      online,
    };
  });
}
