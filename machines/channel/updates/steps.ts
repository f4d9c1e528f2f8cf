import { failureCode as codeOf } from '../../../protocols/onion/failures.ts';
import { digestOf } from '../../../protocols/onion/stand-in.ts';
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
import { always, step } from '../stepping.ts';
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

/** Answers a request for an HTLC that cannot be offered, and names the rule that forbids it. */
function refuseHtlc({ data, htlcs, environment }: ChannelContext, add: AddHtlcCommand, whyNot?: string): Step {
  const { reference } = add;
  if (whyNot !== undefined)
    return { effects: [{ type: 'htlcRefused', reference, code: 'channel_not_usable', reason: whyNot }] };
  const violation = offerViolation(negotiated(data), environment.policy, htlcs, add);
  const code = violation?.code ?? 'channel_not_usable';
  return {
    effects: [{ type: 'htlcRefused', reference, code, reason: violation?.message ?? 'the channel takes no HTLC now' }],
  };
}

/**
 * Takes an HTLC that the peer offers (BOLT 2, "Adding an HTLC: update_add_htlc"). The caller checked `addViolation`.
 * Journals from before route blinding replay without the path key, which the node dropped then.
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
 * Takes the peer's removal of one of our HTLCs. A preimage counts at once, and only once, although the message may come
 * again on the next connection. A failure counts when it is irrevocable. See BOLT 2, "Removing an HTLC:
 * update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc".
 */
function receiveRemoval({ data, htlcs }: ChannelContext, message: Removal): Step {
  const htlc = htlcs.get('offered', message.id);
  htlcs.remove('offered', message.id, removalOf(data, message));
  if (htlc === undefined || htlc.removal !== undefined || message.type !== 'update_fulfill_htlc') return {};
  const { paymentPreimage } = message;
  const attribution = attributionOf(message);
  return { effects: [{ type: 'htlcFulfilled', htlc: htlc.details, paymentPreimage, attribution }] };
}

/**
 * Fulfills or fails a received HTLC. This may be asked more than once, and while the peer is away. The HTLC's chart
 * takes only the first decision, and `resume` sends one that was made offline.
 */
export function decideRemoval({ data, htlcs }: ChannelContext, id: bigint, wanted: HtlcRemoval, online: boolean): Step {
  const htlc = htlcs.get('received', id);
  if (htlc?.state !== 'RCVD_ADD_ACK_REVOCATION') return {};
  const removal = masked(htlc.details, wanted);
  htlcs.remove('received', id, removal);
  return online ? { effects: [removalMessage(data, id, removal)] } : {};
}

/**
 * Returns the removal that the peer may see. Inside a blinded path all failures look alike, and no hop tells its hold
 * time (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc").
 */
function masked({ pathKey, onionRoutingPacket }: HtlcDetails, removal: HtlcRemoval): HtlcRemoval {
  if (pathKey === undefined) return removal;
  if (removal.kind === 'fulfilled') return { kind: 'fulfilled', paymentPreimage: removal.paymentPreimage };
  const sha256OfOnion = digestOf(onionRoutingPacket);
  return { kind: 'malformed', sha256OfOnion, failureCode: codeOf({ type: 'invalid_onion_blinding', sha256OfOnion }) };
}

/** Proposes another feerate as the opener (BOLT 2, "Updating Fees: update_fee"). */
function proposeFeerate({ data }: ChannelContext, feeratePerKw: number): Step {
  return {
    data: { feeUpdates: [...data.feeUpdates, { feeratePerKw, state: 'SENT_ADD_HTLC' }] },
    effects: [feeMessage(data, feeratePerKw)],
  };
}

/**
 * Takes the peer's feerate. It replaces an earlier one that is not signed yet (BOLT 2, "Updating Fees: update_fee").
 */
function receiveFeerate({ data }: ChannelContext, message: MessageOf<'update_fee'>): Step {
  const kept = data.feeUpdates.filter((update) => update.state !== 'RCVD_ADD_HTLC');
  return { data: { feeUpdates: [...kept, { feeratePerKw: message.feeratePerKw, state: 'RCVD_ADD_HTLC' }] } };
}

/**
 * Undoes the updates that nobody signed when the connection was lost (BOLT 2, "Message Retransmission"). What the peer
 * sent without signing it is reversed. The peer has forgotten what we added without signing it. Such an HTLC is
 * withdrawn, since it may be too late for it when the peer is back: its id is used again, and the actor that asked for
 * it is told. A feerate is proposed again later. What we removed stays removed, since that is decided.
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

/** Returns our update messages that the latest commitment_signed covered, for a peer that did not get them. */
export function signedUpdates({ data, htlcs }: ChannelContext): ChannelEffect[] {
  // Removals come first, since they free what an addition may need.
  return [
    ...removalMessages(data, htlcs.inState('SENT_REMOVE_COMMIT')),
    ...data.feeUpdates
      .filter(({ state }) => state === 'SENT_ADD_COMMIT')
      .map(({ feeratePerKw }) => feeMessage(data, feeratePerKw)),
    ...htlcs.inState('SENT_ADD_COMMIT').map(({ details }) => addMessage(data, details)),
  ];
}

/** Returns the removals that wait for our next commitment_signed. Some may have been decided before this connection. */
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
        message: { type: 'update_fulfill_htlc', channelId, id, paymentPreimage, ...attributionRecord(removal) },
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
 * Returns what the HTLC keeps of the peer's removal. The attribution data of a success goes on at once, and that of a
 * failure must wait until the failure is irrevocable. Journals from before that feature replay without it.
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

const removing = (isOnline: boolean) =>
  step('removeHtlc', (context, { id, removal }) => decideRemoval(context, id, removal, isOnline));

export const updateActions = {
  offerHtlc: step('addHtlc', offerHtlc),
  refuseHtlc: step('addHtlc', (context, add) => refuseHtlc(context, add)),
  refuseHtlcOffline: step('addHtlc', (context, add) => refuseHtlc(context, add, 'the peer is not connected')),
  refuseHtlcUnfunded: step('addHtlc', (context, add) =>
    refuseHtlc(context, add, 'the funding of the channel is in no block and not in the mempool'),
  ),
  refuseHtlcNotNormal: step('addHtlc', (context, add) =>
    refuseHtlc(context, add, 'the channel is not open for payments'),
  ),
  refuseHtlcPaused: step('addHtlc', (context, add) =>
    refuseHtlc(context, add, 'the channel is paused for quiescence, for a minute at most'),
  ),
  receiveAdd: step('update_add_htlc', receiveAdd),
  receiveRemoval: step(['update_fulfill_htlc', 'update_fail_htlc', 'update_fail_malformed_htlc'], receiveRemoval),
  removeHtlc: removing(true),
  rememberRemoval: removing(false),
  noteEstimate: step('feeEstimate', ({ data }, { feeratePerKw }) => ({
    data: { feeEstimatePerKw: undefined, ...withEstimate(nextEstimate(data, feeratePerKw)) },
  })),
  proposeFeerate: step('setFeerate', (context, { feeratePerKw }) => proposeFeerate(context, feeratePerKw)),
  receiveFeerate: step('update_fee', receiveFeerate),
  noteRefusedFeerate: always(noteRefusedFeerate),
};
