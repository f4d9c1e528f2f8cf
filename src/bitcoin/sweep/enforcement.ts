/**
 * Computes whether the wallet can afford to enforce all our HTLCs on chain, even if each peer makes that as expensive
 * as the protocol allows. A channel is "backed" if the wallet can pay for this worst case. The result decides which
 * HTLCs we accept and forward. It also determines the fee reserve and the amount at risk, and guides the sweeper.
 *
 * The worst case consists of two attacks:
 * - Padding. The peer fills our commitment with as many HTLC outputs as the channel allows, while its own commitment
 *   stays small. Once the peer has signed the padded commitment and we have revoked the previous one, we can broadcast
 *   only the padded commitment.
 * - Pinning. The peer pins a zero-fee commitment with its own CPFP transaction (see `pinWeight`).
 *
 * We budget for both attacks as soon as we accept an HTLC, so no later message from the peer can raise the cost. As a
 * result, we never have to delay `revoke_and_ack`. docs/internals/decisions.md explains why such a delay is not
 * allowed.
 */
import type { ChannelFormat } from '../../../machines/channel/opening/channel-type.ts';
import { commitmentWeight, htlcTransactionWeight } from '../../../machines/commitment/fees.ts';
import {
  MAX_MSAT,
  maxOf,
  minOf,
  sumOf,
  toSatFloor,
  type Msat,
  type NodeId,
  type Sat,
} from '../../../protocols/units.ts';
import { maxFeeInputs, worthForFees } from '../wallet/fee-reserve.ts';
import { Singles } from '../wallet/singles.ts';
import { feeOf } from './fee-policy.ts';

/**
 * Enforcement costs are computed at this multiple of the fee estimate, since feerates may rise after we accept an HTLC.
 */
export const FEERATE_MULTIPLE = 2;
/** They are computed at 10 sat/vB or more. */
export const MIN_FEERATE_PER_KW = 2_500;

/**
 * `CPFP_WEIGHT` is the weight of a CPFP transaction. `UTXO_AND_CHANGE_WEIGHT` is the weight of the wallet input and
 * change output that we add to an HTLC transaction to pay its fee.
 */
export const CPFP_WEIGHT = 720;
const UTXO_AND_CHANGE_WEIGHT = 396;
/** The maximum weight of a version 3 (TRUC) transaction that has an unconfirmed parent (BIP 431, rule 5). */
export const MAX_TRUC_CHILD_WEIGHT = 4_000;
/**
 * The minimum budget for the extra fees that a peer causes by padding our commitment with tiny HTLCs. We are willing to
 * pay this much even if the HTLCs at stake are worth less. Otherwise a peer could steal low-value HTLCs for free, by
 * padding the commitment until it is no longer worth confirming. This amount pays for a fully padded anchor commitment
 * at 12 sat/vB.
 */
const MIN_PADDING_BUDGET_SAT = 250_000n;

export interface ChannelOutputs {
  readonly channelIndex: number;
  readonly format: ChannelFormat;
  /**
   * The number of HTLC outputs in our commitment: `now` is the current number, and `max` is the number if the peer adds
   * as many as it can. Absent once a commitment is confirmed.
   */
  readonly outputs?: { readonly now: number; readonly max: number };
}

/**
 * An HTLC whose amount we could lose. To protect that amount, we must be able to enforce the HTLC on chain in every
 * channel listed in `channels`. For a forwarded HTLC, `channels` lists both the incoming and the outgoing channel.
 */
export interface HtlcAtStake {
  readonly amountMsat: Msat;
  readonly channels: readonly ChannelOutputs[];
  /** The number of HTLCs that this entry stands for (default 1). `amountMsat` is their total. */
  readonly count?: number;
  /** Ranks the HTLC by how expensive its incoming channel is to enforce (default 1). It must never change. */
  readonly costFactor?: Sat;
  /** Names the incoming HTLC, and decides between equal ranks. */
  readonly key?: string;
  /** The peer that offered the incoming HTLC. */
  readonly peer?: NodeId | undefined;
}

