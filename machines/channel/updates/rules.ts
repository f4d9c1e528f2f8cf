import { equals } from 'uint8arrays';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { MAX_RETURN_LENGTH } from '../../../protocols/onion/attribution.ts';
import { maxOf, minOf, toMsat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { stageOf, type Side } from '../../htlc/htlc-states.ts';
import type { HtlcTable } from '../../htlc/htlc-table.ts';
import type { StateSums } from '../../htlc/htlc-tally.ts';
import { affordability, feerateOf, type Affordability } from '../commitments/balances.ts';
import { negotiated } from '../context.ts';
import type { NegotiatedChannel, SideParameters } from '../data.ts';
import type { AddHtlcCommand } from '../events.ts';
import { formatRulesOf } from '../opening/channel-type.ts';
import { feerateViolation } from '../opening/rules.ts';
import type { ChannelPolicy } from '../policy.ts';
import { onEachFunding, violationOnAnyFunding } from '../splice/funding-views.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, firstViolation, must, type Verdict } from '../violation.ts';
import { exposureViolation, feeShareViolation, highestFeerate, highestPendingFeerate } from './fee-exposure.ts';
import { refusesFeerate } from './refused-feerate.ts';

/**
 * A cltv_expiry at or above this value would be a timestamp, but only block heights are allowed (BOLT 2, "Adding an
 * HTLC: update_add_htlc").
 */
const CLTV_LIMIT = 500_000_000;
/** This bit is set in a failure code if the onion itself was bad (BOLT 4, "Failure Messages"). */
const BADONION = 0x8000;

/**
 * Returns whether each update must be affordable when it arrives. A validating signer receives the two sides' updates
 * in a different order than its node did, so it checks the balances of each whole commitment instead.
 */
const checksFunds = ({ signing }: NegotiatedChannel): boolean => signing !== 'validating';

/** Enforces `max_htlc_outputs`, which follows the rule for `max_accepted_htlcs` but leaves out trimmed HTLCs. */
const outputsViolation = ({ maxHtlcOutputs = Infinity }: SideParameters, sums: Affordability, code: string): Verdict =>
  must(
    sums.offeredOutputs <= maxHtlcOutputs,
    code,
    peerText`at most ${maxHtlcOutputs} HTLC outputs`,
    sums.offeredOutputs,
  );

/**
 * Checks whether we may offer an HTLC (BOLT 2, "Adding an HTLC: update_add_htlc"). The HTLC must be valid in both
 * sides' commitments, for the current funding output and for every pending splice.
 */
export const offerViolation = (
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcTable,
  add: AddHtlcCommand,
): Verdict => violationOnAnyFunding(channel, (each) => offerViolationOn(each, policy, htlcs, add));

function offerViolationOn(
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcTable,
  add: AddHtlcCommand,
): Verdict {
  const { remote } = channel;
  const theirs = affordability(channel, htlcs, 'remote', 'next', 'local', add.amountMsat);
  const ours = affordability(channel, htlcs, 'local', 'all', 'local', add.amountMsat);
  const reserveMsat = toMsat(remote.channelReserveSatoshis);
  const costMsat = maxOf(theirs.openerCostMsat, ours.openerCostMsat);
  const isOpener = channel.isOpener;
  const overLimit = firstViolation(
    () => must(add.amountMsat > 0n, 'htlc_amount_zero', 'an amount above 0', add.amountMsat),
    () =>
      must(
        add.amountMsat >= remote.htlcMinimumMsat,
        'htlc_below_minimum',
        peerText`an amount of at least the peer's htlc_minimum_msat ${remote.htlcMinimumMsat}`,
        add.amountMsat,
      ),
    () => must(add.cltvExpiry < CLTV_LIMIT, 'htlc_cltv', peerText`cltv_expiry below ${CLTV_LIMIT}`, add.cltvExpiry),
    () =>
      must(
        theirs.offeredCount <= remote.maxAcceptedHtlcs,
        'htlc_too_many',
        peerText`at most ${remote.maxAcceptedHtlcs} HTLCs offered at once`,
        theirs.offeredCount,
      ),
    () => outputsViolation(remote, theirs, 'htlc_too_many'),
    () =>
      must(
        theirs.offeredMsat <= remote.maxHtlcValueInFlightMsat,
        'htlc_value_in_flight',
        peerText`at most ${remote.maxHtlcValueInFlightMsat} msat in flight`,
        theirs.offeredMsat,
      ),
  );
  if (overLimit !== undefined || !checksFunds(channel)) return overLimit;
  return firstViolation(
    () => {
      const keepMsat = reserveMsat + (isOpener ? costMsat : 0n);
      const leftMsat = minOf(theirs.localMsat, ours.localMsat);
      return must(
        leftMsat >= keepMsat,
        'htlc_unaffordable',
        peerText`at least ${keepMsat} msat to remain (reserve, fee and anchors)`,
        leftMsat,
      );
    },
    () => {
      if (!isOpener) {
        // The peer is the opener, so it pays the extra commitment fee for our HTLC. The peer must be able to pay that
        // fee without dipping into its reserve.
        const keepMsat = toMsat(channel.local.channelReserveSatoshis) + costMsat;
        const leftMsat = minOf(theirs.remoteMsat, ours.remoteMsat);
        return must(
          costMsat === 0n || leftMsat >= keepMsat,
          'htlc_opener_unaffordable',
          peerText`the opener to keep at least ${keepMsat} msat`,
          leftMsat,
        );
      }
      // As the opener, we keep a fee spike buffer: we must be able to pay the commitment fee even if the feerate
      // doubles and one more HTLC is added.
      const spiked = affordability(channel, htlcs, 'remote', 'next', 'local', add.amountMsat, {
        feeratePerKw: 2 * feerateOf(channel, 'remote', 'next'),
        spareHtlcs: 1,
      });
      const keepMsat = reserveMsat + spiked.openerCostMsat;
      return must(
        spiked.localMsat >= keepMsat,
        'htlc_fee_spike_buffer',
        peerText`at least ${keepMsat} msat to remain (reserve, and the fee at twice the feerate with one more HTLC)`,
        spiked.localMsat,
      );
    },
    // See BOLT 2, "Bounding exposure to trimmed in-flight HTLCs: max_dust_htlc_exposure_msat".
    () =>
      must(
        maxOf(theirs.dustMsat, ours.dustMsat) <= policy.maxDustHtlcExposureMsat,
        'htlc_dust_exposure',
        peerText`at most ${policy.maxDustHtlcExposureMsat} msat in HTLCs too small for an output`,
        maxOf(theirs.dustMsat, ours.dustMsat),
      ),
    () => exposureViolation(channel, policy, htlcs, 'local', { amountMsat: add.amountMsat }),
  );
}

/**
 * Returns true for HTLCs that we have offered but that are not yet in our own commitment. The peer may not have seen
 * these HTLCs yet.
 *
 * When we check whether the peer can afford an update, we leave these HTLCs out of the commitment fee. Otherwise we
 * might reject an update that the peer sent before our HTLCs reached it. The peer would then retransmit the rejected
 * update after every reconnection. BOLT 2, "Updating Fees: update_fee", describes this race.
 */
const isNewToPeer = ({ direction, state }: StateSums): boolean =>
  direction === 'offered' && stageOf(state, 'local') === 'before';

/**
 * Returns whether update_add_htlc is a retransmission of an HTLC that we already have. We must ignore the
 * retransmission if the peer has not yet acknowledged a commitment containing the HTLC
 * (BOLT 2, "Adding an HTLC: update_add_htlc"). The peer can tell from our channel_reestablish that we have the HTLC,
 * but some peers may retransmit anyway.
 */
function repeatsAdd(htlcs: HtlcTable, { id }: MessageOf<'update_add_htlc'>): boolean {
  const state = htlcs.get('received', id)?.state;
  return state === 'SENT_ADD_REVOCATION' || state === 'SENT_ADD_ACK_COMMIT';
}

/**
 * Validates an HTLC that the peer offers. We respond to any violation with a `warning`
 * (BOLT 2, "Adding an HTLC: update_add_htlc").
 */
function addViolation(
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcTable,
  message: MessageOf<'update_add_htlc'>,
): Verdict {
  const { local } = channel;
  const ours = affordability(channel, htlcs, 'local', 'next', 'remote', message.amountMsat, { isFree: isNewToPeer });
  const keepMsat = toMsat(local.channelReserveSatoshis) + (channel.isOpener ? 0n : ours.openerCostMsat);
  return firstViolation(
    () =>
      must(
        message.id === channel.nextRemoteHtlcId,
        'add_id',
        peerText`HTLC id ${channel.nextRemoteHtlcId}`,
        message.id,
      ),
    () =>
      must(
        message.amountMsat > 0n && message.amountMsat >= local.htlcMinimumMsat,
        'add_below_minimum',
        peerText`an amount above 0 and of at least ${local.htlcMinimumMsat} msat`,
        message.amountMsat,
      ),
    () =>
      must(message.cltvExpiry < CLTV_LIMIT, 'add_cltv', peerText`cltv_expiry below ${CLTV_LIMIT}`, message.cltvExpiry),
    () =>
      must(
        ours.offeredCount <= local.maxAcceptedHtlcs,
        'add_too_many',
        peerText`at most ${local.maxAcceptedHtlcs} HTLCs`,
        ours.offeredCount,
      ),
    () => outputsViolation(local, ours, 'add_too_many'),
    () =>
      must(
        ours.offeredMsat <= local.maxHtlcValueInFlightMsat,
        'add_value_in_flight',
        peerText`at most ${local.maxHtlcValueInFlightMsat} msat in flight`,
        ours.offeredMsat,
      ),
    () =>
      must(
        ours.remoteMsat >= keepMsat || !checksFunds(channel),
        'add_unaffordable',
        peerText`the sender to keep at least ${keepMsat} msat`,
        ours.remoteMsat,
      ),
    // Enforce the limit on fee exposure (commitment fee plus dust) as soon as the HTLC arrives. Failing the HTLC back
    // later would not help, because by then the peer would have our signature for a commitment that exceeds the limit.
    () => exposureViolation(channel, policy, htlcs, 'remote', { amountMsat: message.amountMsat }),
  );
}

/**
 * Validates the peer's removal of an HTLC:
 * - The HTLC must be irrevocably committed.
 * - A fulfill must carry the correct preimage.
 * - The peer must not fail an HTLC after sending its preimage, because we may already have passed the preimage
 *   upstream. This rule applies even after a reconnection.
 * - In update_fail_malformed_htlc, the failure code must have the BADONION bit.
 *
 * See BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc".
 */
function removalViolation(
  htlcs: HtlcTable,
  message: MessageOf<'update_fulfill_htlc' | 'update_fail_htlc' | 'update_fail_malformed_htlc'>,
): Verdict {
  const htlc = htlcs.get('offered', message.id);
  if (htlc?.state !== 'SENT_ADD_ACK_REVOCATION') {
    return new ChannelViolation(
      'remove_unknown_htlc',
      peerText`expected an irrevocably committed HTLC, got ${message.type} for id ${message.id} (${htlc?.state ?? 'unknown'})`,
    );
  }
  if (message.type === 'update_fulfill_htlc' && !equals(sha256(message.paymentPreimage), htlc.details.paymentHash)) {
    return new ChannelViolation(
      'remove_wrong_preimage',
      peerText`expected the preimage of HTLC ${message.id}'s payment hash, got another`,
    );
  }
  if (message.type !== 'update_fulfill_htlc' && htlc.removal?.kind === 'fulfilled') {
    return new ChannelViolation(
      'remove_after_preimage',
      peerText`expected the preimage of HTLC ${message.id} again, got ${message.type}`,
    );
  }
  if (message.type === 'update_fail_malformed_htlc' && (message.failureCode & BADONION) === 0) {
    return new ChannelViolation(
      'remove_not_badonion',
      peerText`expected a failure code with BADONION, got ${message.failureCode}`,
    );
  }
  return undefined;
}

/**
 * Checks the peer's update_fee. The peer must be the opener, the feerate must be within our limits, and the peer must
 * be able to pay the resulting fee on our commitment (BOLT 2, "Updating Fees: update_fee").
 */
function feeUpdateViolation(
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcTable,
  message: MessageOf<'update_fee'>,
): Verdict {
  const { feeratePerKw } = message;
  const ours = affordability(channel, htlcs, 'local', 'next', 'remote', 0n, { feeratePerKw, isFree: isNewToPeer });
  const keepMsat = toMsat(channel.local.channelReserveSatoshis) + ours.openerCostMsat;
  return firstViolation(
    () => must(!channel.isOpener, 'fee_not_opener', 'update_fee from the opener only', 'one from the accepter'),
    () => newFeerateViolation(channel, policy, htlcs, 'remote', feeratePerKw),
    () =>
      must(
        ours.remoteMsat >= keepMsat || !checksFunds(channel),
        'fee_unaffordable',
        peerText`the opener to keep at least ${keepMsat} msat`,
        ours.remoteMsat,
      ),
  );
}

/**
 * Checks a new commitment feerate against our limits. Some of the limits depend on our fee estimate. We apply those
 * limits only if the feerate increases, because a decrease adds no risk.
 */
function newFeerateViolation(
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcTable,
  by: Side,
  feeratePerKw: number,
): Verdict {
  if (!formatRulesOf(channel).hasFeerate)
    return new ChannelViolation('fee_not_allowed', peerText`expected no update_fee, since the commitments have no fee`);
  if (feeratePerKw <= highestPendingFeerate(channel))
    return feerateViolation(policy, policy.maxFeeratePerKw, feeratePerKw, 'warning');
  return (
    feerateViolation(policy, highestFeerate(channel, policy), feeratePerKw, 'warning') ??
    exposureViolation(channel, policy, htlcs, by, { feeratePerKw })
  );
}

/**
 * Returns whether we, as the opener, may propose `feeratePerKw`. The feerate must be within our own limits, and we must
 * be able to pay the resulting fee on both commitments (BOLT 2, "Updating Fees: update_fee").
 */
function mayProposeFeerate(
  channel: NegotiatedChannel,
  policy: ChannelPolicy,
  htlcs: HtlcTable,
  feeratePerKw: number,
): boolean {
  if (newFeerateViolation(channel, policy, htlcs, 'local', feeratePerKw) !== undefined) return false;
  if (!checksFunds(channel)) return true;
  const reserveMsat = toMsat(channel.remote.channelReserveSatoshis);
  return (['local', 'remote'] as const).every((side) => {
    const { localMsat, openerCostMsat } = affordability(channel, htlcs, side, 'all', 'local', 0n, {
      feeratePerKw,
      spareHtlcs: 1,
    });
    const isTooExpensive =
      feeratePerKw > channel.feeratePerKw &&
      feeShareViolation(policy, feeratePerKw, openerCostMsat, channel.toLocalMsat) !== undefined;
    return !isTooExpensive && localMsat >= reserveMsat + openerCostMsat;
  });
}

export const updateRules = {
  update_add_htlc: ({ data, htlcs, environment }, message) =>
    violationOnAnyFunding(data, (channel) => addViolation(channel, environment.policy, htlcs, message)),
  update_fulfill_htlc: ({ htlcs }, message) => removalViolation(htlcs, message),
  update_fail_htlc: ({ htlcs }, message) => removalViolation(htlcs, message),
  update_fail_malformed_htlc: ({ htlcs }, message) => removalViolation(htlcs, message),
  update_fee: ({ data, htlcs, environment }, message) =>
    violationOnAnyFunding(data, (channel) => feeUpdateViolation(channel, environment.policy, htlcs, message)),
} satisfies Partial<Rules>;

export const updateGuards = {
  repeatsAdd: ({ context, event }) => event.type === 'update_add_htlc' && repeatsAdd(context.htlcs, event),
  // BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc".
  hasOversizedPayload: ({ event }) =>
    event.type === 'update_fulfill_htlc' && (event.fulfillmentPayload?.length ?? 0) > MAX_RETURN_LENGTH,
  cannotOffer: ({ context, event }) =>
    event.type === 'addHtlc' &&
    offerViolation(negotiated(context.data), context.environment.policy, context.htlcs, event) !== undefined,
  mayProposeFeerate: ({ context, event }) =>
    event.type === 'setFeerate' &&
    context.data.isOpener &&
    context.data.feeUpdates.length === 0 &&
    event.feeratePerKw !== context.data.feeratePerKw &&
    onEachFunding(negotiated(context.data)).every((channel) =>
      mayProposeFeerate(channel, context.environment.policy, context.htlcs, event.feeratePerKw),
    ),
  refusesFeerate: ({ context, event }) => event.type === 'warning' && refusesFeerate(context, event),
} satisfies Guards;
