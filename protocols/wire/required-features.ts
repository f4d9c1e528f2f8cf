import { featureBits, featuresByBit, hasFeatureBit } from './features.ts';
import { peerText, type PeerText } from './peer-text.ts';

/**
 * Lists the features that are compulsory in `theirs` but missing from `ours`, such as `option_anchors` or `bit 100`. If
 * a peer requires such a feature, we must disconnect (BOLT 1). If a channel or node in gossip requires such a feature,
 * we must not route through that channel or node (BOLT 7).
 */
export function missingRequired(theirs: Uint8Array, ours: Uint8Array): PeerText[] {
  return featureBits(theirs).flatMap((bit) => {
    if (bit % 2 === 1 || hasFeatureBit(ours, bit) || hasFeatureBit(ours, bit + 1)) return [];
    const feature = featuresByBit.get(bit);
    return feature?.assumed === true || feature?.isRestriction === true
      ? []
      : [feature === undefined ? peerText`bit ${bit}` : peerText`${feature.name}`];
  });
}