export interface EnforcementTerms {
  readonly htlcs: readonly HtlcAtStake[];
  /** The wallet's confirmed UTXOs, excluding any that another transaction already spends. */
  readonly utxos: readonly { readonly amountSat: Sat }[];
  readonly feeratePerKw: number;
  /**
   * The operator's limit on the total value of unbacked HTLCs, meaning HTLCs that the wallet could not afford to
   * enforce in the worst case.
   */
  readonly maxUnbackedMsat: Msat;
  /** The part of that limit which one peer can take from the others. By default, it is the whole limit. */
  readonly maxPeerMsat?: Msat;
  /** This much of the wallet's funds is left out, for other peers. */
  readonly keptSat?: Sat;
  readonly heldSat?: HeldSat | undefined;
}

/**
 * Maps each channel index to the value of the wallet UTXOs already tied up in that channel's unconfirmed transactions.
 * These UTXOs can also pay for the channel's further fee bumps, so we deduct their value from the amount that the
 * channel needs from the rest of the wallet.
 */
export type HeldSat = ReadonlyMap<number, Sat>;

/**
 * Describes what it would cost to enforce one channel's HTLCs on chain, and how much of the wallet's funds we set aside
 * for that cost. Only a channel with HTLCs at stake has a share.
 */
export interface ChannelShare {
  readonly stakeMsat: Msat;
  /**
   * The minimum cost of enforcing the HTLCs: the fee for a commitment with a single HTLC output, plus the fees for all
   * the HTLC transactions.
   */
  readonly baseSat: Sat;
  /** The fees for a commitment that contains only the HTLCs at stake, and for their HTLC transactions. */
  readonly unpaddedSat: Sat;
  /**
   * The fees for the commitment's additional HTLC outputs, on top of the single output that `baseSat` covers.
   * `presentPaddingSat` applies to the current commitment. `worstPaddingSat` applies to the worst case, in which the
   * peer adds as many HTLCs as it can and, in a zero-fee channel, also pins the commitment.
   */
  readonly presentPaddingSat: Sat;
  readonly worstPaddingSat: Sat;
  /** True if the wallet can pay the worst-case fees of this channel, and of every channel with a higher priority. */
  readonly isBacked: boolean;
  /** True if the wallet must be able to pay this channel's worst-case fees: see `requiredChannels`. */
  readonly isRequired: boolean;
  /** The amount that the wallet must keep available for this channel's on-chain fees. */
  readonly neededSat: Sat;
  /** The part of `neededSat` that must be available in a single UTXO. */
  readonly singleSat: Sat;
}

export interface Enforcement {
  /**
   * Each channel's enforcement costs and its share of the wallet's funds, keyed by channel index. The map is in order
   * of priority: earlier channels get wallet funds first.
   */
  readonly shares: ReadonlyMap<number, ChannelShare>;
  /** True if every required channel is backed. The unbacked HTLCs are then within their limit. */
  readonly isCovered: boolean;
  /** What the wallet can pay in fees. */
  readonly availableSat: Sat;
  /** So many UTXOs count towards `availableSat`. A zero-fee channel lowers the number only if it has HTLCs at stake. */
  readonly maxInputs: number;
  /**
   * The total value of the unbacked HTLCs. An HTLC is unbacked if it involves a channel whose worst-case fees the
   * wallet cannot pay.
   */
  readonly unbackedMsat: Msat;
  /** The total that the wallet must keep available for fees: the sum of `neededSat` over all `shares`. */
  readonly neededSat: Sat;
  /**
   * The amounts that must each be available in a single wallet UTXO. Each amount is the worst-case fees of one zero-fee
   * channel. A channel is included only if `isRequired` is set for it and none of its commitments has confirmed.
   */
  readonly singlesSat: readonly Sat[];
  /** The sum of all channels' worst-case fees. */
  readonly worstSat: Sat;
}

/**
 * Allocates the wallet's funds to the channels' worst-case fees. Required channels come first, and then those with the
 * most at stake. The first channel that cannot be fully covered gets the leftover funds, which may still be enough to
 * enforce its HTLCs.
 */
export function enforcement(terms: EnforcementTerms): Enforcement {
  const { htlcs, maxUnbackedMsat, maxPeerMsat } = terms;
  const usual = allocation(terms, requiredChannels(htlcs, maxUnbackedMsat, MAX_MSAT));
  if (usual.isCovered || maxPeerMsat === undefined) return usual;
  // One peer's small HTLCs may have filled the limit, although their channels are backed anyway.
  const shared = allocation(terms, requiredChannels(htlcs, maxUnbackedMsat, maxPeerMsat));
  return shared.isCovered ? shared : usual;
}

