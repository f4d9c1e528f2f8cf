/**
 * Limits the *fee exposure* of the peer's commitments. The fee exposure is the amount that goes to miners: the
 * commitment fee plus all dust HTLCs.
 *
 * A penalty transaction cannot recover that amount. A peer could save a commitment with a high exposure, pay its whole
 * balance to us, and then broadcast the saved commitment at our expense. So we must enforce the limit before we sign a
 * commitment. See BOLT 2, "Updating Fees: update_fee", and "Bounding exposure to trimmed in-flight HTLCs:
 * max_dust_htlc_exposure_msat".
 */
import { toMsat, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { commitmentFee } from '../../commitment/fees.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import { htlcSums, stageIn } from '../commitments/balances.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';
import { must, type Verdict } from '../violation.ts';

/**
 * A commitment feerate of 10 sat/vB. lnd, eclair and Runnel propose a higher commitment feerate only if their mempool's
 * minimum feerate requires it.
 */
export const USUAL_FEERATE_PER_KW = 2_500;
/**
 * We expect an honest opener's commitment feerate to be at most this multiple of our fee estimate. We cannot rely on
 * the usual cap of 10 sat/vB: Core Lightning, for example, uses its uncapped fee estimate as the commitment feerate.
 */
const ORDINARY_MULTIPLE = 2;
/**
 * A floor for the fee estimate. The limits in this file treat any lower estimate as this value. A channel therefore
 * needs to store its estimate only if the estimate is above the floor.
 */
const MIN_ESTIMATE_PER_KW = USUAL_FEERATE_PER_KW / ORDINARY_MULTIPLE;
/**
 * We accept a commitment feerate of up to this multiple of `ordinaryFeerate`. The resulting limit is ten times our fee
 * estimate, as in Core Lightning and eclair.
 */
const TOLERATED_MULTIPLE = 5;
/**
 * We propose a commitment feerate of up to this multiple of `ordinaryFeerate`. The multiple is below
 * `TOLERATED_MULTIPLE` to leave a margin, since the peer's fee estimate may differ from ours.
 */
const PROPOSED_MULTIPLE = 4;
/** The maximum number of HTLCs in a commitment. Each side may offer 483 (BOLT 2, "The open_channel Message"). */
const MAX_HTLCS = 966;

type Estimated = Pick<ChannelData, 'feeEstimatePerKw'>;
type DustLimit = Pick<ChannelPolicy, 'maxDustHtlcExposureMsat'>;

/**
 * Returns the `feeEstimatePerKw` field to store. The field is omitted unless the estimate exceeds
 * `MIN_ESTIMATE_PER_KW`.
 */
export const withEstimate = (feeratePerKw: number): Estimated =>
  feeratePerKw > MIN_ESTIMATE_PER_KW ? { feeEstimatePerKw: feeratePerKw } : {};

export const estimateOf = ({ feeEstimatePerKw }: Estimated): number => feeEstimatePerKw ?? MIN_ESTIMATE_PER_KW;

/**
 * Returns the highest feerate that we expect from an honest opener. At this feerate or below, even a commitment with
 * the maximum number of HTLC outputs stays within the fee exposure limit.
 */
const ordinaryFeerate = (data: Estimated): number => ORDINARY_MULTIPLE * estimateOf(data);

/** Returns the highest commitment feerate that we propose automatically. */
export const highestProposal = (data: Estimated): number => PROPOSED_MULTIPLE * ordinaryFeerate(data);

/**
 * Returns the highest value to which the commitment feerate may be raised. The limit applies both to our update_fee and
 * to the peer's.
 */
export const highestFeerate = (data: Estimated, policy: ChannelPolicy): number =>
  boundsFees(policy)
    ? Math.min(TOLERATED_MULTIPLE * ordinaryFeerate(data), policy.maxFeeratePerKw)
    : policy.maxFeeratePerKw;

/**
 * Returns whether the fee exposure limits apply. The result is false only when we replay an old journal, written under
 * edition 1 or 2 of Runnel's channel rules.
 */
export const boundsFees = (policy: ChannelPolicy): boolean => !isBeforeEdition(3, policy);

/** Returns the highest feerate among the current commitment feerate and the feerates of all pending fee updates. */
export const highestPendingFeerate = ({ feeratePerKw, feeUpdates }: ChannelData): number =>
  feeUpdates.reduce((highest, update) => Math.max(highest, update.feeratePerKw), feeratePerKw);

/**
 * Returns the fee estimate that the channel should use, given the node's new estimate `feeratePerKw`.
 *
 * When fees fall, we do not lower the channel's estimate below the commitment feerate. The estimate determines our
 * limit on fee exposure (commitment fee plus dust), and the opener may be slow to lower the commitment feerate. If our
 * limit dropped first, we might reject the opener's HTLCs.
 */
export const nextEstimate = (data: ChannelData, feeratePerKw: number): number =>
  Math.max(feeratePerKw, MIN_ESTIMATE_PER_KW, Math.min(estimateOf(data), highestPendingFeerate(data)));

/**
 * Returns the limit on a commitment's fee exposure (fee plus dust). The limit is the sum of:
 * - the fee of an anchor commitment with `MAX_HTLCS` HTLCs at `ordinaryFeerate`
 * - the maximum dust exposure
 *
 * A zero-fee commitment is exposed only through dust, and cannot hold enough dust HTLCs to reach this limit.
 */
export const exposureLimitMsat = (data: Estimated, policy: DustLimit): Msat =>
  toMsat(commitmentFee('anchors', ordinaryFeerate(data), MAX_HTLCS)) + policy.maxDustHtlcExposureMsat;

/** The update to check: either a new HTLC's amount or a new feerate. */
export interface Update {
  readonly amountMsat?: Msat;
  readonly feeratePerKw?: number;
}

/** Returns the highest fee exposure (fee plus dust) of any commitment that we could sign after this update. */
function exposureMsat(channel: NegotiatedChannel, htlcs: HtlcRows, update: Update): Msat {
  const { amountMsat = 0n, feeratePerKw = highestPendingFeerate(channel) } = update;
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
 * Returns the limit on fee exposure (commitment fee plus dust) for our own updates. If the feerate is above
 * `ordinaryFeerate`, we allow ourselves only half of the full limit. The other half is headroom for the peer's updates.
 * If a peer's update exceeded the full limit, we could reject it only by disconnecting.
 */
function ownLimitMsat(channel: NegotiatedChannel, policy: DustLimit, update: Update): Msat {
  const { feeratePerKw = highestPendingFeerate(channel) } = update;
  return exposureLimitMsat(channel, policy) / (feeratePerKw > ordinaryFeerate(channel) ? 2n : 1n);
}

/**
 * Checks that `update` keeps the fee exposure (commitment fee plus dust) within the limit. `by` is the side that sends
 * the update.
 */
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
  return must(false, 'fee_exposure', peerText`at most ${limitMsat} msat in a commitment's fee and dust`, gotMsat);
}

/**
 * Returns whether the fee exposure (commitment fee plus dust) is near its limit. If so, we fail back new incoming HTLCs
 * to keep the exposure below the limit.
 */
export const isNearExposureLimit = (channel: NegotiatedChannel, policy: DustLimit, htlcs: HtlcRows): boolean =>
  exposureMsat(channel, htlcs, {}) > ownLimitMsat(channel, policy, {});

/**
 * For a channel that we open, checks that the commitment fee is at most half of our balance. The check applies only if
 * `feeratePerKw` exceeds `USUAL_FEERATE_PER_KW`.
 */
export function feeShareViolation(policy: ChannelPolicy, feeratePerKw: number, feeMsat: Msat, ownMsat: Msat): Verdict {
  return must(
    !boundsFees(policy) || feeratePerKw <= USUAL_FEERATE_PER_KW || 2n * feeMsat <= ownMsat,
    'fee_share',
    peerText`a commitment that costs at most half of the opener's ${toSatFloor(ownMsat)} sat`,
    peerText`${toSatFloor(feeMsat)} sat at today's feerate: open a larger channel, or wait for lower fees`,
    'error',
  );
}
