import type { InboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import type { EdgePolicy } from '../../../lightning/routing/graph/channel.ts';
import type { Output } from '../../contract.ts';

type Policy = NonNullable<Output<'channel'>['policies']['remote']>;

/** Describes the policy in a `channel_update`. */
export function policyView(policy: EdgePolicy): Policy {
  return {
    feeBaseMsat: BigInt(policy.feeBaseMsat),
    feeProportionalMillionths: policy.feeProportionalMillionths,
    cltvExpiryDelta: policy.cltvExpiryDelta,
    htlcMinimumMsat: policy.htlcMinimumMsat,
    htlcMaximumMsat: policy.htlcMaximumMsat,
    disabled: policy.disabled,
    ...inboundFeeView(policy.inboundFee),
  };
}

export function inboundFeeView(
  fee: InboundFee | undefined,
): Pick<Policy, 'inboundFeeBaseMsat' | 'inboundFeeProportionalMillionths'> {
  if (fee === undefined) return {};
  return { inboundFeeBaseMsat: BigInt(fee.baseMsat), inboundFeeProportionalMillionths: fee.proportionalMillionths };
}
