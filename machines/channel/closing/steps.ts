import type { Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { channelIdOf, negotiated, type ChannelContext, type ChannelEnvironment, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { CloseCommand } from '../events.ts';
import { warning } from '../failures.ts';
import { always, step } from '../stepping.ts';
import { closingRules } from './fees.ts';
import { closingRequest, withRemoteScript } from './transaction.ts';

/** Sends our `shutdown` (BOLT 2, "Closing Initiation: shutdown"). */
function sendShutdown({ data }: ChannelContext): Step {
  return {
    effects: [
      {
        type: 'send',
        message: { type: 'shutdown', channelId: channelIdOf(data), scriptpubkey: data.localShutdownScript },
      },
    ],
  };
}

function receiveShutdown({ data }: ChannelContext, message: MessageOf<'shutdown'>): Step {
  return { data: withRemoteScript(data, message.scriptpubkey) };
}

/**
 * Starts the closing fee negotiation if we are the opener, by proposing our preferred fee and our `fee_range`
 * (BOLT 2, "Legacy Closing Negotiation: closing_signed"). We send nothing if the peer has already rejected this
 * feerate. Some peers disconnect every time they reject a proposal, so repeating the proposal would disrupt our other
 * channels with that peer.
 */
function openNegotiation({ data, environment }: ChannelContext): Step {
  const { feeratePerKw, refusedFeeratePerKw } = data.closing;
  if (!data.isOpener || feeratePerKw === refusedFeeratePerKw) return {};
  return proposeFee(data, environment, closingRules(environment.policy).idealFee(negotiated(data)));
}

/** Stores the closing feerate that we use from now on. */
const noteClosingFeerate = (
  { data: { closing } }: ChannelContext,
  { feeratePerKw, isChosen = closing.isChosen }: Pick<CloseCommand, 'feeratePerKw' | 'isChosen'>,
): Step => ({ data: { closing: { ...closing, feeratePerKw, isChosen, refusedFeeratePerKw: undefined } } });

const noteRefusedFee = ({ data: { closing } }: ChannelContext): Step => ({
  data: { closing: { ...closing, refusedFeeratePerKw: closing.feeratePerKw } },
});

/** Sends our counterproposal for the closing fee. If no fee is acceptable to both sides, sends a warning instead. */
function counterFee({ data, environment }: ChannelContext, message: MessageOf<'closing_signed'>): Step {
  const noted = { ...data, closing: { ...data.closing, remoteFeeSatoshis: message.feeSatoshis } };
  const answer = closingRules(environment.policy).answer(negotiated(data), message);
  switch (answer.kind) {
    case 'refuse':
      return {};
    case 'decline':
      return { data: noted, effects: [warning(data, answer.reason)] };
    default:
      return proposeFee(noted, environment, answer.feeSatoshis);
  }
}

/** Accepts the peer's fee and broadcasts the mutual close. Also sends our signature if the peer still needs it. */
function agreeOnFee({ data, environment }: ChannelContext, message: MessageOf<'closing_signed'>): Step {
  const channel = negotiated(data);
  const { feeSatoshis, signature: remoteSignature } = message;
  const answer = closingRules(environment.policy).answer(channel, message);
  const reply =
    answer.kind === 'agree' && answer.reply ? (proposeFee(data, environment, feeSatoshis).effects ?? []) : [];
  return {
    data: { agreedClosing: { feeSatoshis, remoteSignature } },
    effects: [
      ...reply,
      { type: 'broadcastClosing', closing: closingRequest(channel, feeSatoshis, 'remote'), remoteSignature },
    ],
  };
}

/**
 * Resends our last closing_signed if `to` is 'peer', or rebroadcasts the closing transaction if `to` is 'chain'. We do
 * this after a reconnection or a restart, since the earlier message or broadcast may have been lost.
 */
function repeatClosing({ data, environment }: ChannelContext, to: 'peer' | 'chain'): Step {
  if (data.agreedClosing === undefined) return {};
  const { feeSatoshis, remoteSignature } = data.agreedClosing;
  if (to === 'peer') return { effects: proposeFee(data, environment, feeSatoshis).effects ?? [] };
  return {
    effects: [
      { type: 'broadcastClosing', closing: closingRequest(negotiated(data), feeSatoshis, 'remote'), remoteSignature },
    ],
  };
}

function proposeFee(data: ChannelData, { policy }: ChannelEnvironment, feeSatoshis: Sat): Step {
  const channel = negotiated(data);
  const rules = closingRules(policy);
  return {
    data: { closing: { ...data.closing, localFeeSatoshis: feeSatoshis } },
    effects: [
      {
        type: 'sendClosingSigned',
        closing: rules.request(channel, feeSatoshis, 'local'),
        feeRange: rules.acceptableFees(channel),
      },
    ],
  };
}

export const cooperativeCloseActions = {
  noteClose: step('close', (context, event) => ({
    data: {
      ...noteClosingFeerate(context, event).data,
      localShutdownScript:
        context.data.local.upfrontShutdownScript.length > 0
          ? context.data.localShutdownScript
          : (event.scriptpubkey ?? context.data.localShutdownScript),
    },
  })),
  noteCloseTo: step('closeTo', ({ data }, { script }) =>
    data.local.upfrontShutdownScript.length > 0 ? {} : { data: { localShutdownScript: script } },
  ),
  noteClosingFeerate: step(['close', 'closingFeerate'], noteClosingFeerate),
  noteRefusedFee: always(noteRefusedFee),
  sendShutdown: always(sendShutdown),
  receiveShutdown: step('shutdown', receiveShutdown),
  openNegotiation: always(openNegotiation),
  counterFee: step('closing_signed', counterFee),
  agreeOnFee: step('closing_signed', agreeOnFee),
  repeatClosingSigned: always((context) => repeatClosing(context, 'peer')),
  rebroadcastClosing: always((context) => repeatClosing(context, 'chain')),
};
