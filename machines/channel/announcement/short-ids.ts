/**
 * Chooses the right short channel id for each purpose. A channel has up to three such ids
 * (BOLT 2, "The channel_ready Message"):
 * - The real id locates the funding output in the chain.
 * - Our alias identifies the channel when an onion asks us to forward an HTLC to the peer.
 * - The peer's alias identifies the channel when an onion asks the peer to forward an HTLC to us.
 */
import type { ChannelData } from '../data.ts';
import { hasVariation } from '../opening/channel-type.ts';

type Ids = Pick<
  ChannelData,
  'shortChannelId' | 'localAlias' | 'remoteAlias' | 'channelType' | 'isZeroConf' | 'confirmation' | 'formerFundings'
>;

/**
 * Returns the real short channel id, if other nodes may use it. Returns undefined in either of these cases:
 * - The channel has the type `option_scid_alias`, which keeps the real id private.
 * - The channel is zero-conf and its funding transaction is unconfirmed. Such a channel stays usable after a reorg, but
 *   the real id from before the reorg is invalid.
 */
function openId(data: Ids): bigint | undefined {
  if (hasVariation(data, 'option_scid_alias')) return undefined;
  return data.isZeroConf === true && data.confirmation === undefined ? undefined : data.shortChannelId;
}

/** Returns the short channel id that our router uses for the channel. It is unique among our channels. */
export const ownIdOf = (data: Ids): bigint | undefined => openId(data) ?? data.localAlias;

/**
 * Returns the real (non-alias) short channel ids that the channel had before it was spliced. Payers and invoices may
 * still use these ids.
 */
export const formerIdsOf = ({ formerFundings = [] }: Pick<Ids, 'formerFundings'>): bigint[] =>
  formerFundings.flatMap(({ shortChannelId }) => shortChannelId ?? []);

/** Returns whether we accept `id` as this channel's short channel id in an onion. */
export const answersTo = (data: Ids, id: bigint): boolean =>
  id === data.localAlias ||
  id === openId(data) ||
  (data.formerFundings !== undefined && openId(data) !== undefined && formerIdsOf(data).includes(id));

/**
 * Returns the short channel id by which the peer knows the channel, if any. We prefer the peer's alias to the real id,
 * since the peer may not have seen the funding transaction confirm yet. The result is not necessarily unique among our
 * channels, because two peers may choose the same alias.
 */
export const peersIdOf = (data: Ids): bigint | undefined => data.remoteAlias ?? openId(data);

/** Returns the short channel id for route hints and blinded paths. The peer uses this id to forward to us. */
export const inboundIdOf = (channel: {
  readonly data: Ids;
  readonly value: { readonly announcement: string };
}): bigint | undefined =>
  channel.value.announcement === 'announced' ? channel.data.shortChannelId : peersIdOf(channel.data);

/**
 * Returns the short channel ids that uniquely identify the channel: our alias, the current real id, and any real ids
 * from before a splice. The peer's alias is excluded, since the peer could choose an alias that collides with the id of
 * another channel.
 */
export const uniqueIdsOf = (data: Ids): bigint[] =>
  [data.shortChannelId, data.localAlias, ...formerIdsOf(data)].filter((id) => id !== undefined);
