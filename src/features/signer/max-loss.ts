/**
 * Computes the most that a thief can cost the owner on the first day, with all fees. The rules and `enforcing.ts` keep
 * to the same numbers. docs/operating/signer.md explains each part.
 */
import type { ChannelData } from '../../../machines/channel/data.ts';
import { USUAL_FEERATE_PER_KW } from '../../../machines/channel/updates/fee-exposure.ts';
import { ANCHOR_SAT, commitmentWeight } from '../../../machines/commitment/fees.ts';
import { maxOf, sumOf, type Sat } from '../../../protocols/units.ts';
import { CPFP_WEIGHT } from '../../bitcoin/sweep/enforcement.ts';
import { feeOf, MAX_FEERATE_PER_KW } from '../../bitcoin/sweep/fee-policy.ts';
import type { SignerPolicy } from './rules.ts';

/** A transaction that claims one revoked HTLC, and pays to the longest script that a descriptor can have. */
const CLAIM_WEIGHT = 640;
/** A sweep must leave at least this much in its output, or the claimed output stays where it is. */
const PAYOUT_DUST_SAT = 330n;
/** The highest dust limit. A smaller HTLC or balance has no output, and goes to miners. */
const MAX_DUST_SAT = 1_000n;
/** Besides its HTLCs, a commitment has two balances, and ours is claimed only if it is worth twice the fee. */
const OTHER_CLAIMS = 3;
/** The sweeper splits a UTXO if several closes need one at once. All splits of a day may pay for this weight. */
const SPLITS_WEIGHT = 20_000;

/** A forward on chain may spend these parts of its amount on its claim, and on the CPFP of each of its two channels. */
export const [CLAIM_SHARE, CPFP_SHARE] = [4n, 8n];

export interface CloseSize {
  /** The most HTLCs that a commitment can have, in both directions together. */
  readonly numHtlcs: number;
  /** The highest feerate that a commitment can have. */
  readonly feeratePerKw: number;
}

export interface MaxLoss {
  readonly totalSat: Sat;
  /** The estimate for which the figures hold. */
  readonly feeratePerKw: number;
  readonly paymentsSat: Sat;
  readonly feesSat: Sat;
  readonly forwardsSat: Sat;
  readonly splitsSat: Sat;
  /** The force closes of the present channels, and of those that one day allows. */
  readonly channelsSat: Sat;
  readonly newChannelsSat: Sat;
  /** What each further channel adds. */
  readonly perChannelSat: Sat;
}

export const maxHtlcsOf = ({ local, remote }: Pick<ChannelData, 'local' | 'remote'>): number =>
  local.maxAcceptedHtlcs + (remote?.maxAcceptedHtlcs ?? 0);

/** Returns the highest feerate of a commitment. Honest peers propose 10 sat/vB, or up to their own estimate. */
export const feerateCapAt = (estimatePerKw: number): number =>
  Math.min(2 * Math.max(estimatePerKw, USUAL_FEERATE_PER_KW), MAX_FEERATE_PER_KW);

/** Returns the most that a commitment and its CPFP transaction may pay together. */
export const packageBudgetSat = ({ numHtlcs, feeratePerKw }: CloseSize): Sat =>
  feeOf(commitmentWeight('anchors', numHtlcs) + CPFP_WEIGHT, feeratePerKw);

export const splitBudgetSat = (estimatePerKw: number): Sat =>
  feeOf(SPLITS_WEIGHT, Math.max(estimatePerKw, USUAL_FEERATE_PER_KW));

/** Each output costs the fee of its claim or, if it is not worth claiming, its value. */
export function closeCostSat(size: CloseSize, estimatePerKw: number): Sat {
  const outputSat = maxOf(feeOf(CLAIM_WEIGHT, estimatePerKw) + PAYOUT_DUST_SAT, MAX_DUST_SAT);
  return packageBudgetSat(size) + 2n * ANCHOR_SAT + BigInt(size.numHtlcs + OTHER_CLAIMS) * outputSat;
}

export function maxLossOf(
  policy: SignerPolicy,
  channels: readonly CloseSize[],
  feeratePerKw = USUAL_FEERATE_PER_KW,
  capPerKw = feerateCapAt(feeratePerKw),
): MaxLoss {
  const perChannelSat = closeCostSat({ numHtlcs: 2 * policy.maxHtlcs, feeratePerKw: capPerKw }, feeratePerKw);
  const parts = {
    paymentsSat: policy.dailyLimitSat,
    feesSat: policy.dailyFeeLimitSat,
    forwardsSat: policy.maxForwardsSat / CLAIM_SHARE + (2n * policy.maxForwardsSat) / CPFP_SHARE,
    splitsSat: splitBudgetSat(feeratePerKw),
    channelsSat: sumOf(channels.map((size) => closeCostSat(size, feeratePerKw))),
    newChannelsSat: 2n * BigInt(policy.dailyChannels) * perChannelSat,
  };
  return { totalSat: sumOf(Object.values(parts)), feeratePerKw, ...parts, perChannelSat };
}
