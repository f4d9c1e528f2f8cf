/** Validates the peer's messages according to BOLT 2, "Closing Negotiation: closing_complete and closing_sig". */
import { equals } from 'uint8arrays';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { toSatFloor } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { joined, peerText } from '../../../protocols/wire/peer-text.ts';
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

/**
 * Extracts the closing terms, the variant and the peer's signature from `message`. Returns undefined if the required
 * signature is missing.
 */
export function closeIn(data: ChannelData, message: CloseMessage): SignedClose | undefined {
  const variant = message.type === 'closing_complete' ? chosenVariant(data, message) : variantsIn(message)[0];
  const remoteSignature = variant && message[variant];
  return variant && remoteSignature && { terms: termsOf(message), variant, remoteSignature };
}

const variantsIn = (message: CloseMessage): ClosingVariant[] =>
  closingVariants.filter((variant) => message[variant] !== undefined);

/**
 * Chooses which variant of the peer's closing transaction we sign. We agree to omit our output only if the output would
 * be dust.
 */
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
      peerText`a fee of at most the closer's ${balanceSat} sat`,
      peerText`${feeSatoshis} sat`,
    ) ??
    must(
      equals(closeeScriptpubkey, channel.localShutdownScript),
      'closee_script',
      peerText`the closee's script ${channel.localShutdownScript}`,
      closeeScriptpubkey,
    ) ??
    remoteScriptViolation(channel, closerScriptpubkey) ??
    signatureViolation(channel, message)
  );
}

function closingSigViolation(channel: NegotiatedChannel, message: MessageOf<'closing_sig'>): Verdict {
  const proposal = channel.simpleClose?.proposal;
  if (proposal === undefined || !areSameTerms(proposal, termsOf(message)))
    return new ChannelViolation(
      'closing_terms',
      peerText`expected the scripts, fee and locktime of our closing_complete`,
    );
  const offered = offeredVariants(channel, proposal);
  const signed = variantsIn(message);
  return (
    must(
      signed.length === 1 && signed.every((variant) => offered.includes(variant)),
      'closing_variant',
      peerText`one signature, for ${joined(offered, ' or ')}`,
      signed.length === 0 ? 'none' : joined(signed, ' and '),
    ) ?? signatureViolation(channel, message)
  );
}

function signatureViolation(channel: NegotiatedChannel, message: CloseMessage): Verdict {
  const close = closeIn(channel, message);
  if (close === undefined)
    return new ChannelViolation(
      'closing_variant',
      peerText`expected a signature for ${chosenVariant(channel, message)}`,
    );
  return isSignedByPeer(channel, close)
    ? undefined
    : new ChannelViolation('invalid_closing_signature', peerText`the signature for ${close.variant} is not valid`);
}

/**
 * Verifies the peer's signature on a closing transaction. A high-S signature counts as invalid, since Bitcoin nodes
 * would not relay the transaction.
 */
export const isSignedByPeer = (channel: NegotiatedChannel, close: SignedClose): boolean =>
  secp256k1.verify(close.remoteSignature, closingSighash(simpleClosing(channel, close)), channel.remote.fundingPubkey);

/**
 * Returns the terms of the `closing_complete` that we should send now, or undefined if none is due.
 *
 * BOLT 2 suggests that both sides send `closing_complete`. However, the two transactions would compete, and chance
 * would decide who pays the fee. To avoid that race, we send the message only in two cases:
 * - We have decided to pay the fee (`simpleClose.pays`), for example because we requested the close.
 * - We are the opener, and the peer cannot afford the fee.
 */
export function dueTerms(data: ChannelData): CloseTerms | undefined {
  const { feeratePerKw, refusedFeeratePerKw } = data.closing;
  if (!hasNegotiated(data, 'option_simple_close') || feeratePerKw === refusedFeeratePerKw) return undefined;
  const standsIn =
    data.isOpener && data.simpleClose?.signed === undefined && termsAt(data, 'remote', feeratePerKw) === undefined;
  return data.simpleClose?.pays === true || standsIn ? nextTerms(data, feeratePerKw) : undefined;
}

/**
 * Returns whether the peer has sent too many closing_complete messages. If so, we neither answer nor store this
 * message. There are two limits:
 * - We sign at most `MAX_CLOSES` different transactions for the peer.
 * - We answer one repeated proposal per connection, in case the peer missed our `closing_sig`.
 */
function asksTooOften(data: ChannelData, message: MessageOf<'closing_complete'>): boolean {
  const theirs = closesOf(data, 'remote');
  const isKnown = theirs.some(({ terms }) => areSameTerms(terms, termsOf(message)));
  return isKnown ? data.simpleClose?.hasRepeated === true : theirs.length >= MAX_CLOSES;
}

/**
 * Returns whether we are paying for the close but still lack the peer's signature on any closing transaction. We may
 * lack the signature even after the close confirms, because the peer can broadcast our proposed transaction without
 * sending closing_sig. Returns false for a failed channel, since a failed channel signs no more closing transactions.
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
