import { minOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { openerCost } from '../../commitment/fees.ts';
import type { CommitmentHtlc, CommitmentSpec } from '../../commitment/spec.ts';
import { signingStep, stageOf, stateAfter, stateBefore, type Side } from '../../htlc/htlc-states.ts';
import { HtlcTable, type HtlcRows } from '../../htlc/htlc-table.ts';
import { HtlcTally, type StateSums } from '../../htlc/htlc-tally.ts';
import type { HtlcState } from '../../htlc/htlc.machine.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import { onEachFunding } from '../splice/funding-views.ts';

/**
 * The versions of one side's commitment:
 * - `previous` is the one before the latest;
 * - `latest` is the most recently signed one;
 * - `next` includes every update that the next commitment_signed will cover;
 * - `all` is the worst case, with every proposed HTLC added and no pending removal applied.
 */
export type Version = 'previous' | 'latest' | 'next' | 'all';

interface Totals {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly pending: readonly Readonly<StateSums>[];
}

/**
 * Returns whether an update in `state` is not yet in that version of the commitment, is in it, or has been removed from
 * it.
 */
export function stageIn(state: HtlcState, side: Side, version: Version): 'before' | 'in' | 'gone' {
  if (version === 'latest') return stageOf(state, side);
  if (version === 'previous') return stageOf(stateBefore(state, signingStep(side)), side);
  if (version === 'next') return stageOf(stateAfter(state, signingStep(side)), side);
  const stage = stageOf(state, side);
  return stage === 'before' ? 'in' : stage;
}

/**
 * Returns the sums of the HTLCs by state, for one side's commitment. With anchors, the side's dust limit alone decides
 * which HTLCs have no output (BOLT 3, "Trimmed Outputs").
 */
export function htlcSums(data: ChannelData, htlcs: HtlcRows, side: Side): Iterable<Readonly<StateSums>> {
  const dustLimitMsat = toMsat(data[side]?.dustLimitSatoshis ?? 0n);
  return (htlcs instanceof HtlcTable ? htlcs.tally(dustLimitMsat) : new HtlcTally(dustLimitMsat, htlcs.rows())).sums();
}

/**
 * Computes the balances of a commitment. A pending HTLC counts for neither side. A removed HTLC counts for its receiver
 * if it was fulfilled, and otherwise for its offerer.
 */
function totals(data: ChannelData, htlcs: HtlcRows, side: Side, version: Version): Totals {
  let { toLocalMsat: localMsat, toRemoteMsat: remoteMsat } = data;
  const pending: StateSums[] = [];
  for (const sums of htlcSums(data, htlcs, side)) {
    const { direction, state } = sums;
    const stage = stageIn(state, side, version);
    if (stage === 'before') continue;
    const amountMsat = stage === 'in' ? sums.amountMsat : sums.fulfilledMsat;
    if (direction === 'offered') localMsat -= amountMsat;
    else remoteMsat -= amountMsat;
    if (stage === 'in') pending.push(sums);
    else if (direction === 'offered') remoteMsat += amountMsat;
    else localMsat += amountMsat;
  }
  return { localMsat, remoteMsat, pending };
}

/** Returns each side's balance excluding pending HTLCs, and the totals of the offered and the received HTLCs. */
export function balancesExcludingHtlcs(
  data: ChannelData,
  htlcs: HtlcRows,
): {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly offeredMsat: Msat;
  readonly receivedMsat: Msat;
} {
  let offeredMsat = 0n;
  let receivedMsat = 0n;
  for (const { direction, amountMsat } of htlcSums(data, htlcs, 'local')) {
    if (direction === 'offered') offeredMsat += amountMsat;
    else receivedMsat += amountMsat;
  }
  return {
    localMsat: data.toLocalMsat - offeredMsat,
    remoteMsat: data.toRemoteMsat - receivedMsat,
    offeredMsat,
    receivedMsat,
  };
}

/**
 * Returns the feerate of that commitment version: the last update_fee that it includes, or else the channel's current
 * feerate.
 */
export function feerateOf(data: ChannelData, side: Side, version: Version): number {
  let { feeratePerKw } = data;
  for (const update of data.feeUpdates) {
    if (stageIn(update.state, side, version) === 'in') feeratePerKw = update.feeratePerKw;
  }
  return feeratePerKw;
}

/** Returns the content of a side's commitment, seen from its owner. */
export function commitmentSpec(data: ChannelData, htlcs: HtlcRows, side: Side, version: Version): CommitmentSpec {
  const { localMsat, remoteMsat } = totals(data, htlcs, side, version);
  const pending = [...htlcs.rows()].filter(({ state }) => stageIn(state, side, version) === 'in');
  const isLocal = side === 'local';
  return {
    feeratePerKw: feerateOf(data, side, version),
    toLocalMsat: isLocal ? localMsat : remoteMsat,
    toRemoteMsat: isLocal ? remoteMsat : localMsat,
    htlcs: pending.map(({ details }): CommitmentHtlc => ({
      direction: (details.direction === 'offered') === isLocal ? 'offered' : 'received',
      id: details.id,
      amountMsat: details.amountMsat,
      paymentHash: details.paymentHash,
      cltvExpiry: details.cltvExpiry,
    })),
  };
}

/** These figures describe a commitment after one more HTLC from `offerer`. */
export interface Affordability {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  /** The commitment fee plus both anchors, which the opener pays. */
  readonly openerCostMsat: Msat;
  /** The number of HTLCs from `offerer`, including the new one. */
  readonly offeredCount: number;
  readonly offeredMsat: Msat;
  /** The total of the trimmed (dust) HTLCs. */
  readonly dustMsat: Msat;
}

export interface AffordabilityOptions {
  /** The default is the feerate of the commitment in question. */
  readonly feeratePerKw?: number;
  /** The number of additional HTLC outputs to include in the fee. */
  readonly spareHtlcs?: number;
  /** Selects HTLCs whose outputs are left out of the fee calculation. */
  readonly isFree?: (htlcs: Readonly<StateSums>) => boolean;
}

/**
 * Describes a side's commitment after `offerer` adds an HTLC of `addedMsat`. With an amount of 0, describes it without
 * a new HTLC.
 */
export function affordability(
  channel: NegotiatedChannel,
  htlcs: HtlcRows,
  side: Side,
  version: Version,
  offerer: Side,
  addedMsat: Msat,
  options: AffordabilityOptions = {},
): Affordability {
  const { localMsat, remoteMsat, pending } = totals(channel, htlcs, side, version);
  const feeratePerKw = options.feeratePerKw ?? feerateOf(channel, side, version);
  const offered = offerer === 'local' ? 'offered' : 'received';
  let untrimmed = options.spareHtlcs ?? 0;
  let offeredCount = 0;
  let offeredMsat = 0n;
  let dustMsat = 0n;
  for (const sums of pending) {
    dustMsat += sums.dustMsat;
    if (options.isFree?.(sums) !== true) untrimmed += sums.count - sums.dustCount;
    if (sums.direction !== offered) continue;
    offeredCount += sums.count;
    offeredMsat += sums.amountMsat;
  }
  if (addedMsat > 0n) {
    if (addedMsat < toMsat(channel[side].dustLimitSatoshis)) dustMsat += addedMsat;
    else untrimmed += 1;
    offeredCount += 1;
    offeredMsat += addedMsat;
  }
  return {
    localMsat: offerer === 'local' ? localMsat - addedMsat : localMsat,
    remoteMsat: offerer === 'remote' ? remoteMsat - addedMsat : remoteMsat,
    openerCostMsat: toMsat(openerCost(formatOf(channel), feeratePerKw, untrimmed)),
    offeredCount,
    offeredMsat,
    dustMsat,
  };
}

/** Returns the largest HTLC that `side` can offer now, in msat, or 0. */
export const spendableMsat = (channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Msat =>
  isFull(channel, htlcs, side) ? 0n : affordableMsat(channel, htlcs, side);

/** Returns whether `side` has offered as many HTLCs as the other's `max_accepted_htlcs` allows. */
export function isFull(channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): boolean {
  const other: Side = side === 'local' ? 'remote' : 'local';
  const offered = side === 'local' ? 'offered' : 'received';
  let theirs = 0;
  let own = 0;
  for (const { direction, state, count } of htlcSums(channel, htlcs, side)) {
    if (direction !== offered) continue;
    if (stageIn(state, other, 'next') === 'in') theirs += count;
    if (stageIn(state, side, 'all') === 'in') own += count;
  }
  return Math.max(theirs, own) >= channel[other].maxAcceptedHtlcs;
}

/**
 * Returns the largest HTLC that `side` can afford, or 0, ignoring the limit on the number of HTLCs. The amount is its
 * balance minus its reserve, capped by the in-flight limit. The opener must also keep the fee spike buffer that
 * `offerViolation` requires. While a splice is pending, the result is the minimum over all funding outputs.
 */
export const affordableMsat = (channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Msat =>
  onEachFunding(channel)
    .map((each) => affordableOn(each, htlcs, side))
    .reduce(minOf);

function affordableOn(channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Msat {
  const other: Side = side === 'local' ? 'remote' : 'local';
  const limits = channel[other];
  const isOpener = (side === 'local') === channel.isOpener;
  const feeratePerKw = 2 * channel.feeratePerKw;
  const views = [
    affordability(channel, htlcs, other, 'next', side, 0n, { feeratePerKw, spareHtlcs: 2 }),
    affordability(channel, htlcs, side, 'all', side, 0n, { feeratePerKw, spareHtlcs: 2 }),
  ];
  const costMsat = isOpener
    ? views.reduce((highest, { openerCostMsat }) => (openerCostMsat > highest ? openerCostMsat : highest), 0n)
    : 0n;
  const free = views.map(
    ({ localMsat, remoteMsat }) =>
      (side === 'local' ? localMsat : remoteMsat) - toMsat(limits.channelReserveSatoshis) - costMsat,
  );
  const inFlight = views.map(({ offeredMsat }) => limits.maxHtlcValueInFlightMsat - offeredMsat);
  const minimum = [...free, ...inFlight].reduce((lowest, value) => (value < lowest ? value : lowest));
  return minimum < limits.htlcMinimumMsat ? 0n : minimum;
}
