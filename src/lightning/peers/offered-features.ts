import { LARGE_CHANNEL_SATOSHIS, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import {
  combineFeatures,
  encodeFeatureBits,
  encodeFeatures,
  featureBits,
  FEATURES,
} from '../../../protocols/wire/features.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import { relaysZeroFee, type RelayOptions } from '../chain/zero-fee-relay.ts';
import type { LightningOptions } from '../options.ts';

/**
 * The features that this node supports (BOLT 9). Those that it cannot work without are required. Anchors are needed as
 * well, but announced as optional, as other nodes expect.
 */
const spoken = {
  option_data_loss_protect: 'required',
  option_upfront_shutdown_script: 'optional',
  gossip_queries: 'optional',
  var_onion_optin: 'required',
  gossip_queries_ex: 'optional',
  option_static_remotekey: 'required',
  payment_secret: 'required',
  basic_mpp: 'optional',
  option_anchors: 'optional',
  option_route_blinding: 'optional',
  option_shutdown_anysegwit: 'optional',
  option_onion_messages: 'optional',
  amp: 'optional',
  option_quiesce: 'optional',
  option_attribution_data: 'optional',
  option_provide_storage: 'optional',
  option_channel_type: 'optional',
  option_scid_alias: 'optional',
  option_zeroconf: 'optional',
  option_simple_close: 'optional',
  option_splice: 'optional',
} as const;

/** Adds option_support_large_channel if the owner allows such channels, since the feature invites peers to open one. */
const withLargeChannels = (features: Uint8Array, { maxFundingSatoshis }: ChannelPolicy): Uint8Array =>
  maxFundingSatoshis < LARGE_CHANNEL_SATOSHIS
    ? features
    : combineFeatures(features, encodeFeatures({ option_support_large_channel: 'optional' }));

export const initFeatures = encodeFeatures({ ...spoken, option_htlc_output_limit: 'optional' });

type AttestationOptions = Pick<LightningOptions, 'attestsChannels'> & { readonly signer: Pick<Signer, 'isRemote'> };

/** A validating signer refuses to sign an attestation. */
export const offersAttestation = ({ attestsChannels, signer }: AttestationOptions): boolean =>
  attestsChannels === true && !signer.isRemote;

export const withAttestation = (features: Uint8Array, options: AttestationOptions): Uint8Array =>
  offersAttestation(options)
    ? combineFeatures(features, encodeFeatures({ option_channel_attestation: 'optional' }))
    : features;

/** The features in `node_announcement`: the standard ones of `init`, and keysend (bLIP 3). */
export const nodeFeatures = encodeFeatures({ ...spoken, keysend: 'optional' });

/** Adds and removes the features that depend on the owner's settings and on the chain backend. */
export function asChosen(
  features: Uint8Array,
  options: Pick<
    LightningOptions,
    | 'channelPolicy'
    | 'legacyClose'
    | 'refusesSpontaneous'
    | 'isProvider'
    | 'dualFunding'
    | 'opensZeroFee'
    | 'refusesZeroFee'
  > &
    RelayOptions & { readonly signer?: Pick<Signer, 'isRemote'> },
): Uint8Array {
  const off = [
    ...(options.legacyClose === true ? [FEATURES.option_simple_close] : []),
    ...(options.refusesSpontaneous === true ? [FEATURES.keysend] : []),
    ...(options.signer?.isRemote ? [FEATURES.option_splice, FEATURES.option_quiesce, FEATURES.option_zeroconf] : []),
  ];
  const isOff = (bit: number): boolean => off.some((feature) => bit === feature.bit + 1);
  const bits = featureBits(withLargeChannels(features, options.channelPolicy)).filter((bit) => !isOff(bit));
  // bLIP 50, "Lightning Feature Bit": only providers set this bit.
  if (options.isProvider === true) bits.push(FEATURES.option_supports_lsps.bit + 1);
  if (options.dualFunding === true) bits.push(FEATURES.option_dual_fund.bit + 1);
  // Without the feature, a peer that prefers zero-fee commitments opens a channel with anchors at its first attempt.
  const usesZeroFee = options.opensZeroFee === true || options.refusesZeroFee !== true;
  if (usesZeroFee && relaysZeroFee(options)) bits.push(FEATURES.zero_fee_commitments.bit + 1);
  return encodeFeatureBits(bits);
}

export const withoutDualFunding = (features: Uint8Array): Uint8Array =>
  encodeFeatureBits(featureBits(features).filter((bit) => bit !== FEATURES.option_dual_fund.bit + 1));
