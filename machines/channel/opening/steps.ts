import { toMsat, type Txid } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import type { HtlcRow } from '../../htlc/htlc-table.ts';
import { remoteCommitment } from '../commitments/requests.ts';
import { negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelFailure, SideParameters } from '../data.ts';
import type { ChannelEffect } from '../effects.ts';
import type { OpenCommand } from '../events.ts';
import { failureOf } from '../failures.ts';
import { always, step } from '../stepping.ts';
import { channelIdOfFunding } from './channel-id.ts';
import { channelTypeOf } from './channel-type.ts';
import { ownOpeningViolation, withFunding } from './rules.ts';

/** This is bit 0 of channel_flags (BOLT 2, "The open_channel Message"). */
export const ANNOUNCE_CHANNEL = 1;

export const wantsAnnouncement = ({ channelFlags }: MessageOf<'open_channel'>): boolean =>
  (channelFlags & ANNOUNCE_CHANNEL) !== 0;

/** Extracts the sender's parameters from open_channel or accept_channel. */
export function sideOf(message: MessageOf<'open_channel'> | MessageOf<'accept_channel'>): SideParameters {
  return {
    dustLimitSatoshis: message.dustLimitSatoshis,
    maxHtlcValueInFlightMsat: message.maxHtlcValueInFlightMsat,
    channelReserveSatoshis: message.channelReserveSatoshis,
    htlcMinimumMsat: message.htlcMinimumMsat,
    toSelfDelay: message.toSelfDelay,
    maxAcceptedHtlcs: message.maxAcceptedHtlcs,
    ...(message.maxHtlcOutputs !== undefined && { maxHtlcOutputs: message.maxHtlcOutputs }),
    fundingPubkey: message.fundingPubkey,
    revocationBasepoint: message.revocationBasepoint,
    paymentBasepoint: message.paymentBasepoint,
    delayedPaymentBasepoint: message.delayedPaymentBasepoint,
    htlcBasepoint: message.htlcBasepoint,
    upfrontShutdownScript: message.upfrontShutdownScript ?? new Uint8Array(),
  };
}

/** Like `sideOf`, with our own limit on the HTLCs that we offer. BOLT 2 lets us offer fewer than the peer accepts. */
function peerSideOf(message: Parameters<typeof sideOf>[0], { policy }: ChannelContext['environment']): SideParameters {
  const { maxOfferedHtlcs = Infinity } = policy;
  return { ...sideOf(message), maxAcceptedHtlcs: Math.min(message.maxAcceptedHtlcs, maxOfferedHtlcs) };
}

/** Sends open_channel as the opener (BOLT 2, "The open_channel Message"). */
function sendOpenChannel({ data, environment }: ChannelContext, { pushMsat }: OpenCommand): Step {
  return {
    data: { toLocalMsat: toMsat(data.fundingSatoshis) - pushMsat, toRemoteMsat: pushMsat },
    effects: [
      {
        type: 'send',
        message: {
          type: 'open_channel',
          chainHash: data.chainHash,
          temporaryChannelId: data.temporaryChannelId,
          fundingSatoshis: data.fundingSatoshis,
          pushMsat,
          ...data.local,
          feeratePerKw: data.feeratePerKw,
          firstPerCommitmentPoint: environment.localPoint(0),
          channelFlags: data.announce ? ANNOUNCE_CHANNEL : 0,
          channelType: channelTypeOf(data),
        },
      },
    ],
  };
}

/**
 * Answers the peer's open_channel with accept_channel. A guard has already validated the open_channel
 * (BOLT 2, "The accept_channel Message").
 */
function acceptChannel({ data, environment }: ChannelContext, message: MessageOf<'open_channel'>): Step {
  return {
    data: {
      announce: wantsAnnouncement(message),
      remote: peerSideOf(message, environment),
      remoteCurrentPoint: message.firstPerCommitmentPoint,
      toLocalMsat: message.pushMsat,
      toRemoteMsat: toMsat(message.fundingSatoshis) - message.pushMsat,
      feeratePerKw: message.feeratePerKw,
    },
    effects: [
      {
        type: 'send',
        message: {
          type: 'accept_channel',
          temporaryChannelId: data.temporaryChannelId,
          ...data.local,
          minimumDepth: data.minimumDepth,
          firstPerCommitmentPoint: environment.localPoint(0),
          channelType: channelTypeOf(data),
        },
      },
    ],
  };
}

