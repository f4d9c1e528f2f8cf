import type { ChannelDirectory, OwnChannel } from '../switch/directory.ts';
import type { NextHop } from '../switch/onion-reader.ts';

/**
 * Finds the outgoing channel of a forward, and its short channel id.
 *
 * For a blinded forward, no channel is returned if the peer lacks route blinding. `path_key` is an even TLV of
 * `update_add_htlc`, so that peer would disconnect on every retransmission. Anybody could cause these disconnects by
 * sending us such a forward.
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
