import type { ChannelDirectory, OwnChannel } from '../switch/directory.ts';
import type { NextHop } from '../switch/onion-reader.ts';

/**
 * Finds the outgoing channel of a forward, and its short channel id.
 *
 * For a blinded forward, returns no channel if the next peer does not support route blinding. Our `update_add_htlc`
 * would carry `path_key`, which is an unknown even TLV to that peer. The peer would disconnect, and would do so again
 * on every retransmission. Anybody could trigger this loop by sending us a blinded forward.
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
