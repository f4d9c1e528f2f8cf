import { hasFeature, isNegotiated, type FeatureName } from '../../protocols/wire/features.ts';
import type { ChannelData } from './data.ts';

/** The BOLT 9 features that change a channel's rules. The channel machine must know which of them were negotiated. */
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
 * Returns the channel features that were negotiated, given the feature bits of both `init` messages. If there are none,
 * the result is undefined rather than an empty list. The `features` field is then omitted from stored channels and
 * journal entries, which matches the format of older records.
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
