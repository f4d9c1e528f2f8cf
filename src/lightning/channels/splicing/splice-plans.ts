/** These functions work out our part of a splice: what it adds to the channel, and how it pays its fee. */
import { equals } from 'uint8arrays/equals';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { feeOf } from '../../../../machines/channel/splice/fundings.ts';
import { leastReplacementFeerate } from '../../../../machines/channel/splice/rules.ts';
import type { Contribution, OwnInput, Splice } from '../../../../machines/channel/splice/splice-data.ts';
import type { Output } from '../../../../machines/interactive/construction.ts';
import { COMMON_WEIGHT, outputWeight, SHARED_INPUT_WEIGHT } from '../../../../machines/interactive/weights.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { maxOf, type Sat } from '../../../../protocols/units.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import { feeFor, INPUT_WEIGHT } from '../../../bitcoin/wallet/coin-selection.ts';

const FUNDING_OUTPUT_WEIGHT = outputWeight({ script: new Uint8Array(34) });
/**
 * Core Lightning counts the number of witness items of the shared input twice, and refuses a fee that does not cover
 * that (`psbt_input_get_weight` in bitcoin/psbt.c).
 */
const SPARE_WEIGHT = 1;

/** The transaction of a new channel has this weight beside its inputs and its change. */
export const FUNDING_WEIGHT = COMMON_WEIGHT + FUNDING_OUTPUT_WEIGHT;
const SPLICE_WEIGHT = FUNDING_WEIGHT + SHARED_INPUT_WEIGHT + SPARE_WEIGHT;
/** Implementations round the fee of each part of a dual funding in their own ways. */
const ROUNDING_WEIGHT = 8;

/** A side of a dual funding pays for this weight beside its own inputs and outputs (BOLT 2, "Fee Responsibility"). */
export const openingWeight = (isInitiator: boolean): number => (isInitiator ? FUNDING_WEIGHT : 0) + ROUNDING_WEIGHT;

/** Returns the largest weight for which this node pays, by default as the initiator of a splice. */
export const weightOf = (
  { inputs, outputs }: Pick<Contribution, 'inputs' | 'outputs'>,
  commonWeight = SPLICE_WEIGHT,
): number => outputs.reduce((sum, output) => sum + outputWeight(output), commonWeight + inputs.length * INPUT_WEIGHT);

/** Pays an output from the channel's balance, which also pays the fee. */
export function spliceOut(output: Output, feeratePerKw: number): Contribution {
  const parts = { inputs: [], outputs: [output] };
  return { ...parts, amountSat: -output.amountSat - feeFor(weightOf(parts), feeratePerKw) };
}

/** Adds the amount from these coins. Change that the peer would refuse as dust goes to the fee. */
export const spliceIn = (
  amountSat: Sat,
  inputs: readonly OwnInput[],
  change: readonly Output[],
  dustLimitSat: Sat,
): Contribution => ({ amountSat, inputs, outputs: change.filter((output) => output.amountSat >= dustLimitSat) });

/** A replacement must satisfy the peer (BOLT 2, "The tx_init_rbf Message") and the mempools (BIP 125, rule 4). */
export const leastFeerateAfter = ({ feeratePerKw }: Splice): number =>
  Math.max(leastReplacementFeerate(feeratePerKw), feeratePerKw + INCREMENTAL_FEERATE_PER_KW);

/**
 * Tells whether the peer looks like LDK 0.2, which answers `tx_init_rbf` with an `error` that fails the channel. No
 * feature bit says so. But it takes a new funding key, unlike Core Lightning, and lacks dual funding, unlike eclair.
 * A peer has no features until its first `init` since this node's start, and nothing can be said of it then.
 */
export const mayLackReplacements = (data: ChannelData, pending: Splice, peerFeatures: Uint8Array): boolean =>
  data.remote !== undefined &&
  peerFeatures.length > 0 &&
  !equals(pending.remoteFundingPubkey, data.remote.fundingPubkey) &&
  !hasFeature(peerFeatures, 'option_dual_fund');

/**
 * Returns a splice out of `all` at a higher feerate. The channel has nothing to spare, so the output pays the
 * difference. It also pays if the channel can now give less than before.
 */
export function replacementOfAll(before: Contribution, feeratePerKw: number, mostSat: Sat): Contribution {
  const amountSat = maxOf(before.amountSat, -mostSat);
  const paidSat = -amountSat - feeOf(replacementOf(before, feeratePerKw, 0n));
  return { ...before, amountSat, outputs: before.outputs.map((output) => ({ ...output, amountSat: paidSat })) };
}

/**
 * Returns the same contribution at a higher feerate. The change of a splice in pays the difference. Without enough
 * change, and in a splice out, the channel's balance pays it, so a replacement needs no further coins.
 */
export function replacementOf(
  before: Contribution,
  feeratePerKw: number,
  dustLimitSat: Sat,
  commonWeight = SPLICE_WEIGHT,
): Contribution {
  const weight = weightOf(before, commonWeight);
  // The initiator sees to it that the mempools take the replacement.
  const leastSat = commonWeight < FUNDING_WEIGHT ? 0n : feeFor(weight, INCREMENTAL_FEERATE_PER_KW);
  const dueSat = feeFor(weight, feeratePerKw) - feeOf(before);
  const moreSat = dueSat > leastSat ? dueSat : leastSat;
  const [change, ...others] = before.outputs.toSorted((a, b) => Number(b.amountSat - a.amountSat));
  if (before.inputs.length === 0 || change === undefined || change.amountSat - moreSat < dustLimitSat)
    return { ...before, amountSat: before.amountSat - moreSat };
  return { ...before, outputs: [{ ...change, amountSat: change.amountSat - moreSat }, ...others] };
}
