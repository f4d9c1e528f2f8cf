/**
 * A channel has up to three short channel ids: the real one, which is its funding's place in the chain, and an alias
 * from each side. A side's alias names the channel in onions that this side is to forward (BOLT 2, "The channel_ready
 * Message"). The functions here say which id serves for what.
 */
import { hasVariation } from './channel-type.ts';
import type { ChannelData } from './data.ts';

type Ids = Pick<
  ChannelData,
  'shortChannelId' | 'localAlias' | 'remoteAlias' | 'channelType' | 'isZeroConf' | 'confirmation'
>;

/**
 * Returns the real id, if other nodes may use it. A channel of the type `option_scid_alias` hides it. A zero-conf
 * channel outlives a reorg, but the place that its funding had does not.
 */
function openId(data: Ids): bigint | undefined {
  if (hasVariation(data, 'option_scid_alias')) return undefined;
  return data.isZeroConf === true && data.confirmation === undefined ? undefined : data.shortChannelId;
}

/** Returns the id under which this node routes over the channel. No other channel of this node has it. */
export const ownIdOf = (data: Ids): bigint | undefined => openId(data) ?? data.localAlias;

/** Tells whether an onion may name the channel by this id. */
export const answersTo = (data: Ids, id: bigint): boolean => id === data.localAlias || id === openId(data);

/**
 * Returns the id under which the peer knows the channel, if it knows one. Its alias comes first, since the peer may not
 * have seen the funding's block yet. Two peers may give the same alias.
 */
export const peersIdOf = (data: Ids): bigint | undefined => data.remoteAlias ?? openId(data);

/** Returns the id by which the peer forwards to us over the channel, for route hints and blinded paths. */
export const inboundIdOf = (channel: {
  readonly data: Ids;
  readonly value: { readonly announcement: string };
}): bigint | undefined =>
  channel.value.announcement === 'announced' ? channel.data.shortChannelId : peersIdOf(channel.data);

/**
 * Returns the real id and our alias, which no other channel has. The peer's alias is not among them: the peer may
 * choose any number, also the id of another channel.
 */
export const uniqueIdsOf = ({ shortChannelId, localAlias }: Ids): bigint[] =>
  [shortChannelId, localAlias].filter((id) => id !== undefined);
