interface Feature {
  /** The even bit of the pair makes the feature compulsory. The odd bit above it makes it optional. */
  readonly bit: number;
  /** BOLT 9 assumes that every node has the feature, whether or not it says so. */
  readonly assumed?: true;
  /**
   * The feature only announces that the sending node restricts itself, so it needs no support from us. We therefore
   * accept the feature even if its compulsory bit is set.
   */
  readonly isRestriction?: true;
  readonly dependsOn?: string;
}

/** These are the features of BOLT 9, "Assigned Feature Flags", of the extension for taproot channels, and of bLIPs 3, 39 and 50. */
export const FEATURES = {
  option_data_loss_protect: { bit: 0, assumed: true },
  option_upfront_shutdown_script: { bit: 4 },
  gossip_queries: { bit: 6 },
  var_onion_optin: { bit: 8, assumed: true },
  gossip_queries_ex: { bit: 10 },
  option_static_remotekey: { bit: 12, assumed: true },
  payment_secret: { bit: 14, assumed: true },
  basic_mpp: { bit: 16, dependsOn: 'payment_secret' },
  option_support_large_channel: { bit: 18 },
  option_anchors: { bit: 22 },
  option_route_blinding: { bit: 24 },
  option_shutdown_anysegwit: { bit: 26 },
  option_dual_fund: { bit: 28 },
  option_quiesce: { bit: 34 },
  option_attribution_data: { bit: 36 },
  option_onion_messages: { bit: 38 },
  zero_fee_commitments: { bit: 40 },
  option_provide_storage: { bit: 42 },
  option_channel_type: { bit: 44, assumed: true },
  option_scid_alias: { bit: 46 },
  option_payment_metadata: { bit: 48 },
  option_zeroconf: { bit: 50, dependsOn: 'option_scid_alias' },
  keysend: { bit: 54 },
  option_simple_close: { bit: 60, dependsOn: 'option_shutdown_anysegwit' },
  option_splice: { bit: 62 },
  // eclair sets this bit instead of `option_onion_messages`, so we declare no dependency on that feature.
  option_onion_messages_only_channels: { bit: 66, isRestriction: true },
  option_simple_taproot: { bit: 80 },
  bolt11_blinded_paths: { bit: 262 },
  option_supports_lsps: { bit: 728 },
} as const satisfies Readonly<Record<string, Feature>>;

export type FeatureName = keyof typeof FEATURES;

const named = Object.entries(FEATURES) as [FeatureName, Feature & { readonly dependsOn?: FeatureName }][];
const byBit = new Map(named.map(([name, feature]) => [feature.bit, { name, ...feature }]));

/**
 * Returns a bitfield with each named feature as compulsory (even bit) or optional (odd bit), in the fewest bytes that
 * hold it.
 */
export function encodeFeatures(features: Readonly<Partial<Record<FeatureName, 'required' | 'optional'>>>): Uint8Array {
  const bits = named.flatMap(([name, { bit }]) => {
    const level = features[name];
    return level === undefined ? [] : [level === 'required' ? bit : bit + 1];
  });
  return encodeFeatureBits(bits);
}

/** Returns a bitfield with these bits set, in the fewest bytes that hold it. */
export function encodeFeatureBits(bits: readonly number[]): Uint8Array {
  const features = new Uint8Array(Math.ceil((Math.max(-1, ...bits) + 1) / 8));
  for (const bit of bits) {
    const index = features.length - 1 - Math.floor(bit / 8);
    features[index] = (features[index] ?? 0) | (1 << (bit % 8));
  }
  return features;
}

/** Returns the bits that are set, in ascending order. */
export function featureBits(features: Uint8Array): number[] {
  const bits: number[] = [];
  for (let bit = 0; bit < features.length * 8; bit++) if (hasFeatureBit(features, bit)) bits.push(bit);
  return bits;
}

/** Returns whether a bit is set. Bit 0 is the lowest of the last byte. */
export function hasFeatureBit(features: Uint8Array, bit: number): boolean {
  return (((features[features.length - 1 - Math.floor(bit / 8)] ?? 0) >> (bit % 8)) & 1) === 1;
}

/** Returns whether either bit of the feature is set. */
export function hasFeature(features: Uint8Array, name: FeatureName): boolean {
  const { bit } = FEATURES[name];
  return hasFeatureBit(features, bit) || hasFeatureBit(features, bit + 1);
}

/** Returns whether the feature is compulsory. BOLT 9 reads a pair with both bits set as compulsory. */
export function requiresFeature(features: Uint8Array, name: FeatureName): boolean {
  return hasFeatureBit(features, FEATURES[name].bit);
}

/**
 * Returns whether a feature is negotiated: both sides offered it, or we require it, or every node is assumed to have it
 * (BOLT 1, "The `init` Message").
 */
export function isNegotiated(ours: Uint8Array, theirs: Uint8Array, name: FeatureName): boolean {
  const { assumed }: Feature = FEATURES[name];
  if (assumed === true || requiresFeature(ours, name)) return true;
  return hasFeature(ours, name) && hasFeature(theirs, name);
}

/** Combines `globalfeatures` and `features` into one bitfield by a logical OR (BOLT 1, "The `init` Message"). */
export function combineFeatures(a: Uint8Array, b: Uint8Array): Uint8Array {
  const [longer, shorter] = a.length < b.length ? [b, a] : [a, b];
  const offset = longer.length - shorter.length;
  return longer.map((byte, index) => byte | (shorter[index - offset] ?? 0));
}

/** Names each feature that is set, like `option_anchors (required)`, or `bit 101` if BOLT 9 does not name it. */
export function namedFeatures(features: Uint8Array): string[] {
  return featureBits(features).map((bit) => {
    const even = bit - (bit % 2);
    const name = byBit.get(even)?.name;
    return name === undefined ? `bit ${bit}` : `${name} (${bit === even ? 'required' : 'optional'})`;
  });
}

/**
 * Lists the features that the other side requires and we do not offer, like `option_anchors` or `bit 100`. BOLT 1
 * requires us to disconnect from a peer that requires such a feature. BOLT 7 forbids routing over a channel or node
 * that requires one.
 */
export function missingRequired(theirs: Uint8Array, ours: Uint8Array): string[] {
  return featureBits(theirs).flatMap((bit) => {
    if (bit % 2 === 1 || hasFeatureBit(ours, bit) || hasFeatureBit(ours, bit + 1)) return [];
    const feature = byBit.get(bit);
    return feature?.assumed === true || feature?.isRestriction === true ? [] : [feature?.name ?? `bit ${bit}`];
  });
}

const dependent = named.filter(([, { dependsOn }]) => dependsOn !== undefined);

/** Lists the features that are set without one of their dependencies. BOLT 1 requires disconnecting in that case. */
export function missingDependencies(features: Uint8Array): { feature: FeatureName; dependency: FeatureName }[] {
  return dependent.flatMap(([feature, { dependsOn: dependency }]) => {
    if (dependency === undefined || !hasFeature(features, feature) || hasFeature(features, dependency)) return [];
    const { assumed }: Feature = FEATURES[dependency];
    return assumed === true ? [] : [{ feature, dependency }];
  });
}

/** Anchor channels have this `channel_type` (bits 12 and 22; BOLT 2, "The `open_channel` Message"). */
export const channelTypeAnchors = encodeFeatures({ option_static_remotekey: 'required', option_anchors: 'required' });
