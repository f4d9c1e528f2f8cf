import { minOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { openerCost } from '../../commitment/fees.ts';
import type { CommitmentHtlc, CommitmentSpec } from '../../commitment/spec.ts';
import { signingStep, stageOf, stateAfter, stateBefore, type Side } from '../../htlc/htlc-states.ts';
import { HtlcTable, type HtlcRows } from '../../htlc/htlc-table.ts';
import { HtlcTally, type StateSums } from '../../htlc/htlc-tally.ts';
import type { HtlcState } from '../../htlc/htlc.machine.ts';
import type { ChannelData, NegotiatedChannel, SideParameters } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import { onEachFunding } from '../splice/funding-views.ts';

/**
 * The versions of one side's commitment:
 * - `latest` is the most recently signed commitment.
 * - `previous` is the commitment before `latest`.
 * - `next` includes every update that the next commitment_signed will cover.
 * - `all` is the worst case: it includes every proposed HTLC and ignores pending removals.
 */
export type Version = 'previous' | 'latest' | 'next' | 'all';

interface Totals {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly pending: readonly Readonly<StateSums>[];
}

/**
 * Returns whether an update is part of `side`'s commitment. `state` is the update's state, and `version` selects the
 * version of the commitment. The result is one of:
 * - `before`: the update has not been added yet
 * - `in`: the update is included
 * - `gone`: the update has already been removed
 */
export function stageIn(state: HtlcState, side: Side, version: Version): 'before' | 'in' | 'gone' {
  if (version === 'latest') return stageOf(state, side);
  if (version === 'previous') return stageOf(stateBefore(state, signingStep(side)), side);
  if (version === 'next') return stageOf(stateAfter(state, signingStep(side)), side);
  const stage = stageOf(state, side);
  return stage === 'before' ? 'in' : stage;
}

/**
 * Returns the HTLC totals for `side`'s commitment, grouped by HTLC state. No feerate is needed: with anchors, whether
 * an HTLC is trimmed depends only on `side`'s dust limit (BOLT 3, "Trimmed Outputs").
 */
export function htlcSums(data: ChannelData, htlcs: HtlcRows, side: Side): Iterable<Readonly<StateSums>> {
  const dustLimitMsat = toMsat(data[side]?.dustLimitSatoshis ?? 0n);
  return (htlcs instanceof HtlcTable ? htlcs.tally(dustLimitMsat) : new HtlcTally(dustLimitMsat, htlcs.rows())).sums();
}

/**
 * Computes the balances of a commitment. Pending HTLCs are excluded from both balances. The amount of a fulfilled HTLC
 * goes to the receiver, and the amount of a failed HTLC returns to the offerer.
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
 * Returns the feerate of the given `version` of `side`'s commitment. If that version includes pending fee updates, the
 * last update sets the feerate. Otherwise the channel's current feerate applies.
 */
export function feerateOf(data: ChannelData, side: Side, version: Version): number {
  let { feeratePerKw } = data;
  for (const update of data.feeUpdates) {
    if (stageIn(update.state, side, version) === 'in') feeratePerKw = update.feeratePerKw;
  }
  return feeratePerKw;
}

/** Returns the contents of `side`'s commitment. In the result, "local" and "offered" are relative to `side`. */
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

/** The result of `affordability`: a commitment's balances and totals after `offerer` adds one more HTLC. */
export interface Affordability {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  /** The total cost to the opener: the commitment fee plus the value of both anchor outputs. */
  readonly openerCostMsat: Msat;
  /** The number of HTLCs offered by `offerer`, including the HTLC being added. */
  readonly offeredCount: number;
  /** How many of those HTLCs have an output. */
  readonly offeredOutputs: number;
  readonly offeredMsat: Msat;
  /** The total of the trimmed (dust) HTLCs. */
  readonly dustMsat: Msat;
}

export interface AffordabilityOptions {
  /** The feerate to assume. Defaults to the commitment's own feerate. */
  readonly feeratePerKw?: number;
  /** The number of additional HTLC outputs to include in the fee. */
  readonly spareHtlcs?: number;
  /** Returns whether to leave the outputs of the given HTLCs out of the commitment fee calculation. */
  readonly isFree?: (htlcs: Readonly<StateSums>) => boolean;
}

/**
 * Returns the balances and totals that `side`'s commitment would have if `offerer` added an HTLC of `addedMsat`. If
 * `addedMsat` is 0, no HTLC is added.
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
  let offeredOutputs = 0;
  let offeredMsat = 0n;
  let dustMsat = 0n;
  for (const sums of pending) {
    dustMsat += sums.dustMsat;
    if (options.isFree?.(sums) !== true) untrimmed += sums.count - sums.dustCount;
    if (sums.direction !== offered) continue;
    offeredCount += sums.count;
    offeredOutputs += sums.count - sums.dustCount;
    offeredMsat += sums.amountMsat;
  }
  if (addedMsat > 0n) {
    if (addedMsat < toMsat(channel[side].dustLimitSatoshis)) dustMsat += addedMsat;
    else [untrimmed, offeredOutputs] = [untrimmed + 1, offeredOutputs + 1];
    offeredCount += 1;
    offeredMsat += addedMsat;
  }
  return {
    localMsat: offerer === 'local' ? localMsat - addedMsat : localMsat,
    remoteMsat: offerer === 'remote' ? remoteMsat - addedMsat : remoteMsat,
    openerCostMsat: toMsat(openerCost(formatOf(channel), feeratePerKw, untrimmed)),
    offeredCount,
    offeredOutputs,
    offeredMsat,
    dustMsat,
  };
}

/** Returns the amount of the largest HTLC that `side` can offer now, or 0 if `side` cannot offer any. */
export const spendableMsat = (channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Msat =>
  freeSlots(channel, htlcs, side, 'any') === 0 ? 0n : affordableMsat(channel, htlcs, side);

/** Every HTLC takes one of `max_accepted_htlcs` slots. An `output` HTLC also counts towards `max_htlc_outputs`. */
export type SlotKind = 'any' | 'output';

/** Returns the kind of slot that an HTLC needs if it is offered to the side with these parameters. */
export const slotKindOf = (receiver: SideParameters | undefined, amountMsat: Msat): SlotKind =>
  receiver?.maxHtlcOutputs !== undefined && amountMsat >= toMsat(receiver.dustLimitSatoshis) ? 'output' : 'any';

export const slotsOf = ({ maxAcceptedHtlcs, maxHtlcOutputs = Infinity }: SideParameters, kind: SlotKind): number =>
  kind === 'any' ? maxAcceptedHtlcs : Math.min(maxAcceptedHtlcs, maxHtlcOutputs);

/** Returns how many more HTLCs of this kind `side` may offer now. */
export function freeSlots(channel: NegotiatedChannel, htlcs: HtlcRows, side: Side, kind: SlotKind): number {
  const other: Side = side === 'local' ? 'remote' : 'local';
  const offered = side === 'local' ? 'offered' : 'received';
  let [theirs, own, outputs] = [0, 0, 0];
  for (const { direction, state, count, dustCount } of htlcSums(channel, htlcs, other)) {
    if (direction !== offered) continue;
    if (stageIn(state, other, 'next') === 'in') [theirs, outputs] = [theirs + count, outputs + count - dustCount];
    if (stageIn(state, side, 'all') === 'in') own += count;
  }
  const free = channel[other].maxAcceptedHtlcs - Math.max(theirs, own);
  return Math.max(kind === 'any' ? free : Math.min(free, slotsOf(channel[other], kind) - outputs), 0);
}

/**
 * Returns the amount of the largest HTLC that `side` can afford, or 0 if it cannot afford any. `max_accepted_htlcs` is
 * ignored.
 *
 * The amount is `side`'s balance minus its channel reserve, but no more than the in-flight limit allows. If `side` is
 * the opener, we also deduct a fee spike buffer (see `offerViolation`). While a splice is pending, we compute the
 * amount for each funding output and return the lowest.
 */
export const affordableMsat = (channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Msat =>
  onEachFunding(channel)
    .map((each) => affordableOn(each, htlcs, side))
    .reduce(minOf);

/**
 * Returns our balance minus the channel reserve and the fee spike buffer, whatever the peer's limits on HTLCs are. The
 * result is negative if the balance does not cover those.
 */
export const freeBalanceMsat = (channel: NegotiatedChannel, htlcs: HtlcRows): Msat =>
  onEachFunding(channel)
    .flatMap((each) => roomOn(each, htlcs, 'local').free)
    .reduce(minOf);

function affordableOn(channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Msat {
  const { free, inFlight } = roomOn(channel, htlcs, side);
  const minimum = [...free, ...inFlight].reduce(minOf);
  return minimum < channel[side === 'local' ? 'remote' : 'local'].htlcMinimumMsat ? 0n : minimum;
}

/** Returns how much `side` can add by its balance and by the in-flight limit, for each of the two commitments. */
function roomOn(channel: NegotiatedChannel, htlcs: HtlcRows, side: Side): Record<'free' | 'inFlight', Msat[]> {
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
  return { free, inFlight };
}
