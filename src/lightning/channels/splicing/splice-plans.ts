/** Computes our contribution to a splice: how much our balance changes, and how the fee is paid. */
import { equals } from 'uint8arrays/equals';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { feeOf } from '../../../../machines/channel/splice/funding-views.ts';
import { minRbfFeerate } from '../../../../machines/channel/splice/rules.ts';
import type { Contribution, OwnInput, Splice } from '../../../../machines/channel/splice/splice-data.ts';
import type { Output } from '../../../../machines/interactive/construction.ts';
import { COMMON_WEIGHT, outputWeight, SHARED_INPUT_WEIGHT } from '../../../../machines/interactive/weights.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { feeFor, INPUT_WEIGHT } from '../../../bitcoin/wallet/coin-selection.ts';

const FUNDING_OUTPUT_WEIGHT = outputWeight({ script: new Uint8Array(34) });
/**
 * Extra weight that we pay for to satisfy Core Lightning. When it computes the weight of the shared input, Core
 * Lightning counts the one-byte witness item count twice (`psbt_input_get_weight` in bitcoin/psbt.c). It rejects our
 * fee unless the fee covers that extra byte.
 */
const SPARE_WEIGHT = 1;

/** The weight of a funding transaction without its inputs and change. */
export const FUNDING_WEIGHT = COMMON_WEIGHT + FUNDING_OUTPUT_WEIGHT;
const SPLICE_WEIGHT = FUNDING_WEIGHT + SHARED_INPUT_WEIGHT + SPARE_WEIGHT;
/**
 * Extra weight that we pay for in a dual-funded open. This is a safety margin, since implementations round each side's
 * fee differently.
 */
const ROUNDING_WEIGHT = 8;

/**
 * The weight that one side of a dual-funded open pays for in addition to its own inputs and outputs
 * (BOLT 2, "Fee Responsibility").
 */
export const openingWeight = (isInitiator: boolean): number => (isInitiator ? FUNDING_WEIGHT : 0) + ROUNDING_WEIGHT;

/**
 * Returns an upper bound on the weight that we pay for: our inputs, our outputs and `commonWeight`. The default
 * `commonWeight` assumes that we initiate a splice, and therefore pay for the shared parts of the transaction.
 */
export const weightOf = (
  { inputs, outputs }: Pick<Contribution, 'inputs' | 'outputs'>,
  commonWeight = SPLICE_WEIGHT,
): number => outputs.reduce((sum, output) => sum + outputWeight(output), commonWeight + inputs.length * INPUT_WEIGHT);

/** Builds a splice-out. Our channel balance pays for both the output and the fee. */
export function spliceOut(output: Output, feeratePerKw: number): Contribution {
  const parts = { inputs: [], outputs: [output] };
  return { ...parts, amountSat: -output.amountSat - feeFor(weightOf(parts), feeratePerKw) };
}

/** Builds a splice-in from these UTXOs. Change below the dust limit is added to the fee. */
export const spliceIn = (
  amountSat: Sat,
  inputs: readonly OwnInput[],
  change: readonly Output[],
  dustLimitSat: Sat,
): Contribution => ({ amountSat, inputs, outputs: change.filter((output) => output.amountSat >= dustLimitSat) });

/**
 * Returns the minimum feerate for replacing the given attempt by RBF. The feerate must satisfy both the peer
 * (BOLT 2, "The tx_init_rbf Message") and mempool policy (BIP 125, rule 4).
 */
export const minFeerateAfter = ({ feeratePerKw }: Splice): number =>
  Math.max(minRbfFeerate(feeratePerKw), feeratePerKw + INCREMENTAL_FEERATE_PER_KW);

/**
 * Returns whether the peer appears to run LDK 0.2, which fails the channel on receiving `tx_init_rbf`. No feature bit
 * signals this behavior, so we recognize LDK by two traits:
 * - Unlike Core Lightning, LDK rotates its funding key in a splice.
 * - Unlike eclair, LDK does not support dual funding.
 *
 * Returns false if we have not received the peer's `init` since startup.
 */
export const mayLackRbf = (data: ChannelData, pending: Splice, peerFeatures: Uint8Array): boolean =>
  data.remote !== undefined &&
  peerFeatures.length > 0 &&
  !equals(pending.remoteFundingPubkey, data.remote.fundingPubkey) &&
  !hasFeature(peerFeatures, 'option_dual_fund');

/**
 * Fee-bumps a splice-out of our whole balance. No channel balance is left to pay the additional fee, so the fee is
 * deducted from the withdrawn amount.
 *
 * `maxSat` is the most that we may withdraw. If this limit has fallen since the last attempt, we reduce the withdrawn
 * amount further.
 */
export function replacementOfAll(before: Contribution, feeratePerKw: number, maxSat: Sat): Contribution {
  const amountSat = maxOf(before.amountSat, -maxSat);
  const paidSat = -amountSat - feeOf(replacementOf(before, feeratePerKw, 0n));
  return { ...before, amountSat, outputs: before.outputs.map((output) => ({ ...output, amountSat: paidSat })) };
}

/**
 * Returns the same contribution at a higher feerate, without adding inputs. If this is a splice-in with a large enough
 * change output, the change pays the additional fee. Otherwise our channel balance pays it.
 */
export function replacementOf(
  before: Contribution,
  feeratePerKw: number,
  dustLimitSat: Sat,
  commonWeight = SPLICE_WEIGHT,
): Contribution {
  const weight = weightOf(before, commonWeight);
  // Only the initiator has to pay the incremental relay fee of BIP 125. We can tell from `commonWeight` whether we are
  // the initiator: only the initiator pays for the transaction's common fields, which weigh at least `FUNDING_WEIGHT`.
  const minSat = commonWeight < FUNDING_WEIGHT ? 0n : feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
  const dueSat = feeFor(weight, feeratePerKw) - feeOf(before);
  const moreSat = dueSat > minSat ? dueSat : minSat;
  const [change, ...others] = before.outputs.toSorted((a, b) => Number(b.amountSat - a.amountSat));
  if (before.inputs.length === 0 || change === undefined || change.amountSat - moreSat < dustLimitSat)
    return { ...before, amountSat: before.amountSat - moreSat };
  return { ...before, outputs: [{ ...change, amountSat: change.amountSat - moreSat }, ...others] };
}
