import { equals } from 'uint8arrays';
import { hexOf } from '../../../protocols/hex.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { closingSignedByRemote, isValidShutdownScript } from '../../commitment/closing-transaction.ts';
import { isOpReturnScript } from '../../commitment/simple-closing-transaction.ts';
import { channelIdOf, negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { hasNegotiated } from '../features.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, must, refused, type Verdict } from '../violation.ts';
import { closingRules } from './fees.ts';
import { remoteScript, withRemoteScript } from './transaction.ts';

/** The peer may leave this many scripts for others. Each is remembered, so that its close is known on chain. */
export const MAX_FORMER_SCRIPTS = 20;

/**
 * Checks the script that the peer wants to be paid to. It must have an allowed form, and be the one that the peer
 * committed to when the channel was opened. Only `option_simple_close` lets the peer change it or name an `OP_RETURN`
 * (BOLT 2, "Closing Initiation: shutdown").
 */
export function remoteScriptViolation(channel: NegotiatedChannel, script: Uint8Array): Verdict {
  const committed = channel.remote.upfrontShutdownScript;
  const promised = committed.length > 0 ? committed : boundScript(channel, script);
  if (promised !== undefined && !equals(promised, script)) {
    return new ChannelViolation(
      'shutdown_script_changed',
      `expected the shutdown script ${hexOf(promised)} that was given before, got ${hexOf(script)}`,
    );
  }
  return must(
    isValidShutdownScript(script, { anySegwit: true }) ||
      (hasNegotiated(channel, 'option_simple_close') && isOpReturnScript(script)),
    'shutdown_script',
    'a shutdown script of P2WPKH, P2WSH or a later witness version',
    hexOf(script),
  );
}

/**
 * Returns the peer's present script, unless the peer may leave it for this one. It may also do so on a later connection
 * without the feature, since the closing_complete that named the new script may have been lost.
 */
function boundScript(channel: NegotiatedChannel, script: Uint8Array): Uint8Array | undefined {
  const { simpleClose, agreedClosing, remoteShutdownScript } = channel;
  const isSimple = simpleClose !== undefined || hasNegotiated(channel, 'option_simple_close');
  const former = withRemoteScript(channel, script).simpleClose?.formerScripts ?? [];
  return isSimple && agreedClosing === undefined && former.length <= MAX_FORMER_SCRIPTS
    ? undefined
    : remoteShutdownScript;
}

/** Checks the signature first, then the fee (BOLT 2, "Legacy Closing Negotiation: closing_signed"). */
function closingViolation({ data, environment }: ChannelContext, message: MessageOf<'closing_signed'>): Verdict {
  const channel = negotiated(data);
  // The peer may have named an OP_RETURN while `option_simple_close` held. The old transaction would give that output
  // an amount, and bitcoind broadcasts nothing that burns money (`maxburnamount`).
  if (isOpReturnScript(remoteScript(channel)))
    return new ChannelViolation('shutdown_script', 'expected closing_complete, since the script is an OP_RETURN');
  const rules = closingRules(environment.policy);
  const { parameters } = rules.request(channel, message.feeSatoshis, 'remote');
  const wrong = refused('warning', () => closingSignedByRemote(parameters, message.feeSatoshis, message.signature));
  if (wrong !== undefined) return wrong;
  const answer = rules.answer(channel, message);
  return answer.kind === 'refuse' ? answer.violation : undefined;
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
function followsEstimate(context: ChannelContext, feeratePerKw: number): boolean {
  const { feeratePerKw: present, refusedFeeratePerKw, isChosen = false } = context.data.closing;
  if (feeratePerKw === present) return feeratePerKw === refusedFeeratePerKw;
  return !isChosen && mayChangeClosingFeerate(context, feeratePerKw);
}

/** Tells whether a warning is the peer's answer to the fee that we proposed. */
const refusesFee = ({ data }: ChannelContext, { channelId }: MessageOf<'warning'>): boolean =>
  namesClosingFee(data) &&
  data.closing.localFeeSatoshis !== undefined &&
  data.closing.refusedFeeratePerKw !== data.closing.feeratePerKw &&
  equals(channelId, channelIdOf(data));

export const cooperativeCloseRules = {
  shutdown: ({ data }, message) => remoteScriptViolation(negotiated(data), message.scriptpubkey),
  closing_signed: closingViolation,
} satisfies Partial<Rules>;

export const cooperativeCloseGuards = {
  agreesOnFee: ({ context, event }) =>
    event.type === 'closing_signed' &&
    closingRules(context.environment.policy).answer(negotiated(context.data), event).kind === 'agree',
  mayChangeFee: ({ context, event }) => event.type === 'close' && mayChangeClosingFeerate(context, event.feeratePerKw),
  followsEstimate: ({ context, event }) =>
    event.type === 'closingFeerate' && followsEstimate(context, event.feeratePerKw),
  refusesFee: ({ context, event }) => event.type === 'warning' && refusesFee(context, event),
} satisfies Guards;
