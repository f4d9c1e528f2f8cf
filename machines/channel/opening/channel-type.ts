import { channelTypeAnchors, combineFeatures, encodeFeatures, hasFeature } from '../../../protocols/wire/features.ts';
import type { ChannelData } from '../data.ts';

/** These features vary a basic channel type (BOLT 2, "Defined Channel Types"). */
export const variations = ['option_scid_alias', 'option_zeroconf'] as const;
export type Variation = (typeof variations)[number];

type Typed = Pick<ChannelData, 'channelType'>;

/** Returns the type of an anchor channel with these variations, as a channel's data has it: absent if there is none. */
export function variedType(chosen: readonly Variation[]): Typed {
  if (chosen.length === 0) return {};
  const bits = encodeFeatures(Object.fromEntries(chosen.map((name) => [name, 'required'])));
  return { channelType: combineFeatures(channelTypeAnchors, bits) };
}

/** Returns the `channel_type` as open_channel and accept_channel have it. */
export const channelTypeOf = ({ channelType }: Typed): Uint8Array => channelType ?? channelTypeAnchors;

export const hasVariation = ({ channelType }: Typed, name: Variation): boolean =>
  channelType !== undefined && hasFeature(channelType, name);
