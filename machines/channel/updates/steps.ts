import { MAX_RETURN_LENGTH } from '../../../protocols/onion/attribution.ts';
import { failureCode as codeOf } from '../../../protocols/onion/failures.ts';
import { digestOf } from '../../../protocols/onion/placeholder.ts';
import { MAX_MSAT } from '../../../protocols/units.ts';
import { attributionData } from '../../../protocols/wire/bolt2.ts';
import { decode, encode } from '../../../protocols/wire/codec.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { HtlcRow } from '../../htlc/htlc-table.ts';
import type { HtlcDetails, HtlcRemoval } from '../../htlc/htlc.machine.ts';
import { channelIdOf, negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import type { AddHtlcCommand } from '../events.ts';
import { hasNegotiated } from '../features.ts';
import { always, step, tell } from '../stepping.ts';
import { nextEstimate, withEstimate } from './fee-exposure.ts';
import { noteRefusedFeerate } from './refused-feerate.ts';
import { offerViolation } from './rules.ts';

type Removal = MessageOf<'update_fulfill_htlc' | 'update_fail_htlc' | 'update_fail_malformed_htlc'>;

/** Offers an HTLC (BOLT 2, "Adding an HTLC: update_add_htlc"). The caller checked `offerViolation`. */
function offerHtlc({ data, htlcs }: ChannelContext, add: AddHtlcCommand): Step {
  const { reference, amountMsat, paymentHash, cltvExpiry, onionRoutingPacket, pathKey, extraFeeMsat } = add;
  const htlc: HtlcDetails = {
    direction: 'offered',
    id: data.nextLocalHtlcId,
    amountMsat,
    paymentHash,
    cltvExpiry,
    onionRoutingPacket,
    ...(pathKey && { pathKey }),
    ...(extraFeeMsat !== undefined && { extraFeeMsat }),
  };
  htlcs.add(htlc);
  return {
    data: { nextLocalHtlcId: data.nextLocalHtlcId + 1n },
    effects: [addMessage(data, htlc), { type: 'htlcOffered', reference, htlc }],
  };
}

/** Rejects an `addHtlc` command. The reported reason is `whyNot` if given, or else the rule that the HTLC breaks. */
function refuseHtlc({ data, htlcs, environment }: ChannelContext, add: AddHtlcCommand, whyNot?: string): Step {
  const { reference } = add;
  if (whyNot !== undefined)
    return { effects: [{ type: 'htlcRefused', reference, code: 'channel_not_usable', reason: whyNot }] };
  const violation = offerViolation(negotiated(data), environment.policy, htlcs, add);
  const code = violation?.code ?? 'channel_not_usable';
  return {
    effects: [
      { type: 'htlcRefused', reference, code, reason: violation?.message ?? 'the channel cannot accept an HTLC now' },
    ],
  };
}

/**
 * Adds an HTLC that the peer offers (BOLT 2, "Adding an HTLC: update_add_htlc"). The caller has checked `addViolation`.
 *
 * We store the path key only if the channel has `option_route_blinding`. This condition exists for older journals, in
 * which the channel lacks that feature. Replaying such a journal must reproduce the original state, without path keys.
 */
function receiveAdd({ data, htlcs }: ChannelContext, message: MessageOf<'update_add_htlc'>): Step {
  const { id, amountMsat, paymentHash, cltvExpiry, onionRoutingPacket } = message;
  const pathKey = hasNegotiated(data, 'option_route_blinding') ? message.pathKey : undefined;
  const extraFeeMsat = data.isJit && message.extraFeeMsat;
  htlcs.add({
    direction: 'received',
    id,
    amountMsat,
    paymentHash,
    cltvExpiry,
    onionRoutingPacket,
    ...(pathKey && { pathKey }),
    ...(extraFeeMsat !== undefined && extraFeeMsat <= MAX_MSAT && { extraFeeMsat }),
  });
  return { data: { nextRemoteHtlcId: data.nextRemoteHtlcId + 1n } };
}

/**
 * Records that the peer fulfilled or failed one of our HTLCs. For a fulfill, we report the preimage to the rest of the
 * node immediately. We do not report it again if the peer retransmits the fulfill after a reconnection. A failure is
 * reported later, when the removal is irrevocably committed. See
 * BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc".
 */
function receiveRemoval({ data, htlcs }: ChannelContext, message: Removal): Step {
  const htlc = htlcs.get('offered', message.id);
  htlcs.remove('offered', message.id, removalOf(data, message));
  if (htlc === undefined || htlc.removal !== undefined || message.type !== 'update_fulfill_htlc') return {};
  const { paymentPreimage, fulfillmentPayload } = message;
  const attribution = attributionOf(message);
  return { effects: [{ type: 'htlcFulfilled', htlc: htlc.details, paymentPreimage, attribution, fulfillmentPayload }] };
}

/**
 * Fulfills or fails a received HTLC. If called more than once, only the first decision applies. If the peer is offline,
 * `resume` sends the removal after reconnection.
 */
export function decideRemoval({ data, htlcs }: ChannelContext, id: bigint, wanted: HtlcRemoval, online: boolean): Step {
  const htlc = htlcs.get('received', id);
  if (htlc?.state !== 'RCVD_ADD_ACK_REVOCATION') return {};
  const removal = masked(htlc.details, wanted);
  htlcs.remove('received', id, removal);
  return online ? { effects: [removalMessage(data, id, removal)] } : {};
}

/**
 * Hides the details of a fulfill or fail if the HTLC is inside a blinded path. Every failure becomes
 * `invalid_onion_blinding`. Attribution data is dropped, because blinded hops do not report their hold times
 * (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc"). A fulfillment
 * payload stays, since it reveals nothing about the hops (BOLT 4, "Successful Payments").
 */
export function masked(htlc: Pick<HtlcDetails, 'pathKey' | 'onionRoutingPacket'>, removal: HtlcRemoval): HtlcRemoval {
  if (htlc.pathKey === undefined) return removal;
  if (removal.kind === 'fulfilled')
    return { kind: 'fulfilled', paymentPreimage: removal.paymentPreimage, ...payloadRecord(removal) };
  const sha256OfOnion = digestOf(htlc.onionRoutingPacket);
  return { kind: 'malformed', sha256OfOnion, failureCode: codeOf({ type: 'invalid_onion_blinding', sha256OfOnion }) };
}

/** Sends update_fee, which only the opener may do (BOLT 2, "Updating Fees: update_fee"). */
function proposeFeerate({ data }: ChannelContext, feeratePerKw: number): Step {
  return {
    data: { feeUpdates: [...data.feeUpdates, { feeratePerKw, state: 'SENT_ADD_HTLC' }] },
    effects: [feeMessage(data, feeratePerKw)],
  };
}

/**
 * Stores the peer's update_fee, replacing any earlier update_fee that the peer has not signed yet
 * (BOLT 2, "Updating Fees: update_fee").
 */
function receiveFeerate({ data }: ChannelContext, message: MessageOf<'update_fee'>): Step {
  const kept = data.feeUpdates.filter((update) => update.state !== 'RCVD_ADD_HTLC');
  return { data: { feeUpdates: [...kept, { feeratePerKw: message.feeratePerKw, state: 'RCVD_ADD_HTLC' }] } };
}

/**
 * Rolls back unsigned updates after a disconnect (BOLT 2, "Message Retransmission"):
 * - We undo the peer's unsigned updates.
 * - We withdraw our unsigned HTLCs, which might be too close to expiry by the time the peer reconnects. We notify the
 *   actors that requested those HTLCs, and reuse the HTLC ids.
 * - We drop our unsigned update_fee, and propose it again later.
 * - We keep our fulfills and fails, since those decisions are final.
 */
export function rollBackUnsigned({ data, htlcs }: ChannelContext): Step {
  const undone = htlcs.disconnect().map(({ details }) => details);
  const withdrawn = undone.filter(({ direction }) => direction === 'offered');
  return {
    data: {
      nextLocalHtlcId: data.nextLocalHtlcId - BigInt(withdrawn.length),
      nextRemoteHtlcId: data.nextRemoteHtlcId - BigInt(undone.length - withdrawn.length),
      feeUpdates: data.feeUpdates.filter(({ state }) => state !== 'RCVD_ADD_HTLC' && state !== 'SENT_ADD_HTLC'),
      closing: { ...data.closing, localFeeSatoshis: undefined, remoteFeeSatoshis: undefined },
      saidAnnouncement: false,
    },
    effects: withdrawn.map((htlc) => ({ type: 'htlcReturned', htlc, code: 'temporary_channel_failure' })),
  };
}

/** Rebuilds the update messages covered by our latest commitment_signed, so that we can retransmit them. */
export function signedUpdates({ data, htlcs }: ChannelContext): ChannelEffect[] {
  // Removals come first, since they free balance and HTLC slots that the additions may need.
  return [
    ...removalMessages(data, htlcs.inState('SENT_REMOVE_COMMIT')),
    ...data.feeUpdates
      .filter(({ state }) => state === 'SENT_ADD_COMMIT')
      .map(({ feeratePerKw }) => feeMessage(data, feeratePerKw)),
    ...htlcs.inState('SENT_ADD_COMMIT').map(({ details }) => addMessage(data, details)),
  ];
}

/**
 * Returns the messages for our unsigned fulfills and fails, meaning those not yet covered by a commitment_signed. This
 * includes removals that we decided on before the current connection began.
 */
export const waitingRemovals = ({ data, htlcs }: ChannelContext): ChannelEffect[] =>
  removalMessages(data, htlcs.inState('SENT_REMOVE_HTLC'));

const removalMessages = (data: ChannelData, rows: readonly HtlcRow[]): ChannelEffect[] =>
  rows.flatMap(({ details, removal }) => (removal ? [removalMessage(data, details.id, removal)] : []));

function addMessage(data: ChannelData, htlc: HtlcDetails): ChannelEffect {
  const { id, amountMsat, paymentHash, cltvExpiry, onionRoutingPacket, pathKey, extraFeeMsat } = htlc;
  const channelId = channelIdOf(data);
  return {
    type: 'send',
    message: {
      type: 'update_add_htlc',
      channelId,
      id,
      amountMsat,
      paymentHash,
      cltvExpiry,
      onionRoutingPacket,
      ...(pathKey && { pathKey }),
      ...(extraFeeMsat !== undefined && { extraFeeMsat }),
    },
  };
}

function removalMessage(data: ChannelData, id: bigint, removal: HtlcRemoval): ChannelEffect {
  const channelId = channelIdOf(data);
  switch (removal.kind) {
    case 'fulfilled': {
      const { paymentPreimage } = removal;
      return {
        type: 'send',
        message: {
          type: 'update_fulfill_htlc',
          channelId,
          id,
          paymentPreimage,
          ...attributionRecord(removal),
          ...payloadRecord(removal),
        },
      };
    }
    case 'failed': {
      const { reason } = removal;
      return {
        type: 'send',
        message: { type: 'update_fail_htlc', channelId, id, reason, ...attributionRecord(removal) },
      };
    }
    case 'malformed': {
      const { sha256OfOnion, failureCode } = removal;
      return {
        type: 'send',
        message: { type: 'update_fail_malformed_htlc', channelId, id, sha256OfOnion, failureCode },
      };
    }
  }
}

function feeMessage(data: ChannelData, feeratePerKw: number): ChannelEffect {
  return { type: 'send', message: { type: 'update_fee', channelId: channelIdOf(data), feeratePerKw } };
}

/**
 * Converts the peer's removal message into the form that we store with the HTLC.
 *
 * A failure is relayed upstream only once it is irrevocable, so we must store its attribution data until then. A
 * fulfill is relayed immediately, so its attribution data and payload need not be stored. We check for
 * `option_attribution_data` only so that replaying an older journal still produces the same state.
 */
function removalOf(data: ChannelData, message: Removal): HtlcRemoval {
  switch (message.type) {
    case 'update_fulfill_htlc':
      return { kind: 'fulfilled', paymentPreimage: message.paymentPreimage };
    case 'update_fail_htlc': {
      const attribution = hasNegotiated(data, 'option_attribution_data') ? attributionOf(message) : undefined;
      return { kind: 'failed', reason: message.reason, ...(attribution && { attribution }) };
    }
    case 'update_fail_malformed_htlc':
      return { kind: 'malformed', sha256OfOnion: message.sha256OfOnion, failureCode: message.failureCode };
  }
}

const attributionOf = (message: MessageOf<'update_fulfill_htlc' | 'update_fail_htlc'>): Uint8Array | undefined =>
  message.attributionData && encode(attributionData, message.attributionData);

const attributionRecord = ({ attribution }: { readonly attribution?: Uint8Array }) =>
  attribution && { attributionData: decode(attributionData, attribution) };

const payloadRecord = ({ fulfillmentPayload }: { readonly fulfillmentPayload?: Uint8Array }) =>
  fulfillmentPayload && { fulfillmentPayload };

const removing = (isOnline: boolean) =>
  step('removeHtlc', (context, { id, removal }) => decideRemoval(context, id, removal, isOnline));

export const updateActions = {
  offerHtlc: step('addHtlc', offerHtlc),
  refuseHtlc: step('addHtlc', (context, add) => refuseHtlc(context, add)),
  refuseHtlcOffline: step('addHtlc', (context, add) => refuseHtlc(context, add, 'the peer is not connected')),
  refuseHtlcUnfunded: step('addHtlc', (context, add) =>
    refuseHtlc(context, add, 'the funding transaction is neither confirmed nor in the mempool'),
  ),
  refuseHtlcNotNormal: step('addHtlc', (context, add) =>
    refuseHtlc(context, add, 'the channel is not open for payments'),
  ),
  refuseHtlcQuiescent: step('addHtlc', (context, add) =>
    refuseHtlc(context, add, 'the channel is quiescent, for a minute at most'),
  ),
  receiveAdd: step('update_add_htlc', receiveAdd),
  receiveRemoval: step(['update_fulfill_htlc', 'update_fail_htlc', 'update_fail_malformed_htlc'], receiveRemoval),
  failOnOversizedPayload: tell(() => {
    const reason = `the fulfillment_payload is longer than ${MAX_RETURN_LENGTH} bytes`;
    return { type: 'fail', failure: { code: 'remove_oversized_payload', reason, by: 'local' } };
  }),
  removeHtlc: removing(true),
  rememberRemoval: removing(false),
  noteEstimate: step('feeEstimate', ({ data }, { feeratePerKw }) => ({
    data: { feeEstimatePerKw: undefined, ...withEstimate(nextEstimate(data, feeratePerKw)) },
  })),
  proposeFeerate: step('setFeerate', (context, { feeratePerKw }) => proposeFeerate(context, feeratePerKw)),
  receiveFeerate: step('update_fee', receiveFeerate),
  noteRefusedFeerate: always(noteRefusedFeerate),
};
