/** Shows feature bits as lnd does. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { FeatureSchema } from 'lightning/generated/lightning_pb.js';

/** The names that clients know from lnd, by the even bit of each pair. */
// oxfmt-ignore
const PAIRS: Readonly<Record<number, string>> = {
  0: 'data-loss-protect', 4: 'upfront-shutdown-script', 6: 'gossip-queries', 8: 'tlv-onion',
  12: 'static-remote-key', 14: 'payment-addr', 16: 'multi-path-payments', 18: 'wumbo-channels',
  20: 'anchor-commitments', 22: 'anchors-zero-fee-htlc-tx', 24: 'route-blinding', 26: 'shutdown-any-segwit',
  30: 'amp', 34: 'quiescence', 38: 'onion-messages', 44: 'explicit-commitment-type', 46: 'scid-alias',
  48: 'payment-metadata', 50: 'zero-conf', 54: 'keysend', 60: 'rbf-coop-close', 80: 'simple-taproot-chans',
  160: 'rbf-coop-close-x', 180: 'simple-taproot-chans-x', 260: 'accountable-x', 262: 'bolt-11-blinded-paths',
  2022: 'script-enforced-lease',
};
const OVERLAY = 'taproot-overlay-chans';
const SINGLE: Readonly<Record<number, string>> = { 3: 'initial-routing-sync', 2025: OVERLAY, 2026: OVERLAY };

export type Features = Record<number, MessageInitShape<typeof FeatureSchema>>;

/** `isKnown` says whether lnd has a name for the bit. `featureBits` gives the bits of a feature vector. */
export function featuresOf(bits: readonly number[]): Features {
  const features: Features = {};
  for (const bit of bits) {
    const name = SINGLE[bit] ?? PAIRS[bit - (bit % 2)];
    features[bit] = { name: name ?? 'unknown', isRequired: bit % 2 === 0, isKnown: name !== undefined };
  }
  return features;
}
