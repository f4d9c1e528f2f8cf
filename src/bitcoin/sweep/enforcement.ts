/**
 * Answers one question for the whole node: can the wallet enforce our HTLCs on chain, after the worst thing that each peer
 * may still legally do? Accepting and forwarding an HTLC, the fee reserve, the sum at risk and the sweeper all ask here.
 *
 * The worst move is to pad a commitment. A peer adds as many HTLC outputs as the channel allows, and signs. Once we have
 * revoked, the padded commitment is our only one, while the peer keeps a small one. It can also pin a zero-fee commitment
 * with a CPFP transaction: see `pinWeight`. The answer includes both from the moment that we accept an HTLC. So nothing
 * that the peer sends later can raise it, and `revoke_and_ack` never has to wait.
 * docs/internals/decisions.md explains why it must not.
 */
import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { commitmentWeight, htlcTransactionWeight } from '../../../machines/commitment/fees.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Msat, type Sat } from '../../../protocols/units.ts';
import { maxFeeInputs, worthForFees } from '../wallet/fee-reserve.ts';
import { Singles } from '../wallet/singles.ts';
import { feeOf } from './fee-policy.ts';

/** The node asks at this multiple of its estimate, so that feerates may rise after it has accepted an HTLC. */
export const FEERATE_MULTIPLE = 2;

/** The weight of a CPFP transaction, and of the UTXO and the change that an HTLC transaction gets for its fee. */
const CPFP_WEIGHT = 720;
const UTXO_AND_CHANGE_WEIGHT = 396;
/** A transaction of version 3 with an unconfirmed parent weighs at most this (BIP 431, rule 5). */
export const MAX_TRUC_CHILD_WEIGHT = 4_000;
/**
 * The node pays up to this much for a peer's padding, even if the HTLCs are worth less. Otherwise any peer could take
 * such HTLCs for free. It is enough for a full commitment with anchors at 12 sat/vB.
 */
const MIN_PADDING_BUDGET_SAT = 250_000n;

export interface ChannelOutputs {
  readonly channelIndex: number;
  readonly format: ChannelFormat;
  /** The HTLC outputs of our commitment, and the most that the peer can give it. Absent once a commitment is confirmed. */
  readonly outputs?: { readonly now: number; readonly max: number };
}

/** The node loses this amount unless it can enforce the HTLC in each of these channels. A forward has two. */
export interface HtlcAtStake {
  readonly amountMsat: Msat;
  readonly channels: readonly ChannelOutputs[];
  /** The amount is the sum of so many HTLCs. The default is 1. */
  readonly count?: number;
}

export interface EnforcementTerms {
  readonly htlcs: readonly HtlcAtStake[];
  /** The wallet's confirmed UTXOs that no other transaction spends. */
  readonly utxos: readonly { readonly amountSat: Sat }[];
  readonly feeratePerKw: number;
  /** The owner accepts that this much is in channels that the wallet does not back. */
  readonly maxUnbackedMsat: Msat;
  /**
   * These channels come last, since they were not backed when the node accepted its latest HTLC. Otherwise a peer could
   * change the order by settling HTLCs, and let one expensive channel take the backing of several cheap ones.
   */
  readonly last?: ReadonlySet<number> | undefined;
  readonly heldSat?: HeldSat | undefined;
}

/**
 * The value of the UTXOs in each channel's unconfirmed transactions. A channel can raise its fees out of these, so it
 * needs that much less in free UTXOs.
 */
export type HeldSat = ReadonlyMap<number, Sat>;

