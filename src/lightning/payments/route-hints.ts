/** Chooses the channels that an invoice names, since payers cannot find them in gossip (BOLT 11, tagged field `r`). */
import { bytesOf } from '../../../protocols/hex.ts';
import type { RouteHint } from '../../../protocols/invoice/invoice.ts';
import type { ChannelDirectory, OwnChannel } from './directory.ts';

/** The most route hints in an invoice: enough that one of them works, and few enough for a QR code. */
const MAX_ROUTE_HINTS = 4;

export function routeHints(directory: ChannelDirectory): RouteHint[] {
  const open = [...directory.channels()].filter(({ isDisabled, inbound }) => !isDisabled && inbound !== undefined);
  const unannounced = open.filter(({ isAnnounced }) => !isAnnounced);
  // lnd enables a channel only some 20 minutes after its peer is back, but forwards over it at once.
  const disabled = open.filter(({ isAnnounced, isDisabledByPeer }) => isAnnounced && isDisabledByPeer === true);
  const hinted = [unannounced, disabled].flatMap((channels) => hintedAmong(channels, (channel) => channel));
  return hinted
    .slice(0, MAX_ROUTE_HINTS)
    .flatMap(({ peer, inbound }) => (inbound === undefined ? [] : [{ nodeId: bytesOf(peer), ...inbound }]));
}

/**
 * Returns the channels that get a hint, those that can receive most first.
 *
 * Channels whose peer is offline and empty channels are included. An invoice is paid later than it is made: by then the
 * peer may be back, or the channel may have been paid out of. The best channel whose peer is online comes first, since
 * the other peers may stay away.
 */
export function hintedAmong<Channel>(
  channels: readonly Channel[],
  stateOf: (channel: Channel) => Pick<OwnChannel, 'isUsable' | 'receivableMsat'>,
): Channel[] {
  const sorted = channels.toSorted((a, b) => Number(stateOf(b).receivableMsat - stateOf(a).receivableMsat));
  const here = sorted.filter((channel) => stateOf(channel).isUsable).slice(0, 1);
  return [...new Set([...here, ...sorted])].slice(0, MAX_ROUTE_HINTS);
}
