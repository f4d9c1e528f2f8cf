import { inboundIdOf, ownIdOf } from '../../../machines/channel/announcement/short-ids.ts';
import { affordableMsat, freeBalanceMsat } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { InboundFee } from '../../../protocols/gossip/inbound-fee.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { ChannelStanding } from '../routing/diagnosis/trials.ts';
import type { LocalChannel } from '../routing/route-request.ts';
import type { ChannelManager } from './channel-manager.ts';
import type { LiveChannel } from './live-channel.ts';

/** Returns the inbound fee that the peer has announced for a channel. */
export type InboundFeeOf = (channel: LiveChannel) => InboundFee | undefined;

/**
 * Describes our own channels for the router, including how much each can send. A channel that is temporarily full or
 * being spliced is still included, because a payment can wait until the channel is usable again.
 */
export function localChannels(
  channels: Pick<ChannelManager, 'all' | 'ofPeer' | 'isFrozen'>,
  peer?: NodeId,
  inboundFeeOf?: InboundFeeOf,
): LocalChannel[] {
  return (peer === undefined ? [...channels.all()] : channels.ofPeer(peer)).flatMap((channel) =>
    channel.lifecycle === 'normal' ? (localChannel(channel, channels.isFrozen(channel.index), inboundFeeOf) ?? []) : [],
  );
}

/** Describes our open and confirming channels for the diagnosis of a failed payment. */
export function channelStandings(
  channels: Pick<ChannelManager, 'all' | 'isFrozen'>,
  inboundFeeOf: InboundFeeOf,
): ChannelStanding[] {
  return [...channels.all()].flatMap((channel) => {
    if (channel.lifecycle !== 'normal' && channel.lifecycle !== 'confirming') return [];
    const isFrozen = channels.isFrozen(channel.index);
    const local = localChannel(channel, isFrozen, inboundFeeOf);
    if (local === undefined) return [];
    const state = stateOf(channel, isFrozen);
    return { state, freeBalanceMsat: freeBalanceMsat(negotiated(channel.data), channel.htlcs), ...local };
  });
}

function stateOf(channel: LiveChannel, isFrozen: boolean): ChannelStanding['state'] {
  if (channel.lifecycle === 'confirming') return 'pending';
  if (isFrozen) return 'frozen';
  if (channel.takesPayments) return 'usable';
  if (channel.value.connection !== 'online') return 'offline';
  return channel.isFunded ? 'paused' : 'unconfirmed';
}

function localChannel(channel: LiveChannel, isFrozen: boolean, inboundFeeOf?: InboundFeeOf): LocalChannel | undefined {
  const { data, htlcs } = channel;
  const shortChannelId = ownIdOf(data);
  if (data.remote === undefined || shortChannelId === undefined) return undefined;
  return {
    shortChannelId,
    inboundId: inboundIdOf(channel) ?? shortChannelId,
    peer: channel.nodeId,
    spendableMsat: affordableMsat(negotiated(data), htlcs, 'local'),
    htlcMinimumMsat: data.remote.htlcMinimumMsat,
    htlcMaximumMsat: data.remote.maxHtlcValueInFlightMsat,
    online: channel.takesPayments && !isFrozen,
    inboundFee: inboundFeeOf?.(channel),
  };
}
