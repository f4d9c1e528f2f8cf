/** Decides the steps of BOLT 2, "Closing Negotiation: closing_complete and closing_sig". */
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import type { CloseTerms } from '../../commitment/simple-closing-transaction.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData, SignedClose, SimpleClose } from '../data.ts';
import { hasNegotiated } from '../features.ts';
import { withRemoteScript } from './closing.ts';
import { areSameTerms, closeIn, termsOf, type CloseMessage } from './simple-close-rules.ts';
import { closesOf, MAX_CLOSES, nextTerms, offeredVariants, termsAt } from './simple-closes.ts';

const changed = ({ simpleClose }: ChannelData, changes: SimpleClose): Pick<ChannelData, 'simpleClose'> => ({
  simpleClose: { ...simpleClose, ...changes },
});

/** From now on this node pays for a close of its own. Without the feature the opener pays, whoever asks. */
export const volunteer = ({ data }: ChannelContext): Step =>
  hasNegotiated(data, 'option_simple_close') ? { data: changed(data, { pays: true }) } : {};

/**
 * Returns the terms of the `closing_complete` that is due, if one is. BOLT 2 suggests that both sides send one, and then
 * chance decides who pays. Here only the side that asked for the close does, and the opener if its peer cannot pay.
 */
export function dueTerms(data: ChannelData): CloseTerms | undefined {
  const { feeratePerKw, refusedFeeratePerKw } = data.closing;
  if (!hasNegotiated(data, 'option_simple_close') || feeratePerKw === refusedFeeratePerKw) return undefined;
  const standsIn =
    data.isOpener && data.simpleClose?.signed === undefined && termsAt(data, 'remote', feeratePerKw) === undefined;
  return data.simpleClose?.pays === true || standsIn ? nextTerms(data, feeratePerKw) : undefined;
}

export function proposeClose({ data }: ChannelContext): Step {
  const terms = dueTerms(data);
  if (terms === undefined) return {};
  return {
    data: {
      closing: { ...data.closing, localFeeSatoshis: terms.feeSatoshis },
      ...changed(data, { pays: true, proposal: terms }),
    },
    effects: [{ type: 'sendCloseSignatures', terms, variants: offeredVariants(data, terms) }],
  };
}

/**
 * Tells whether the peer asks for more signatures than it gets: for `MAX_CLOSES` transactions, and once more on each
 * connection for one whose `closing_sig` may have been lost. The rest is ignored and leaves nothing on disk.
 */
export function asksTooOften(data: ChannelData, message: MessageOf<'closing_complete'>): boolean {
  const theirs = closesOf(data, 'remote');
  const isKnown = theirs.some(({ terms }) => areSameTerms(terms, termsOf(message)));
  return isKnown ? data.simpleClose?.hasRepeated === true : theirs.length >= MAX_CLOSES;
}

/** Signs the peer's close and broadcasts it. Our later proposals pay to the script that it names. */
export function signClose({ data: before }: ChannelContext, message: MessageOf<'closing_complete'>): Step {
  const data = { ...before, ...withRemoteScript(before, message.closerScriptpubkey) };
  const close = checkedClose(data, message);
  const isKnown = closesOf(data, 'remote').some(({ terms }) => areSameTerms(terms, close.terms));
  return {
    data: { ...data, ...changed(data, isKnown ? { hasRepeated: true } : withSigned(data, close)) },
    effects: [
      { type: 'sendCloseSignatures', terms: close.terms, variants: [close.variant] },
      { type: 'broadcastSimpleClose', close },
    ],
  };
}

/** The peer signed our close, so it can be broadcast. A warning before that was about something else. */
export function completeClose({ data }: ChannelContext, message: MessageOf<'closing_sig'>): Step {
  const close = checkedClose(data, message);
  return {
    data: {
      closing: { ...data.closing, refusedFeeratePerKw: undefined },
      ...changed(data, { proposal: undefined, ...withSigned(data, close) }),
    },
    effects: [{ type: 'broadcastSimpleClose', close }],
  };
}

/**
 * Tells whether this node was to pay for a close and holds none that the peer signed. The peer may have broadcast one
 * all the same. A channel that failed does not count, since it signs nothing more.
 */
export const lacksClosingSig = ({ simpleClose, agreedClosing, failure }: ChannelData): boolean =>
  simpleClose?.pays === true &&
  simpleClose.signed === undefined &&
  agreedClosing === undefined &&
  failure === undefined;

/** Neither message is sent again on a new connection: the signing starts anew (BOLT 2, "Message Retransmission"). */
export const restartSigning = ({ data }: ChannelContext): Step => ({
  data: changed(data, { proposal: undefined, hasRepeated: undefined }),
});

/** Offers each signed close to the chain again after a restart. Only the chain knows which of them it takes. */
export const rebroadcastCloses = ({ data }: ChannelContext): Step => ({
  effects: (data.simpleClose?.signed ?? []).map((close) => ({ type: 'broadcastSimpleClose', close })),
});

const withSigned = ({ simpleClose }: ChannelData, close: SignedClose): SimpleClose => ({
  signed: [...(simpleClose?.signed ?? []), close],
});

function checkedClose(data: ChannelData, message: CloseMessage): SignedClose {
  const close = closeIn(data, message);
  if (close === undefined) throw new RangeError(`expected that the rule of ${message.type} was checked`);
  return close;
}
