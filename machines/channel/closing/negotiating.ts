import { equals } from 'uint8arrays';
import type { Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { channelIdOf, negotiated, type ChannelContext, type ChannelEnvironment, type Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import { warning } from '../ending/ending.ts';
import type { CloseCommand } from '../events.ts';
import { hasNegotiated } from '../features.ts';
import { closingRules } from './closing-fees.ts';
import { closingRequest } from './closing.ts';

/**
 * The opener begins with the fee that it prefers and the range that it would accept (BOLT 2, "Legacy Closing
 * Negotiation: closing_signed"). It does not repeat a proposal that the peer refused: some peers then end the
 * connection each time, and with it all other channels.
 */
export function openNegotiation({ data, environment }: ChannelContext): Step {
  const { feeratePerKw, refusedFeeratePerKw } = data.closing;
  if (!data.isOpener || feeratePerKw === refusedFeeratePerKw) return {};
  return proposeFee(data, environment, closingRules(environment.policy).idealFee(negotiated(data)));
}

/** Tells whether this node names a closing fee: as the opener, or since it asked for a simple close. */
export const namesClosingFee = ({ isOpener, simpleClose }: ChannelData): boolean =>
  isOpener || simpleClose?.pays === true;

/**
 * Tells whether this node may change to another feerate. While the peer may still accept an offer, this node may raise
 * it but not take it back. BOLT 2 has the opener fail a channel whose peer answers with a fee outside the last range.
 */
export function mayChangeClosingFeerate({ data }: Pick<ChannelContext, 'data'>, feeratePerKw: number): boolean {
  const { closing } = data;
  const mayPay = data.isOpener || hasNegotiated(data, 'option_simple_close');
  const isOffered = closing.localFeeSatoshis !== undefined && closing.refusedFeeratePerKw !== closing.feeratePerKw;
  return mayPay && (!isOffered || feeratePerKw > closing.feeratePerKw);
}

/** Tells whether this node changes to today's estimate, or tries again what the peer refused before. */
export function followsEstimate(context: ChannelContext, feeratePerKw: number): boolean {
  const { feeratePerKw: present, refusedFeeratePerKw, isChosen = false } = context.data.closing;
  if (feeratePerKw === present) return feeratePerKw === refusedFeeratePerKw;
  return !isChosen && mayChangeClosingFeerate(context, feeratePerKw);
}

/** Notes the feerate that this node uses from now on. */
export const noteClosingFeerate = (
  { data: { closing } }: ChannelContext,
  { feeratePerKw, isChosen = closing.isChosen }: Pick<CloseCommand, 'feeratePerKw' | 'isChosen'>,
): Step => ({ data: { closing: { ...closing, feeratePerKw, isChosen, refusedFeeratePerKw: undefined } } });

/** Tells whether a warning is the peer's answer to the fee that we proposed. */
export const refusesFee = ({ data }: ChannelContext, { channelId }: MessageOf<'warning'>): boolean =>
  namesClosingFee(data) &&
  data.closing.localFeeSatoshis !== undefined &&
  data.closing.refusedFeeratePerKw !== data.closing.feeratePerKw &&
  equals(channelId, channelIdOf(data));

export const noteRefusedFee = ({ data: { closing } }: ChannelContext): Step => ({
  data: { closing: { ...closing, refusedFeeratePerKw: closing.feeratePerKw } },
});

/** Answers with a fee of our own, or says that no fee suits both sides. */
export function counterFee({ data, environment }: ChannelContext, message: MessageOf<'closing_signed'>): Step {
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

/** Both sides have signed the same fee, so the mutual close can be broadcast. */
export function agreeOnFee({ data, environment }: ChannelContext, message: MessageOf<'closing_signed'>): Step {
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
 * Repeats the mutual close after a restart or a reconnection. The peer may not have our last signature, and the chain
 * may not have the transaction.
 */
export function repeatClosing({ data, environment }: ChannelContext, to: 'peer' | 'chain'): Step {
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
