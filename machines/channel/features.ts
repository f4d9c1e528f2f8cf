import { hasFeature, isNegotiated, type FeatureName } from '../../protocols/wire/features.ts';
import type { ChannelData } from './data.ts';

/** These features of BOLT 9 change a channel's rules, so its machine must know whether they are negotiated. */
export const channelFeatures = [
  'option_upfront_shutdown_script',
  'option_support_large_channel',
  'option_quiesce',
  'option_attribution_data',
  'option_scid_alias',
  'option_zeroconf',
  'option_simple_close',
  'option_route_blinding',
  'option_splice',
] as const satisfies readonly FeatureName[];

export type ChannelFeature = (typeof channelFeatures)[number];

/**
 * These features count as negotiated if our own `init` offers them, even if the peer's does not. We accept attribution
 * data and path keys from any peer that sends them (BOLT 4, "Intermediate nodes", and BOLT 2, "Adding an HTLC:
 * update_add_htlc").
 */
const ONE_SIDED: readonly ChannelFeature[] = ['option_attribution_data', 'option_route_blinding'];

/**
 * Returns the channel features that two `init` messages negotiate. Returns undefined rather than an empty list, so that
 * stored channels and journal entries omit the field, as older ones do.
 */
export function negotiatedFeatures(ours: Uint8Array, theirs: Uint8Array): readonly ChannelFeature[] | undefined {
  const features = channelFeatures.filter((name) =>
    ONE_SIDED.includes(name) ? hasFeature(ours, name) : isNegotiated(ours, theirs, name),
  );
  return features.length === 0 ? undefined : features;
}

/** Returns whether the feature was negotiated on the current or most recent connection. */
export const hasNegotiated = ({ features }: Pick<ChannelData, 'features'>, name: ChannelFeature): boolean =>
  features?.includes(name) === true;
