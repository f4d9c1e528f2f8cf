/**
 * Computes whether the wallet can enforce all our HTLCs on chain, assuming the worst behaviour that the protocol allows
 * each peer. A channel is "backed" if the wallet can pay for that worst case. The result decides which HTLCs we accept
 * and forward. It is also used for the fee reserve, for the amount at risk, and by the sweeper.
 *
 * The worst case is a padded commitment: the peer adds as many HTLC outputs as the channel allows, and signs. Once we
 * have revoked the previous commitment, the padded one is our only valid commitment. The peer's own commitment stays
 * small. The peer can also pin a zero-fee commitment with a CPFP transaction: see `pinWeight`. We account for both
 * attacks from the moment that we accept an HTLC. So no later message from the peer can raise the cost, and we never
 * have to delay `revoke_and_ack`. docs/internals/decisions.md explains why such a delay is not allowed.
 */
import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { commitmentWeight, htlcTransactionWeight } from '../../../machines/commitment/fees.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import { maxFeeInputs, worthForFees } from '../wallet/fee-reserve.ts';
import { Singles } from '../wallet/singles.ts';
import { feeOf } from './fee-policy.ts';

/**
 * Enforcement costs are computed at this multiple of the fee estimate, since feerates may rise after we accept an HTLC.
 */
export const FEERATE_MULTIPLE = 2;

/** The weight of a CPFP transaction, and the weight that a fee input and a change output add to an HTLC transaction. */
const CPFP_WEIGHT = 720;
const UTXO_AND_CHANGE_WEIGHT = 396;
/** A transaction of version 3 with an unconfirmed parent weighs at most this (BIP 431, rule 5). */
export const MAX_TRUC_CHILD_WEIGHT = 4_000;
/**
 * The node pays up to this much for a peer's padding, even if the HTLCs are worth less. Otherwise any peer could steal
 * such HTLCs at no cost. The amount is enough for a full commitment with anchors at 12 sat/vB.
 */
const MIN_PADDING_BUDGET_SAT = 250_000n;

export interface ChannelOutputs {
  readonly channelIndex: number;
  readonly format: ChannelFormat;
  /**
   * The number of HTLC outputs in our commitment, now and after maximum padding. Absent once a commitment is confirmed.
   */
  readonly outputs?: { readonly now: number; readonly max: number };
}

/** The node loses this amount unless it can enforce the HTLC in each of these channels. A forward has two channels. */
export interface HtlcAtStake {
  readonly amountMsat: Msat;
  readonly channels: readonly ChannelOutputs[];
  /** The number of HTLCs that `amountMsat` sums up. The default is 1. */
  readonly count?: number;
}

export interface EnforcementTerms {
  readonly htlcs: readonly HtlcAtStake[];
  /** The wallet's confirmed UTXOs that no other transaction spends. */
  readonly utxos: readonly { readonly amountSat: Sat }[];
  readonly feeratePerKw: number;
  /** The owner's limit on the total of the HTLCs in channels that the wallet does not back. */
  readonly maxUnbackedMsat: Msat;
  /**
   * These channels rank last, because they were unbacked when the node accepted its latest HTLC. Without this rule, a
   * peer could reorder the ranking by settling HTLCs. One expensive channel could then use up the funds that back
   * several cheap channels.
   */
  readonly last?: ReadonlySet<number> | undefined;
  readonly heldSat?: HeldSat | undefined;
}

/**
 * The value of the wallet UTXOs that each channel's unconfirmed transactions spend. A channel can fee-bump out of these
 * UTXOs, so their value reduces its need for free UTXOs.
 */
export type HeldSat = ReadonlyMap<number, Sat>;

/** The enforcement cost of one channel with HTLCs at stake, and the channel's share of the wallet. */
export interface ChannelShare {
  readonly stakeMsat: Msat;
  /** The fees for a commitment with one HTLC output, and for all HTLC transactions. */
  readonly baseSat: Sat;
  /** The extra fees for the commitment's other HTLC outputs: at present, and in the worst case. */
  readonly presentPaddingSat: Sat;
  readonly worstPaddingSat: Sat;
  /** True if the wallet can pay for the worst case, in addition to its reserves for other channels. */
  readonly isBacked: boolean;
  /** True if the wallet covers the worst case of this channel and of all channels that rank before it. */
  readonly fits: boolean;
  /** True if the channel must be backed to keep the total of unbacked HTLCs within `maxUnbackedMsat`. */
  readonly isRequired: boolean;
  /** The wallet must keep this much for the channel. */
  readonly neededSat: Sat;
  /** The part of `neededSat` that must be available in a single UTXO. */
  readonly singleSat: Sat;
}

