/** Checks the peer's messages by BOLT 2, "Closing Negotiation: closing_complete and closing_sig". */
import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { toSatFloor } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { closingSighash } from '../../commitment/closing-transaction.ts';
import {
  closingVariants,
  dustThreshold,
  type CloseTerms,
  type ClosingVariant,
} from '../../commitment/simple-closing-transaction.ts';
import { remoteScriptViolation } from '../closing/rules.ts';
import { negotiated } from '../context.ts';
import type { ChannelData, NegotiatedChannel, SignedClose } from '../data.ts';
import { hasNegotiated } from '../features.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, must, type Verdict } from '../violation.ts';
import { closesOf, MAX_CLOSES, nextTerms, offeredVariants, simpleClosing, termsAt } from './closes.ts';

export type CloseMessage = MessageOf<'closing_complete' | 'closing_sig'>;

function termsOf({ type, closerScriptpubkey, closeeScriptpubkey, feeSatoshis, locktime }: CloseMessage) {
  const closer = type === 'closing_complete' ? 'remote' : 'local';
  return { closer, closerScriptpubkey, closeeScriptpubkey, feeSatoshis, locktime } satisfies CloseTerms;
}

export const areSameTerms = (a: CloseTerms, b: CloseTerms): boolean =>
  a.closer === b.closer &&
  a.feeSatoshis === b.feeSatoshis &&
  a.locktime === b.locktime &&
  equals(a.closerScriptpubkey, b.closerScriptpubkey) &&
  equals(a.closeeScriptpubkey, b.closeeScriptpubkey);

/** Returns the close that the peer's message signs, or undefined if the message lacks the required signature. */
export function closeIn(data: ChannelData, message: CloseMessage): SignedClose | undefined {
  const variant = message.type === 'closing_complete' ? chosenVariant(data, message) : variantsIn(message)[0];
  const remoteSignature = variant && message[variant];
  return variant && remoteSignature && { terms: termsOf(message), variant, remoteSignature };
}

const variantsIn = (message: CloseMessage): ClosingVariant[] =>
  closingVariants.filter((variant) => message[variant] !== undefined);

/** As the closee, we accept a transaction without our output only if that output would be dust. */
function chosenVariant({ toLocalMsat, localShutdownScript }: ChannelData, message: CloseMessage): ClosingVariant {
  if (toSatFloor(toLocalMsat) < dustThreshold(localShutdownScript)) return 'closerOutputOnly';
  return message.closerAndCloseeOutputs === undefined ? 'closeeOutputOnly' : 'closerAndCloseeOutputs';
}

function closingCompleteViolation(channel: NegotiatedChannel, message: MessageOf<'closing_complete'>): Verdict {
  const { feeSatoshis, closerScriptpubkey, closeeScriptpubkey } = message;
  const balanceSat = toSatFloor(channel.toRemoteMsat);
  return (
    must(
      hasNegotiated(channel, 'option_simple_close'),
      'simple_close_not_negotiated',
      'closing_signed, since option_simple_close is not negotiated',
      message.type,
    ) ??
    must(
      feeSatoshis <= balanceSat,
      'close_fee_exceeds_balance',
      `a fee of at most the closer's ${balanceSat} sat`,
      `${feeSatoshis} sat`,
    ) ??
    must(
      equals(closeeScriptpubkey, channel.localShutdownScript),
      'closee_script',
      `the closee's script ${hexOf(channel.localShutdownScript)}`,
      hexOf(closeeScriptpubkey),
    ) ??
    remoteScriptViolation(channel, closerScriptpubkey) ??
    signatureViolation(channel, message)
  );
}

function closingSigViolation(channel: NegotiatedChannel, message: MessageOf<'closing_sig'>): Verdict {
  const proposal = channel.simpleClose?.proposal;
  if (proposal === undefined || !areSameTerms(proposal, termsOf(message)))
    return new ChannelViolation('closing_terms', 'expected the scripts, fee and locktime of our closing_complete');
  const offered = offeredVariants(channel, proposal);
  const signed = variantsIn(message);
  return (
    must(
      signed.length === 1 && signed.every((variant) => offered.includes(variant)),
      'closing_variant',
      `one signature, for ${offered.join(' or ')}`,
      signed.join(' and ') || 'none',
    ) ?? signatureViolation(channel, message)
  );
}

function signatureViolation(channel: NegotiatedChannel, message: CloseMessage): Verdict {
  const close = closeIn(channel, message);
  if (close === undefined)
    return new ChannelViolation('closing_variant', `expected a signature for ${chosenVariant(channel, message)}`);
  return isSignedByPeer(channel, close)
    ? undefined
    : new ChannelViolation('invalid_closing_signature', `the signature for ${close.variant} is not valid`);
}

/** A signature with a high S is rejected, since nodes would not relay the transaction. */
export const isSignedByPeer = (channel: NegotiatedChannel, close: SignedClose): boolean =>
  secp256k1.verify(close.remoteSignature, closingSighash(simpleClosing(channel, close)), channel.remote.fundingPubkey);

/**
 * Returns the terms of the `closing_complete` that we should send now, or undefined. BOLT 2 suggests that both sides
 * send one, but then chance decides who pays the fee. We send one only if we requested the close, or if we are the
 * opener and the peer cannot pay.
 */
export function dueTerms(data: ChannelData): CloseTerms | undefined {
  const { feeratePerKw, refusedFeeratePerKw } = data.closing;
  if (!hasNegotiated(data, 'option_simple_close') || feeratePerKw === refusedFeeratePerKw) return undefined;
  const standsIn =
    data.isOpener && data.simpleClose?.signed === undefined && termsAt(data, 'remote', feeratePerKw) === undefined;
  return data.simpleClose?.pays === true || standsIn ? nextTerms(data, feeratePerKw) : undefined;
}

/**
 * Returns whether this closing_complete exceeds our limits, in which case it is ignored and not stored. We sign at most
 * `MAX_CLOSES` transactions for the peer. We also repeat one signature per connection, in case our `closing_sig` was
 * lost.
 */
function asksTooOften(data: ChannelData, message: MessageOf<'closing_complete'>): boolean {
  const theirs = closesOf(data, 'remote');
  const isKnown = theirs.some(({ terms }) => areSameTerms(terms, termsOf(message)));
  return isKnown ? data.simpleClose?.hasRepeated === true : theirs.length >= MAX_CLOSES;
}

/**
 * Returns whether we pay for the close but have no closing transaction signed by the peer. The peer may have broadcast
 * our proposed transaction without sending closing_sig. False for a failed channel, which signs nothing more.
 */
export const lacksClosingSig = ({ simpleClose, agreedClosing, failure }: ChannelData): boolean =>
  simpleClose?.pays === true &&
  simpleClose.signed === undefined &&
  agreedClosing === undefined &&
  failure === undefined;

export const simpleCloseRules = {
  closing_complete: ({ data }, message) => closingCompleteViolation(negotiated(data), message),
  closing_sig: ({ data }, message) => closingSigViolation(negotiated(data), message),
} satisfies Partial<Rules>;

export const simpleCloseGuards = {
  closesSimply: ({ context }) => hasNegotiated(context.data, 'option_simple_close'),
  owesClose: ({ context }) => dueTerms(context.data) !== undefined,
  asksTooOften: ({ context, event }) => event.type === 'closing_complete' && asksTooOften(context.data, event),
  isProposalOverdue: ({ event }) => event.type === 'answerOverdue' && event.message === 'closing_complete',
} satisfies Guards;
