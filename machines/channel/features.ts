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
 * Attribution data and path keys count from any peer that sends them, whatever its `init` said (BOLT 4, "Intermediate
 * nodes", and BOLT 2, "Adding an HTLC: update_add_htlc").
 */
const ONE_SIDED: readonly ChannelFeature[] = ['option_attribution_data', 'option_route_blinding'];

/**
 * Returns the features of a channel that two `init` messages negotiate. Returns undefined if there is none, so that the
 * field is left out of rows and entries, as in those from before it existed.
 */
export function negotiatedFeatures(ours: Uint8Array, theirs: Uint8Array): readonly ChannelFeature[] | undefined {
  const features = channelFeatures.filter((name) =>
    ONE_SIDED.includes(name) ? hasFeature(ours, name) : isNegotiated(ours, theirs, name),
  );
  return features.length === 0 ? undefined : features;
}

/** Tells whether the feature is negotiated on the present connection, or was on the last one while there is none. */
export const hasNegotiated = ({ features }: Pick<ChannelData, 'features'>, name: ChannelFeature): boolean =>
  features?.includes(name) === true;
