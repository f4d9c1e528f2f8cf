import { channelTypeAnchors, encodeFeatures, hasFeature, type FeatureName } from '../../../protocols/wire/features.ts';
import { FORMATS, type FormatRules } from '../../commitment/formats.ts';
import type { CommitmentFormat } from '../../commitment/spec.ts';
import type { ChannelData } from '../data.ts';

/** The basic channel types that we support, keyed by commitment format (BOLT 2, "Defined Channel Types"). */
const BASIC_TYPES = {
  anchors: ['option_static_remotekey', 'option_anchors'],
  zero_fee: ['zero_fee_commitments'],
} as const satisfies Partial<Record<CommitmentFormat, readonly FeatureName[]>>;
export type ChannelFormat = keyof typeof BASIC_TYPES;

/** The features that can be added to a basic channel type (BOLT 2, "Defined Channel Types"). */
export const variations = ['option_scid_alias', 'option_zeroconf'] as const;
export type Variation = (typeof variations)[number];

export type Typed = Pick<ChannelData, 'channelType'>;

/** Returns the `channelType` field to store. The field is omitted for a plain anchor channel. */
export function variedType(chosen: readonly Variation[], format: ChannelFormat = 'anchors'): Typed {
  if (chosen.length === 0 && format === 'anchors') return {};
  const names = [...BASIC_TYPES[format], ...chosen];
  return { channelType: encodeFeatures(Object.fromEntries(names.map((name) => [name, 'required']))) };
}

/** Returns the `channel_type` to send in open_channel or accept_channel. */
export const channelTypeOf = ({ channelType }: Typed): Uint8Array => channelType ?? channelTypeAnchors;

export const hasVariation = ({ channelType }: Typed, name: Variation): boolean =>
  channelType !== undefined && hasFeature(channelType, name);

/** Returns the format of a channel's commitments. */
export const formatOf = ({ channelType }: Typed): ChannelFormat =>
  channelType !== undefined && hasFeature(channelType, 'zero_fee_commitments') ? 'zero_fee' : 'anchors';

export const formatRulesOf = (typed: Typed): FormatRules => FORMATS[formatOf(typed)];

/** Returns the names of the features in a channel's type. */
export const typeNames = (typed: Typed): FeatureName[] => [
  ...BASIC_TYPES[formatOf(typed)],
  ...variations.filter((name) => hasVariation(typed, name)),
];