function allocation(terms: EnforcementTerms, required: ReadonlySet<number>): Enforcement {
  const { htlcs, utxos, feeratePerKw, keptSat = 0n, heldSat } = terms;
  const rankOf = ({ channelIndex }: ChannelCost): number => (required.has(channelIndex) ? 0 : 1);
  const costs = channelCosts(htlcs, feeratePerKw).sort(
    (a, b) => rankOf(a) - rankOf(b) || Number(b.stakeMsat - a.stakeMsat) || a.channelIndex - b.channelIndex,
  );
  const formats = costs.flatMap(({ format, outputs }) => (outputs ? format : []));
  const lackingSatOf = (cost: ChannelCost): Sat =>
    maxOf(worstSatOf(cost) - (heldSat?.get(cost.channelIndex) ?? 0n), 0n);
  const lackingSingleSat = (cost: ChannelCost): Sat => (lackingSatOf(cost) > 0n ? singleSatOf(cost) : 0n);
  // The required channels get their single UTXOs together, since a peer can change their order by settling HTLCs.
  const ofRequired = Singles.of(utxos, costs.slice(0, required.size).map(lackingSingleSat));
  const [singles, shares] = [ofRequired ?? new Singles(utxos), new Map<number, ChannelShare>()];
  const maxInputs = maxFeeInputs(formats);
  const availableSat = worthForFees(utxos, feeratePerKw, maxInputs) - keptSat;
  let [leftSat, isBacked] = [availableSat, true];
  const lackingBaseSat = (cost: ChannelCost): Sat => maxOf(lackingSatOf(cost) - cost.worstPaddingSat, 0n);
  let laterBasesSat = sumOf(costs.map(lackingBaseSat));
  for (const cost of costs) {
    const { channelIndex, baseSat, presentPaddingSat } = cost;
    const isRequired = required.has(channelIndex);
    [leftSat, laterBasesSat] = [leftSat - lackingSatOf(cost), laterBasesSat - lackingBaseSat(cost)];
    // Funds for padding that we need not back must not keep us from closing a channel whose peer is merely offline.
    isBacked &&=
      leftSat >= (isRequired ? 0n : laterBasesSat) &&
      ((isRequired && ofRequired !== undefined) || singles.keep(lackingSingleSat(cost)));
    const neededSat = isRequired ? worstSatOf(cost) : baseSat + presentPaddingSat;
    shares.set(channelIndex, {
      isBacked,
      isRequired,
      neededSat,
      singleSat: isRequired ? singleSatOf(cost) : 0n,
      ...cost,
    });
  }
  const unbacked = htlcs.filter(({ channels }) =>
    channels.some(({ channelIndex }) => shares.get(channelIndex)?.isBacked !== true),
  );
  return {
    shares,
    isCovered: [...required].every((index) => shares.get(index)?.isBacked),
    availableSat,
    maxInputs,
    unbackedMsat: sumOf(unbacked.map(({ amountMsat }) => amountMsat)),
    neededSat: sumOf(Array.from(shares.values(), ({ neededSat }) => neededSat)),
    singlesSat: [...shares.values()].flatMap(({ singleSat }) => singleSat || []),
    worstSat: sumOf(costs.map(worstSatOf)),
  };
}

/**
 * Returns the extra weight that we must pay for if the peer pins a zero-fee commitment of the given `weight`. We budget
 * for the more expensive of two kinds of pin:
 * - The peer attaches the largest CPFP transaction that nodes will relay.
 * - The peer attaches a tiny CPFP transaction that pays almost enough to confirm the commitment. Our CPFP transaction
 *   can replace the peer's only if ours has a higher feerate, not counting the commitment (Bitcoin Core's "Mempool
 *   Replacements", rule 6). Our transaction is 151 vB and the peer's is 92 vB, so we pay 1.64 times the peer's fee.
 *
 * The size of 151 vB assumes that we spend one wallet UTXO. A second UTXO would usually add more in fees than it is
 * worth.
 */
const pinWeight = (weight: number): number => Math.max(MAX_TRUC_CHILD_WEIGHT, Math.ceil((2 * weight) / 3));