export interface Enforcement {
  /** The channels are in the order in which they are backed. */
  readonly shares: ReadonlyMap<number, ChannelShare>;
  /** True if the wallet could pay for all channels, assuming commitments with only the HTLCs at stake. */
  readonly coversUnpadded: boolean;
  /** The sum of the HTLCs that depend on a channel which is not backed. */
  readonly unbackedMsat: Msat;
  /** The sum of the shares' `neededSat`. */
  readonly neededSat: Sat;
  /** One amount for each zero-fee channel that must be backed. Each amount must be available in a single UTXO. */
  readonly singlesSat: readonly Sat[];
  /** The total fees in the worst case of every channel. */
  readonly worstSat: Sat;
}

/**
 * Allocates the wallet's funds to the channels. Each channel first gets its base fees, so that one peer's padding
 * cannot leave the honest close of another channel unfunded. The remaining funds then go to the channels' worst cases,
 * starting with the channel that has the most at stake. The allocation stops at the first channel that cannot be fully
 * backed. That channel keeps the leftover funds, which may still be enough to enforce its HTLCs.
 */
export function enforcement(terms: EnforcementTerms): Enforcement {
  const { htlcs, utxos, feeratePerKw, maxUnbackedMsat, last, heldSat } = terms;
  const isLast = ({ channelIndex }: ChannelCost): number => (last?.has(channelIndex) === true ? 1 : 0);
  const costs = channelCosts(htlcs, feeratePerKw).sort(
    (a, b) => isLast(a) - isLast(b) || Number(b.stakeMsat - a.stakeMsat) || a.channelIndex - b.channelIndex,
  );
  const maxInputs = maxFeeInputs(costs.flatMap(({ format, outputs }) => (outputs ? format : [])));
  const availableSat = worthForFees(utxos, feeratePerKw, maxInputs);
  const lackingSat = ({ channelIndex }: ChannelCost, sat: Sat): Sat =>
    maxOf(sat - (heldSat?.get(channelIndex) ?? 0n), 0n);
  let leftSat = availableSat - sumOf(costs.map((cost) => lackingSat(cost, cost.baseSat)));
  const isBaseCovered = leftSat >= 0n;
  const singles = new Singles(utxos);
  const numFitting = costs.findIndex((cost) => {
    const worstSat = lackingSat(cost, worstSatOf(cost));
    leftSat -= worstSat - lackingSat(cost, cost.baseSat);
    return leftSat < 0n || (worstSat > 0n && !singles.keep(singleSatOf(cost)));
  });
  const numRequired = countRequired(costs, htlcs, maxUnbackedMsat);
  const shares = new Map<number, ChannelShare>();
  for (const [rank, cost] of costs.entries()) {
    const { channelIndex, baseSat, presentPaddingSat, worstPaddingSat } = cost;
    const [isRequired, fits] = [rank < numRequired, numFitting < 0 || rank < numFitting];
    const neededSat = isRequired ? worstSatOf(cost) : baseSat + presentPaddingSat;
    const isBacked = fits || (isBaseCovered && worstPaddingSat === 0n);
    const singleSat = isRequired ? singleSatOf(cost) : 0n;
    shares.set(channelIndex, { isBacked, fits, isRequired, neededSat, singleSat, ...cost });
  }
  const unbacked = htlcs.filter(({ channels }) =>
    channels.some(({ channelIndex }) => shares.get(channelIndex)?.isBacked !== true),
  );
  return {
    shares,
    coversUnpadded: availableSat >= sumOf(costs.map(({ unpaddedSat }) => unpaddedSat)),
    unbackedMsat: sumOf(unbacked.map(({ amountMsat }) => amountMsat)),
    neededSat: sumOf(Array.from(shares.values(), ({ neededSat }) => neededSat)),
    singlesSat: [...shares.values()].flatMap(({ singleSat }) => singleSat || []),
    worstSat: sumOf(costs.map(worstSatOf)),
  };
}

/**
 * Returns the extra weight that we must pay for if a peer pins a zero-fee commitment. It covers two kinds of pin:
 * - A CPFP transaction of the maximum size that nodes relay.
 * - A tiny CPFP transaction that pays almost enough to confirm the commitment. Our replacement must exceed the pin's
 *   own feerate (Bitcoin Core's "Mempool Replacements", rule 6). With one UTXO our transaction has 151 vB against the
 *   peer's 92 vB, so it pays 1.64 times as much. A second UTXO would usually cost more than it is worth.
 */
