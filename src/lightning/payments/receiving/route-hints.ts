/** Selects an invoice's route hints, for channels that payers cannot find in gossip (BOLT 11, tagged field `r`). */
import { bytesOf } from '../../../../protocols/hex.ts';
import type { RouteHint } from '../../../../protocols/invoice/invoice.ts';
import type { ChannelDirectory, OwnChannel } from '../switch/directory.ts';

/**
 * The maximum number of route hints in an invoice. More hints make it likelier that a payer can reach us, but the
 * invoice must still fit in a QR code.
 */
const MAX_ROUTE_HINTS = 4;

/** Returns whether gossip shows the channel as usable for payments to us. */
export const isInGossip = (own: OwnChannel): boolean => own.isAnnounced && own.isDisabledByPeer !== true;

export const routeHintOf = ({ peer, inbound }: OwnChannel): RouteHint | undefined =>
  inbound && { nodeId: bytesOf(peer), ...inbound };

export function routeHints(directory: ChannelDirectory): RouteHint[] {
  const open = directory.inboundCandidates((own) => isInGossip(own) || own.inbound !== undefined);
  const unannounced = open.filter(({ isAnnounced }) => !isAnnounced);
  // Also add hints for announced channels that the peer has disabled in gossip. After a reconnect, lnd forwards over a
  // channel immediately, but takes about 20 minutes to re-enable the channel in gossip.
  const disabled = open.filter(({ isAnnounced, isDisabledByPeer }) => isAnnounced && isDisabledByPeer === true);
  const hinted = [unannounced, disabled].flatMap((channels) => hintedAmong(channels, (channel) => channel));
  return hinted.slice(0, MAX_ROUTE_HINTS).flatMap((channel) => routeHintOf(channel) ?? []);
}

/**
 * Returns the channels that get a route hint, with the most inbound liquidity first. As an exception, the online
 * channel with the most inbound liquidity always leads the list, in case the offline peers never reconnect.
 *
 * Offline channels and channels without inbound liquidity are included, since both conditions may change before the
 * invoice is paid.
 */
export function hintedAmong<Channel>(
  channels: readonly Channel[],
  stateOf: (channel: Channel) => Pick<OwnChannel, 'isUsable' | 'receivableMsat'>,
): Channel[] {
  const sorted = channels.toSorted((a, b) => Number(stateOf(b).receivableMsat - stateOf(a).receivableMsat));
  const here = sorted.filter((channel) => stateOf(channel).isUsable).slice(0, 1);
  return [...new Set([...here, ...sorted])].slice(0, MAX_ROUTE_HINTS);
}