/**
 * Returns the total weight of a force close, which consists of:
 * - a commitment with `numOutputs` HTLC outputs
 * - the commitment's CPFP transaction
 * - `numClaims` HTLC transactions
 */
export const forceCloseWeight = (format: ChannelFormat, numOutputs: number, numClaims: number): number =>
  commitmentWeight(format, numOutputs) + CPFP_WEIGHT + claimsWeight(format, numClaims);

/** Returns the worst-case fees for enforcing one large HTLC in a commitment with up to `numOutputs` HTLC outputs. */
export const worstCloseSat = (format: ChannelFormat, numOutputs: number, feeratePerKw: number): Sat =>
  feeOf(forceCloseWeight(format, 1, 1), feeratePerKw) +
  paddingBudgetSat(format, commitmentWeight(format, numOutputs), 0n, feeratePerKw);

/**
 * Returns our fee budget for the extra weight that a malicious peer can add to a force close. The extra weight consists
 * of:
 * - the commitment's HTLC outputs, except for the one output that `baseSat` covers
 * - for a zero-fee commitment, the allowance for overcoming a pinning attack (see `pinWeight`)
 *
 * `weight` is the commitment's total weight.
 */
export function paddingBudgetSat(format: ChannelFormat, weight: number, stakeSat: Sat, feeratePerKw: number): Sat {
  return paddingSat(format, weight + (format === 'zero_fee' ? pinWeight(weight) : 0), stakeSat, feeratePerKw);
}

/** Like `paddingBudgetSat`, but without the cost of overcoming a pinning attack. */
export const paddingSat = (format: ChannelFormat, weight: number, stakeSat: Sat, feeratePerKw: number): Sat =>
  minOf(
    feeOf(Math.max(weight - commitmentWeight(format, 1), 0), feeratePerKw),
    maxOf(stakeSat, MIN_PADDING_BUDGET_SAT),
  );

export const claimsWeight = (format: ChannelFormat, numClaims: number): number =>
  UTXO_AND_CHANGE_WEIGHT + numClaims * htlcTransactionWeight(format, 'received');

type ChannelCost = ChannelOutputs &
  Pick<ChannelShare, 'stakeMsat' | 'baseSat' | 'unpaddedSat' | 'presentPaddingSat' | 'worstPaddingSat'>;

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
    // Cap the total fees at the value of the HTLCs. We are willing to spend up to half of that value on the commitment,
    // and the other half on the HTLC transactions.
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

/**
 * Returns the channels that the wallet must back. The HTLCs that are worth least for their cost need no backing, up to
 * a total of `maxUnbackedMsat`, and of `maxPeerMsat` for each peer. Every other HTLC makes its channels required.
 *
 * An HTLC's rank never changes, so removing HTLCs can only make fewer channels required. That is why neither a peer's
 * settlements nor a restart can raise the unbacked total above its limit.
 */
function requiredChannels(htlcs: readonly HtlcAtStake[], maxUnbackedMsat: Msat, maxPeerMsat: Msat): Set<number> {
  const worthOf = ({ amountMsat, costFactor = 1n }: HtlcAtStake): number => Number(amountMsat) / Number(costFactor);
  const byRank = (a: HtlcAtStake, b: HtlcAtStake): number =>
    worthOf(a) - worthOf(b) || ((a.key ?? '') < (b.key ?? '') ? 1 : -1);
  const [required, byPeer] = [new Set<number>(), new Map<NodeId | undefined, Msat>()];
  let totalMsat = 0n;
  const isExempt = ({ amountMsat, peer }: HtlcAtStake): boolean => {
    const beforeMsat = byPeer.get(peer) ?? 0n;
    byPeer.set(peer, beforeMsat + amountMsat);
    totalMsat += minOf(amountMsat, maxOf(maxPeerMsat - beforeMsat, 0n));
    return totalMsat <= maxUnbackedMsat && beforeMsat + amountMsat <= maxPeerMsat;
  };
  for (const htlc of htlcs.toSorted(byRank))
    if (htlc.amountMsat > minOf(maxUnbackedMsat, maxPeerMsat) || !isExempt(htlc))
      for (const { channelIndex } of htlc.channels) required.add(channelIndex);
  return required;
}