/** Handles accept_channel by asking the wallet to build the funding transaction, without broadcasting it yet. */
function requestFunding({ data, environment }: ChannelContext, message: MessageOf<'accept_channel'>): Step {
  const remote = peerSideOf(message, environment);
  return {
    data: { remote, minimumDepth: message.minimumDepth, remoteCurrentPoint: message.firstPerCommitmentPoint },
    effects: [
      {
        type: 'fundChannel',
        amountSat: data.fundingSatoshis,
        script: fundingOutput(data.local.fundingPubkey, remote.fundingPubkey).scriptPubkey,
        feeratePerKw: data.openingFeeratePerKw,
      },
    ],
  };
}

/** Signs the peer's first commitment (BOLT 2, "The funding_created Message"). */
function createFunding(
  { data, htlcs }: ChannelContext,
  txid: Txid,
  outputIndex: number,
  transaction: Uint8Array,
): Step {
  const next = {
    ...data,
    funding: { txid, outputIndex },
    channelId: channelIdOfFunding(txid, outputIndex),
    fundingTransaction: transaction,
  };
  return {
    data: next,
    effects: [
      { type: 'sendSigned', message: 'funding_created', commitment: remoteCommitment(negotiated(next), htlcs) },
    ],
  };
}

/**
 * Answers funding_created by signing the peer's first commitment. A guard has already verified the peer's signature.
 * Once the peer has our signature, it can safely broadcast the funding transaction
 * (BOLT 2, "The funding_signed Message").
 */
function signFunding({ data, htlcs }: ChannelContext, message: MessageOf<'funding_created'>): Step {
  const next = { ...withFunding(data, message), localSignatures: { signature: message.signature, htlcSignatures: [] } };
  return {
    data: next,
    effects: [{ type: 'sendSigned', message: 'funding_signed', commitment: remoteCommitment(negotiated(next), htlcs) }],
  };
}

/**
 * Stores the peer's signature on our first commitment, and broadcasts the funding transaction. We must not broadcast
 * before we have that signature (BOLT 2, "The funding_signed Message").
 */
function broadcastFunding({ data }: ChannelContext, message: MessageOf<'funding_signed'>): Step {
  const localSignatures = { signature: message.signature, htlcSignatures: [] };
  const transaction = data.fundingTransaction;
  return {
    data: { channelId: message.channelId, localSignatures },
    effects: transaction === undefined ? [] : [{ type: 'broadcastFunding', transaction }],
  };
}

/**
 * Abandons a channel because its funding transaction will never confirm, and reports any pending HTLCs as failed. Only
 * a zero-conf channel can have HTLCs at this point.
 */
export function abandon({ htlcs }: ChannelContext, failure: ChannelFailure): Step {
  const notices = [...htlcs.rows()].flatMap(voidedNotice);
  return {
    data: { failure },
    effects: [...notices, { type: 'releaseFunding' }, { type: 'channelAbandoned', failure }],
  };
}

/**
 * Reports an HTLC of an abandoned channel as failed. If we offered the HTLC and the peer has fulfilled it, we report
 * nothing, because we have already passed the preimage upstream.
 */
function voidedNotice({ details: htlc, removal }: HtlcRow): ChannelEffect[] {
  if (htlc.direction === 'received')
    return [{ type: 'htlcEnded', htlc, removal: { kind: 'failed', reason: new Uint8Array() } }];
  return removal?.kind === 'fulfilled' ? [] : [{ type: 'htlcReturned', htlc, code: 'permanent_channel_failure' }];
}

export const openingActions = {
  sendOpenChannel: step('open', sendOpenChannel),
  refuseToOpen: step('open', (context, { pushMsat }) => {
    const violation = ownOpeningViolation(context.data, context.environment.policy, pushMsat);
    return abandon(context, {
      code: violation?.code ?? 'open',
      reason: violation?.message ?? 'the channel cannot be opened',
      by: 'local',
    });
  }),
  acceptChannel: step('open_channel', acceptChannel),
  requestFunding: step('accept_channel', requestFunding),
  createFunding: step('fundingReady', (context, { txid, outputIndex, transaction }) =>
    createFunding(context, txid, outputIndex, transaction),
  ),
  signFunding: step('funding_created', signFunding),
  broadcastFunding: step('funding_signed', broadcastFunding),
  abandon: always((context, event) => abandon(context, failureOf(event))),
};
