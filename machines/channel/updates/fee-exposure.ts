/**
 * Bounds what a commitment of the peer gives to miners: its fee, and the HTLCs that are too small for an output. No
 * penalty reaches that money. A peer can keep such a commitment, pay us its balance, and then broadcast it, so the bound
 * must hold before we sign. See BOLT 2, "Updating Fees: update_fee", and "Bounding exposure to trimmed in-flight HTLCs:
 * max_dust_htlc_exposure_msat".
 */
import { toMsat, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { commitmentFee } from '../../commitment/fees.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import { htlcSums, stageIn } from '../commitments/balances.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';
import { must, type Verdict } from '../violation.ts';

/** lnd, eclair and Runnel let a commitment pay up to 10 sat/vB, or more where their mempool takes no less. */
export const USUAL_FEERATE_PER_KW = 2_500;
/** An honest opener's feerate is up to so many times our estimate. Core Lightning's is its own estimate. */
const ORDINARY_MULTIPLE = 2;
/** A lower estimate changes no limit, so a channel keeps none. */
const LEAST_ESTIMATE_PER_KW = USUAL_FEERATE_PER_KW / ORDINARY_MULTIPLE;
/** We take so many times the ordinary feerate: ten times our estimate, as Core Lightning and eclair do. */
const TOLERATED_MULTIPLE = 5;
/** We propose less than we take, since the peer's estimate is never quite ours. */
const PROPOSED_MULTIPLE = 4;
/** Each side may offer 483 HTLCs (BOLT 2, "The open_channel Message"). */
const MOST_HTLCS = 966;

type Estimated = Pick<ChannelData, 'feeEstimatePerKw'>;
type DustLimit = Pick<ChannelPolicy, 'maxDustHtlcExposureMsat'>;

/** Returns the field in which a channel keeps this estimate. */
export const withEstimate = (feeratePerKw: number): Estimated =>
  feeratePerKw > LEAST_ESTIMATE_PER_KW ? { feeEstimatePerKw: feeratePerKw } : {};

export const estimateOf = ({ feeEstimatePerKw }: Estimated): number => feeEstimatePerKw ?? LEAST_ESTIMATE_PER_KW;

/** Up to this feerate a channel has room for all the HTLCs that BOLT 2 allows. */
const ordinaryFeerate = (data: Estimated): number => ORDINARY_MULTIPLE * estimateOf(data);

/** Returns the highest feerate that this node proposes by itself. */
export const highestProposal = (data: Estimated): number => PROPOSED_MULTIPLE * ordinaryFeerate(data);

/** Returns the highest feerate to which either side may raise the commitments. */
export const highestFeerate = (data: Estimated, policy: ChannelPolicy): number =>
  boundsFees(policy)
    ? Math.min(TOLERATED_MULTIPLE * ordinaryFeerate(data), policy.maxFeeratePerKw)
    : policy.maxFeeratePerKw;

/** Journals of the first two editions replay without these bounds. */
export const boundsFees = (policy: ChannelPolicy): boolean => !isBeforeEdition(3, policy);

/** Returns the highest feerate that a commitment may get by the updates so far. */
export const standingFeerate = ({ feeratePerKw, feeUpdates }: ChannelData): number =>
  feeUpdates.reduce((highest, update) => Math.max(highest, update.feeratePerKw), feeratePerKw);

/**
 * Returns the estimate that a channel goes by once it hears of a new one. That falls no lower than the channel's
 * feerate: an opener that followed a spike may take its time to come down, and its HTLCs must not be refused meanwhile.
 */
export const nextEstimate = (data: ChannelData, feeratePerKw: number): number =>
  Math.max(feeratePerKw, LEAST_ESTIMATE_PER_KW, Math.min(estimateOf(data), standingFeerate(data)));

/**
 * Returns the most that a commitment of the peer may give to miners: what a full one with anchors does at the ordinary
 * feerate. A zero-fee commitment gives them only its dust, and has too few HTLCs to reach this.
 */
export const exposureLimitMsat = (data: Estimated, policy: DustLimit): Msat =>
  toMsat(commitmentFee('anchors', ordinaryFeerate(data), MOST_HTLCS)) + policy.maxDustHtlcExposureMsat;

/** An update adds an HTLC of this amount, or sets this feerate. */
export interface Update {
  readonly amountMsat?: Msat;
  readonly feeratePerKw?: number;
}

/** Returns the most that a commitment which we sign after this update can give to miners. */
function exposureMsat(channel: NegotiatedChannel, htlcs: HtlcRows, update: Update): Msat {
  const { amountMsat = 0n, feeratePerKw = standingFeerate(channel) } = update;
  const hasOutput = amountMsat >= toMsat(channel.remote.dustLimitSatoshis);
  let outputs = hasOutput ? 1 : 0;
  let dustMsat = hasOutput ? 0n : amountMsat;
  for (const sums of htlcSums(channel, htlcs, 'remote')) {
    if (stageIn(sums.state, 'remote', 'next') === 'gone') continue;
    outputs += sums.count - sums.dustCount;
    dustMsat += sums.dustMsat;
  }
  return toMsat(commitmentFee(formatOf(channel), feeratePerKw, outputs)) + dustMsat;
}

/**
 * Returns the limit for what this node chooses to do. Above the ordinary feerate it leaves half to the peer, whose
 * updates can only be refused by ending the connection.
 */
function ownLimitMsat(channel: NegotiatedChannel, policy: DustLimit, update: Update): Msat {
  const { feeratePerKw = standingFeerate(channel) } = update;
  return exposureLimitMsat(channel, policy) / (feeratePerKw > ordinaryFeerate(channel) ? 2n : 1n);
}

/** Checks an update by one side against the limit. */
export function exposureViolation(
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcRows,
  by: 'local' | 'remote',
  update: Update,
): Verdict {
  if (!boundsFees(policy)) return undefined;
  const limitMsat = by === 'local' ? ownLimitMsat(channel, policy, update) : exposureLimitMsat(channel, policy);
  const gotMsat = exposureMsat(channel, htlcs, update);
  if (gotMsat <= limitMsat) return undefined;
  return must(false, 'fee_exposure', `at most ${limitMsat} msat in a commitment's fee and dust`, gotMsat);
}

/** Tells whether received HTLCs must be failed back, so that they do not pile up until the limit is reached. */
export const isNearExposureLimit = (channel: NegotiatedChannel, policy: DustLimit, htlcs: HtlcRows): boolean =>
  exposureMsat(channel, htlcs, {}) > ownLimitMsat(channel, policy, {});

/** Checks that the opener's own feerate, where it is above the usual one, takes at most half of its balance. */
export function feeShareViolation(policy: ChannelPolicy, feeratePerKw: number, feeMsat: Msat, ownMsat: Msat): Verdict {
  return must(
    !boundsFees(policy) || feeratePerKw <= USUAL_FEERATE_PER_KW || 2n * feeMsat <= ownMsat,
    'fee_share',
    `a commitment that costs at most half of the opener's ${toSatFloor(ownMsat)} sat`,
    `${toSatFloor(feeMsat)} sat at today's feerate: open a larger channel, or wait for lower fees`,
    'error',
  );
}
