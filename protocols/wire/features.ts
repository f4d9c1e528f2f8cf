interface Feature {
  /** The feature's even bit, which marks it as compulsory. The odd bit `bit + 1` marks it as optional. */
  readonly bit: number;
  /** Set if BOLT 9 assumes that every node supports the feature, even without advertising it. */
  readonly assumed?: true;
  /**
   * Set if the feature merely announces a restriction on the sending node's own behavior. Such a feature needs no
   * support from us, so we accept it even if the sender marks it as compulsory.
   */
  readonly isRestriction?: true;
  readonly dependsOn?: string;
}

/**
 * The features that we know. They come from BOLT 9, "Assigned Feature Flags", from the taproot channels extension, from
 * bLIPs 3, 39 and 50, and from lnd (`amp`). `option_htlc_output_limit` and `option_channel_attestation` are Runnel's
 * own.
 */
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
  amp: { bit: 30, dependsOn: 'payment_secret' },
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
  // eclair advertises this feature without `option_onion_messages`. For compatibility, we do not treat
  // `option_onion_messages` as a dependency.
  option_onion_messages_only_channels: { bit: 66, isRestriction: true },
  option_simple_taproot: { bit: 80 },
  bolt11_blinded_paths: { bit: 262 },
  option_htlc_output_limit: { bit: 302 },
  option_channel_attestation: { bit: 304 },
  option_supports_lsps: { bit: 728 },
} as const satisfies Readonly<Record<string, Feature>>;

export type FeatureName = keyof typeof FEATURES;

const named = Object.entries(FEATURES) as [FeatureName, Feature & { readonly dependsOn?: FeatureName }][];
export const featuresByBit = new Map(named.map(([name, feature]) => [feature.bit, { name, ...feature }]));

/**
 * Encodes features as a bitfield of minimal length. A `required` feature sets its even bit, and an `optional` feature
 * sets its odd bit.
 */
export function encodeFeatures(features: Readonly<Partial<Record<FeatureName, 'required' | 'optional'>>>): Uint8Array {
  const bits = named.flatMap(([name, { bit }]) => {
    const level = features[name];
    return level === undefined ? [] : [level === 'required' ? bit : bit + 1];
  });
  return encodeFeatureBits(bits);
}

/** Returns the shortest bitfield that has these bits set. */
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

/** Returns whether a bit is set. Bit 0 is the least significant bit of the last byte. */
export function hasFeatureBit(features: Uint8Array, bit: number): boolean {
  return (((features[features.length - 1 - Math.floor(bit / 8)] ?? 0) >> (bit % 8)) & 1) === 1;
}

/** Returns whether either bit of the feature is set. */
export function hasFeature(features: Uint8Array, name: FeatureName): boolean {
  const { bit } = FEATURES[name];
  return hasFeatureBit(features, bit) || hasFeatureBit(features, bit + 1);
}

/** Returns whether the feature is compulsory. If both of its bits are set, BOLT 9 treats the feature as compulsory. */
export function requiresFeature(features: Uint8Array, name: FeatureName): boolean {
  return hasFeatureBit(features, FEATURES[name].bit);
}

/**
 * Returns whether a feature is negotiated (BOLT 1, "The `init` Message"). Any of these conditions is enough:
 * - Both sides offered the feature.
 * - We require the feature.
 * - Every node is assumed to support the feature.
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

/**
 * Returns a readable name for each bit that is set, such as `option_anchors (required)`. An unknown bit is shown by its
 * number, such as `bit 101`.
 */
export function namedFeatures(features: Uint8Array): string[] {
  return featureBits(features).map((bit) => {
    const even = bit - (bit % 2);
    const name = featuresByBit.get(even)?.name;
    return name === undefined ? `bit ${bit}` : `${name} (${bit === even ? 'required' : 'optional'})`;
  });
}

const dependent = named.filter(([, { dependsOn }]) => dependsOn !== undefined);

/**
 * Lists each feature that is set but lacks its dependency. BOLT 1 requires us to disconnect from a peer that omits a
 * dependency.
 */
export function missingDependencies(features: Uint8Array): { feature: FeatureName; dependency: FeatureName }[] {
  return dependent.flatMap(([feature, { dependsOn: dependency }]) => {
    if (dependency === undefined || !hasFeature(features, feature) || hasFeature(features, dependency)) return [];
    const { assumed }: Feature = FEATURES[dependency];
    return assumed === true ? [] : [{ feature, dependency }];
  });
}

/** The `channel_type` of anchor channels: bits 12 and 22 (BOLT 2, "The `open_channel` Message"). */
export const channelTypeAnchors = encodeFeatures({ option_static_remotekey: 'required', option_anchors: 'required' });
