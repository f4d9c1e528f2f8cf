/** Selects the `channel_type` of a new channel, and decides whether it is zero-conf. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import {
  formatOf,
  hasVariation,
  variations,
  variedType,
  type ChannelFormat,
  type Variation,
} from '../../../../machines/channel/opening/channel-type.ts';
import { wantsAnnouncement } from '../../../../machines/channel/opening/steps.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import type { MessageOf } from '../../../../protocols/wire/messages.ts';
import { peerText, type PeerText } from '../../../../protocols/wire/peer-text.ts';

type Terms = Pick<ChannelData, 'features' | 'channelType' | 'isZeroConf'>;
type OpenChannel = MessageOf<'open_channel'>;

/** Returns the terms of a channel that we open. A private channel uses `option_scid_alias` if the peer supports it. */
export function offeredTerms(
  features: ChannelData['features'],
  { announce, isZeroConf = false }: { readonly announce: boolean; readonly isZeroConf?: boolean },
  format: ChannelFormat,
): Terms {
  const isWanted: Record<Variation, boolean> = {
    option_scid_alias: !announce && hasNegotiated({ features }, 'option_scid_alias'),
    option_zeroconf: isZeroConf,
  };
  return {
    features,
    ...variedType(
      variations.filter((name) => isWanted[name]),
      format,
    ),
    ...(isZeroConf && { isZeroConf }),
  };
}

/**
 * Returns the reason to refuse the peer's proposed `channel_type`, or undefined if we accept it
 * (BOLT 2, "The open_channel Message").
 */
export function typeRefusal(
  message: OpenChannel,
  isTrusted: boolean,
  zeroFeeRefusal: () => PeerText | undefined,
): PeerText | undefined {
  const { channelType = new Uint8Array(), nextLocalNonce } = message;
  // Early taproot channels used different feature bits, so also recognize a taproot channel by the nonce in the
  // message.
  if (nextLocalNonce !== undefined || hasFeature(channelType, 'option_simple_taproot'))
    return peerText`the accepter does not support the channel_type option_simple_taproot: open a channel with option_anchors`;
  if (hasVariation(message, 'option_zeroconf') && !isTrusted)
    return peerText`the accepter allows zero-conf channels only from the peers in its setting channel.zero_conf_peers: ask its owner to add your node id, or open an ordinary channel`;
  if (hasVariation(message, 'option_scid_alias') && wantsAnnouncement(message))
    return peerText`expected a channel_type without option_scid_alias for a channel that is to be announced`;
  return formatOf(message) === 'zero_fee' ? zeroFeeRefusal() : undefined;
}

/**
 * Returns the terms of a channel that a peer opens. If the peer is trusted and has negotiated `option_zeroconf`, the
 * channel is zero-conf even if `channel_type` does not say so. We do this for compatibility with LDK, which cannot
 * request zero-conf in `channel_type` and instead expects us to send a `minimum_depth` of 0.
 */
export function acceptedTerms(features: ChannelData['features'], message: OpenChannel, isTrusted: boolean): Terms {
  const isZeroConf =
    isTrusted && (hasVariation(message, 'option_zeroconf') || hasNegotiated({ features }, 'option_zeroconf'));
  const type = variedType(
    variations.filter((name) => hasVariation(message, name)),
    formatOf(message),
  );
  return { features, ...type, ...(isZeroConf && { isZeroConf }) };
}