const pinWeight = (weight: number): number => Math.max(MAX_TRUC_CHILD_WEIGHT, Math.ceil((2 * weight) / 3));

/**
 * Returns the total weight of a commitment with `numOutputs` HTLC outputs, its CPFP transaction, and `numClaims` HTLC
 * transactions.
 */
export const forceCloseWeight = (format: ChannelFormat, numOutputs: number, numClaims: number): number =>
  commitmentWeight(format, numOutputs) + CPFP_WEIGHT + claimsWeight(format, numClaims);

/**
 * Returns our maximum fee for the part of a package that the peer controls. That part consists of all HTLC outputs but
 * one and, for a zero-fee commitment, the worst pin. `weight` is the commitment's weight.
 */
export function paddingBudgetSat(format: ChannelFormat, weight: number, stakeSat: Sat, feeratePerKw: number): Sat {
  return paddingSat(format, weight + (format === 'zero_fee' ? pinWeight(weight) : 0), stakeSat, feeratePerKw);
}

/** Like `paddingBudgetSat`, but without the cost of a pin. */
export const paddingSat = (format: ChannelFormat, weight: number, stakeSat: Sat, feeratePerKw: number): Sat =>
  minOf(
    feeOf(Math.max(weight - commitmentWeight(format, 1), 0), feeratePerKw),
    maxOf(stakeSat, MIN_PADDING_BUDGET_SAT),
  );

const claimsWeight = (format: ChannelFormat, numClaims: number): number =>
  UTXO_AND_CHANGE_WEIGHT + numClaims * htlcTransactionWeight(format, 'received');

type ChannelCost = ChannelOutputs &
  Pick<ChannelShare, 'stakeMsat' | 'baseSat' | 'presentPaddingSat' | 'worstPaddingSat'> & { readonly unpaddedSat: Sat };

const worstSatOf = ({ baseSat, worstPaddingSat }: ChannelCost): Sat => baseSat + worstPaddingSat;

const singleSatOf = (cost: ChannelCost): Sat => (cost.format === 'zero_fee' && cost.outputs ? worstSatOf(cost) : 0n);

function channelCosts(htlcs: readonly HtlcAtStake[], feeratePerKw: number): ChannelCost[] {
  const sums = new Map<number, { channel: ChannelOutputs; stakeMsat: Msat; numClaims: number }>();
  for (const { amountMsat, channels, count = 1 } of htlcs)
    for (const channel of channels) {
      const sum = sums.get(channel.channelIndex) ?? { channel, stakeMsat: 0n, numClaims: 0 };
      sum.stakeMsat += amountMsat;
      sum.numClaims += count;
      sums.set(channel.channelIndex, sum);
    }
  return Array.from(sums.values(), ({ channel, stakeMsat, numClaims }): ChannelCost => {
    const { format, outputs } = channel;
    const stakeSat = toSatFloor(stakeMsat);
    // The fees are capped at the value of the HTLCs: half for the commitment, and half for the HTLC transactions.
    const feesSat = (numOutputs: number): Sat => {
      const weight = outputs ? forceCloseWeight(format, numOutputs, numClaims) : claimsWeight(format, numClaims);
      return minOf(feeOf(weight, feeratePerKw), stakeSat);
    };
    const cost = (of: typeof paddingSat, numOutputs: number | undefined): Sat =>
      numOutputs === undefined ? 0n : of(format, commitmentWeight(format, numOutputs), stakeSat, feeratePerKw);
    return {
      stakeMsat,
      baseSat: feesSat(1),
      unpaddedSat: feesSat(numClaims),
      presentPaddingSat: cost(paddingSat, outputs?.now),
      worstPaddingSat: cost(paddingBudgetSat, outputs?.max),
      ...channel,
    };
  });
}

/** Returns how many of the top-ranked channels must be backed to keep the unbacked HTLCs within their limit. */
function countRequired(costs: readonly ChannelCost[], htlcs: readonly HtlcAtStake[], maxUnbackedMsat: Msat): number {
  const ranks = new Map(costs.map(({ channelIndex }, rank) => [channelIndex, rank]));
  // A forward is backed only if the lower-ranked of its two channels is backed.
  const dependingMsat = costs.map(() => 0n);
  for (const { amountMsat, channels } of htlcs) {
    const rank = Math.max(...channels.map(({ channelIndex }) => ranks.get(channelIndex) ?? 0));
    dependingMsat[rank] = (dependingMsat[rank] ?? 0n) + amountMsat;
  }
  let unbackedMsat = 0n;
  return dependingMsat.findLastIndex((amountMsat) => (unbackedMsat += amountMsat) > maxUnbackedMsat) + 1;
}
