/** The actions for BOLT 2, "Closing Negotiation: closing_complete and closing_sig". */
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { withRemoteScript } from '../closing/transaction.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData, SignedClose, SimpleClose } from '../data.ts';
import { hasNegotiated } from '../features.ts';
import { always, step } from '../stepping.ts';
import { closesOf, offeredVariants } from './closes.ts';
import { areSameTerms, closeIn, dueTerms, type CloseMessage } from './rules.ts';

const changed = ({ simpleClose }: ChannelData, changes: SimpleClose): Pick<ChannelData, 'simpleClose'> => ({
  simpleClose: { ...simpleClose, ...changes },
});

/**
 * Records that we will propose a closing transaction and pay its fee. Does nothing if the channel lacks
 * `option_simple_close`, because the opener always pays the closing fee of such a channel.
 */
const volunteer = ({ data }: ChannelContext): Step =>
  hasNegotiated(data, 'option_simple_close') ? { data: changed(data, { pays: true }) } : {};

function proposeClose({ data }: ChannelContext): Step {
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
 * Signs and broadcasts the peer's closing transaction. Also stores the peer's script from `message`, for use in our own
 * later proposals.
 */
function signClose({ data: before }: ChannelContext, message: MessageOf<'closing_complete'>): Step {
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

/**
 * Broadcasts our closing transaction, which the peer has now signed. Also clears `refusedFeeratePerKw`, because the
 * signature shows that the peer accepts our fee. That field may be set if we mistook an earlier `warning` for a
 * rejection of the fee.
 */
function completeClose({ data }: ChannelContext, message: MessageOf<'closing_sig'>): Step {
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
 * Forgets our pending proposal after a reconnection. Signing starts over on each connection, because closing_complete
 * and closing_sig are never retransmitted (BOLT 2, "Message Retransmission").
 */
const restartSigning = ({ data }: ChannelContext): Step => ({
  data: changed(data, { proposal: undefined, hasRepeated: undefined }),
});

/**
 * Rebroadcasts every signed closing transaction after a restart, since we cannot know which one the mempool will
 * accept.
 */
const rebroadcastCloses = ({ data }: ChannelContext): Step => ({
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

export const simpleCloseActions = {
  volunteer: always(volunteer),
  proposeClose: always(proposeClose),
  signClose: step('closing_complete', signClose),
  completeClose: step('closing_sig', completeClose),
  restartSigning: always(restartSigning),
  rebroadcastCloses: always(rebroadcastCloses),
};
