import type { ChannelDirectory, OwnChannel } from './directory.ts';
import type { NextHop } from './onion-reader.ts';

/**
 * Finds the channel over which an HTLC is to be forwarded, and the id by which the forward names it.
 *
 * A path key is an even record of `update_add_htlc`. A peer that does not know it would drop the connection, and again
 * each time that the signed HTLC is retransmitted. Anybody can make such a path, so no channel to that peer is found.
 */
export function outgoingChannel(
  directory: Pick<ChannelDirectory, 'byShortChannelId' | 'byPeer' | 'hasRouteBlinding'>,
  { to, pathKey }: NextHop,
): { readonly shortChannelId: bigint; readonly channel: OwnChannel | undefined } {
  const { shortChannelId, channel } =
    typeof to === 'bigint'
      ? { shortChannelId: to, channel: directory.byShortChannelId(to) }
      : (directory.byPeer(to) ?? { shortChannelId: 0n, channel: undefined });
  const isUnderstood = pathKey === undefined || (channel !== undefined && directory.hasRouteBlinding(channel.peer));
  return { shortChannelId, channel: isUnderstood ? channel : undefined };
}