/** What one channel with HTLCs at stake may cost, and what it gets of the wallet. */
export interface ChannelShare {
  readonly stakeMsat: Msat;
  /** The fees for a commitment with one HTLC output, and for all HTLC transactions. */
  readonly baseSat: Sat;
  /** The further fees for the commitment as it is, and after the peer's worst move. */
  readonly presentPaddingSat: Sat;
  readonly worstPaddingSat: Sat;
  /** The wallet can pay the worst case, beside what it keeps for other channels. */
  readonly isBacked: boolean;
  /** The wallet has that much for this channel and for all before it. */
  readonly fits: boolean;
  /** The channel must be backed, or the unbacked HTLCs would exceed their limit. */
  readonly isRequired: boolean;
  /** The wallet must keep this much for the channel. */
  readonly neededSat: Sat;
  /** It must keep this part in a single UTXO. */
  readonly singleSat: Sat;
}

export interface Enforcement {
  /** The channels are in the order in which they are backed. */
  readonly shares: ReadonlyMap<number, ChannelShare>;
  /** The wallet could pay for all channels if their commitments had only the HTLCs at stake. */
  readonly coversUnpadded: boolean;
  /** The sum of the HTLCs that depend on a channel which is not backed. */
  readonly unbackedMsat: Msat;
  /** The sum of the shares' `neededSat`. */
  readonly neededSat: Sat;
  /** Each zero-fee channel that must be backed needs its amount of these in a single UTXO. */
  readonly singlesSat: readonly Sat[];
  /** The fees if every peer does its worst. */
  readonly worstSat: Sat;
}

/**
 * Divides the wallet among the channels. Each first gets its base fees, so that one peer's padding cannot keep an honest
 * close of another channel from being paid. The rest backs the channels in the order of their stakes, until one does not
 * fit. No later channel gets what is left then, since the earlier one may well be enforced with it.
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
 * Returns the weight that a pin adds to a zero-fee commitment. The pin may be as large as nodes relay. Or it is tiny, and
 * pays almost enough for the whole commitment. A replacement must exceed the pin's own feerate (Bitcoin Core's
 * "Mempool Replacements", rule 6). So our 151 vB with one UTXO pay 1.64 times as much as the peer's 92 vB, and a further
 * input would cost more than most UTXOs are worth.
 */
const pinWeight = (weight: number): number => Math.max(MAX_TRUC_CHILD_WEIGHT, Math.ceil((2 * weight) / 3));

/** Returns the weight of a commitment with so many HTLC outputs, its CPFP transaction, and so many HTLC transactions. */
export const forceCloseWeight = (format: ChannelFormat, numOutputs: number, numClaims: number): number =>
  commitmentWeight(format, numOutputs) + CPFP_WEIGHT + claimsWeight(format, numClaims);

/**
 * Returns the most that the node pays for the part of a package that its peer controls: the HTLC outputs after the first
 * in a commitment of this weight, and the worst pin of a zero-fee commitment.
 */
export function paddingBudgetSat(format: ChannelFormat, weight: number, stakeSat: Sat, feeratePerKw: number): Sat {
  return paddingSat(format, weight + (format === 'zero_fee' ? pinWeight(weight) : 0), stakeSat, feeratePerKw);
}

/** Returns the same without a pin. */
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
    // A commitment and the HTLC transactions each have a budget of half of the HTLCs.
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

/** Returns how many of the first channels must be backed, so that the HTLCs of the others are within the limit. */
function countRequired(costs: readonly ChannelCost[], htlcs: readonly HtlcAtStake[], maxUnbackedMsat: Msat): number {
  const ranks = new Map(costs.map(({ channelIndex }, rank) => [channelIndex, rank]));
  // A forward is backed only when the later of its two channels is.
  const dependingMsat = costs.map(() => 0n);
  for (const { amountMsat, channels } of htlcs) {
    const rank = Math.max(...channels.map(({ channelIndex }) => ranks.get(channelIndex) ?? 0));
    dependingMsat[rank] = (dependingMsat[rank] ?? 0n) + amountMsat;
  }
  let unbackedMsat = 0n;
  return dependingMsat.findLastIndex((amountMsat) => (unbackedMsat += amountMsat) > maxUnbackedMsat) + 1;
}
