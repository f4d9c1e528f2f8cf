import { RunnelError } from '../../../protocols/errors.ts';
import { hasInboundFee } from '../../../protocols/gossip/inbound-fee.ts';
import type { ChosenPolicy } from './forwarding-policies.ts';

/** The operator's choice: a fixed fee, or one that follows the balance. Fields left out stay as they are. */
export interface PolicyChoice extends Partial<Omit<ChosenPolicy, 'follow' | 'isSwitchedOff' | 'inboundFee'>> {
  readonly forwarding?: 'on' | 'off';
  /** Removes the chosen HTLC limits, except for those that this choice sets. */
  readonly resetHtlcLimits?: boolean;
  readonly inboundFeeBaseMsat?: number;
  readonly inboundFeeProportionalMillionths?: number;
  /** False fixes the fee at its present value. */
  readonly followBalance?: boolean;
  readonly minPpm?: number;
  readonly maxPpm?: number;
}

/** Thrown when a choice contradicts itself or lacks a limit. */
export class PolicyChoiceError extends RunnelError {
  constructor(message: string) {
    super('invalid_policy', message);
  }
}

/** The changes that a choice makes to a channel's policy. Throws `PolicyChoiceError`. */
export function policyChanges(now: ChosenPolicy, choice: PolicyChoice): Partial<ChosenPolicy> {
  const { forwarding, resetHtlcLimits, inboundFeeBaseMsat, inboundFeeProportionalMillionths, ...rest } = choice;
  const inboundFee = {
    baseMsat: inboundFeeBaseMsat ?? now.inboundFee?.baseMsat ?? 0,
    proportionalMillionths: inboundFeeProportionalMillionths ?? now.inboundFee?.proportionalMillionths ?? 0,
  };
  return {
    inboundFee: hasInboundFee(inboundFee) ? inboundFee : undefined,
    ...(forwarding !== undefined && { isSwitchedOff: forwarding === 'off' || undefined }),
    ...(resetHtlcLimits === true && { htlcMinimumMsat: undefined, htlcMaximumMsat: undefined }),
    ...withFollowing(now, rest),
  };
}

function withFollowing(now: ChosenPolicy, choice: PolicyChoice): Partial<ChosenPolicy> {
  const { followBalance, minPpm = now.follow?.minPpm, maxPpm = now.follow?.maxPpm, ...changes } = choice;
  if (followBalance === undefined) return changes;
  if (!followBalance) return { feeProportionalMillionths: now.feeProportionalMillionths, ...changes };
  if (minPpm === undefined || maxPpm === undefined) {
    throw new PolicyChoiceError(
      'expected the minimum and maximum fee in ppm (--min-ppm and --max-ppm): the fee moves between them as the ' +
        'balance changes',
    );
  }
  if (minPpm > maxPpm)
    throw new PolicyChoiceError(`expected a maximum fee of at least the minimum, ${minPpm} ppm, got ${maxPpm}`);
  return { ...changes, follow: { minPpm, maxPpm } };
}
