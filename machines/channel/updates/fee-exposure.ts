/**
 * Limits the fee exposure of the peer's commitments: the fee plus the dust HTLCs, which both go to miners. A penalty
 * transaction cannot recover those funds. A peer could keep a commitment with a high exposure, pay us its balance, and
 * then broadcast that revoked commitment. So we must enforce the limit before we sign. See BOLT 2, "Updating Fees:
 * update_fee", and "Bounding exposure to trimmed in-flight HTLCs: max_dust_htlc_exposure_msat".
 */
import { toMsat, toSatFloor, type Msat } from '../../../protocols/units.ts';
import { commitmentFee } from '../../commitment/fees.ts';
import type { HtlcRows } from '../../htlc/htlc-table.ts';
import { htlcSums, stageIn } from '../commitments/balances.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { formatOf } from '../opening/channel-type.ts';
import { isBeforeEdition, type ChannelPolicy } from '../policy.ts';
import { must, type Verdict } from '../violation.ts';

/** lnd, eclair and Runnel cap the commitment feerate at 10 sat/vB, unless their mempool's minimum feerate is higher. */
export const USUAL_FEERATE_PER_KW = 2_500;
/**
 * We expect an honest opener's feerate to be at most this multiple of our estimate. Core Lightning uses its own full
 * estimate as the feerate.
 */
const ORDINARY_MULTIPLE = 2;
/** Estimates up to this value affect no limit, so channels do not store them. */
const MIN_ESTIMATE_PER_KW = USUAL_FEERATE_PER_KW / ORDINARY_MULTIPLE;
/**
 * We accept up to this multiple of `ordinaryFeerate`. That is ten times our estimate, as in Core Lightning and eclair.
 */
const TOLERATED_MULTIPLE = 5;
/** We propose less than we would accept, since the peer's estimate may differ from ours. */
const PROPOSED_MULTIPLE = 4;
/** Each side may offer 483 HTLCs (BOLT 2, "The open_channel Message"). */
const MAX_HTLCS = 966;

type Estimated = Pick<ChannelData, 'feeEstimatePerKw'>;
type DustLimit = Pick<ChannelPolicy, 'maxDustHtlcExposureMsat'>;

/** Returns the `feeEstimatePerKw` field to store, which is omitted for a low estimate. */
export const withEstimate = (feeratePerKw: number): Estimated =>
  feeratePerKw > MIN_ESTIMATE_PER_KW ? { feeEstimatePerKw: feeratePerKw } : {};

export const estimateOf = ({ feeEstimatePerKw }: Estimated): number => feeEstimatePerKw ?? MIN_ESTIMATE_PER_KW;

/**
 * Returns the highest feerate that we expect from an honest opener. Up to this feerate, the fee exposure limit allows
 * the maximum number of HTLCs.
 */
const ordinaryFeerate = (data: Estimated): number => ORDINARY_MULTIPLE * estimateOf(data);

/** Returns the highest feerate that this node proposes by itself. */
export const highestProposal = (data: Estimated): number => PROPOSED_MULTIPLE * ordinaryFeerate(data);

/** Returns the highest feerate to which either side may raise the commitments. */
export const highestFeerate = (data: Estimated, policy: ChannelPolicy): number =>
  boundsFees(policy)
    ? Math.min(TOLERATED_MULTIPLE * ordinaryFeerate(data), policy.maxFeeratePerKw)
    : policy.maxFeeratePerKw;

/** False when a journal of rule edition 1 or 2 is replayed, since those editions lack the fee exposure limits. */
export const boundsFees = (policy: ChannelPolicy): boolean => !isBeforeEdition(3, policy);

/** Returns the maximum of the current feerate and all pending fee updates. */
export const highestPendingFeerate = ({ feeratePerKw, feeUpdates }: ChannelData): number =>
  feeUpdates.reduce((highest, update) => Math.max(highest, update.feeratePerKw), feeratePerKw);

/**
 * Returns the estimate that the channel uses after the node reports a new one. When the estimate falls, we do not
 * follow it below the channel's feerate. The opener may be slow to lower its feerate after a fee spike, and we must not
 * reject its HTLCs in the meantime.
 */
export const nextEstimate = (data: ChannelData, feeratePerKw: number): number =>
  Math.max(feeratePerKw, MIN_ESTIMATE_PER_KW, Math.min(estimateOf(data), highestPendingFeerate(data)));

/**
 * Returns the fee exposure limit: the fee of a full anchor commitment at `ordinaryFeerate`, plus the allowed dust. A
 * zero-fee commitment exposes only its dust, and has too few HTLCs to reach the limit.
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
 * Returns the fee exposure limit for our own updates. Above `ordinaryFeerate` we use only half of the full limit. That
 * leaves room for the peer's updates, which we can reject only by disconnecting.
 */
function ownLimitMsat(channel: NegotiatedChannel, policy: DustLimit, update: Update): Msat {
  const { feeratePerKw = highestPendingFeerate(channel) } = update;
  return exposureLimitMsat(channel, policy) / (feeratePerKw > ordinaryFeerate(channel) ? 2n : 1n);
}

/** Checks an update by one side against the fee exposure limit. */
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

/**
 * Returns whether the fee exposure is near its limit. New incoming HTLCs are then failed back, so that the limit is not
 * reached.
 */
export const isNearExposureLimit = (channel: NegotiatedChannel, policy: DustLimit, htlcs: HtlcRows): boolean =>
  exposureMsat(channel, htlcs, {}) > ownLimitMsat(channel, policy, {});

/**
 * Checks that the commitment fee is at most half of our balance as the opener. Applies only above
 * `USUAL_FEERATE_PER_KW`.
 */
export function feeShareViolation(policy: ChannelPolicy, feeratePerKw: number, feeMsat: Msat, ownMsat: Msat): Verdict {
  return must(
    !boundsFees(policy) || feeratePerKw <= USUAL_FEERATE_PER_KW || 2n * feeMsat <= ownMsat,
    'fee_share',
    `a commitment that costs at most half of the opener's ${toSatFloor(ownMsat)} sat`,
    `${toSatFloor(feeMsat)} sat at today's feerate: open a larger channel, or wait for lower fees`,
    'error',
  );
}
