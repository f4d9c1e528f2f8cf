import { equals } from 'uint8arrays';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import { closingSignedByRemote, isValidShutdownScript } from '../../commitment/closing-transaction.ts';
import { isOpReturnScript } from '../../commitment/simple-closing-transaction.ts';
import { channelIdOf, negotiated, type ChannelContext } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { hasNegotiated } from '../features.ts';
import type { Guards, Rules } from '../stepping.ts';
import { ChannelViolation, must, refused, type Verdict } from '../violation.ts';
import { closingRules } from './fees.ts';
import { remoteScript, withRemoteScript } from './transaction.ts';

/**
 * The maximum number of former shutdown scripts that we store for the peer. This limits how often the peer may change
 * its script. We need the former scripts to recognize a closing transaction that pays to one of them.
 */
export const MAX_FORMER_SCRIPTS = 20;

/**
 * Checks the peer's shutdown script (BOLT 2, "Closing Initiation: shutdown"). The script must have an allowed form, and
 * must match the peer's upfront shutdown script if there is one. Unless `option_simple_close` was negotiated, the peer
 * may neither use an `OP_RETURN` script nor change its script during the close.
 */
export function remoteScriptViolation(channel: NegotiatedChannel, script: Uint8Array): Verdict {
  const committed = channel.remote.upfrontShutdownScript;
  const promised = committed.length > 0 ? committed : boundScript(channel, script);
  if (promised !== undefined && !equals(promised, script)) {
    return new ChannelViolation(
      'shutdown_script_changed',
      peerText`expected the shutdown script ${promised} that was given before, got ${script}`,
    );
  }
  return must(
    isValidShutdownScript(script, { anySegwit: true }) ||
      (hasNegotiated(channel, 'option_simple_close') && isOpReturnScript(script)),
    'shutdown_script',
    'a shutdown script of P2WPKH, P2WSH or a later witness version',
    script,
  );
}

/**
 * Returns the shutdown script that the peer must keep using, or undefined if the peer may switch to `script`.
 *
 * Once a close under `option_simple_close` has begun, we allow a new script even if that feature was not negotiated on
 * the current connection. The peer may already have changed its script on an earlier connection, in a closing_complete
 * that never reached us.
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
  // We refuse a legacy close (`closing_signed`) if the peer's shutdown script is an OP_RETURN. The peer may have chosen
  // that script on an earlier connection, when `option_simple_close` was negotiated. A legacy closing transaction would
  // burn the peer's balance in the OP_RETURN output, and bitcoind would refuse to broadcast the transaction
  // (`maxburnamount`).
  if (isOpReturnScript(remoteScript(channel)))
    return new ChannelViolation(
      'shutdown_script',
      peerText`expected closing_complete, since the script is an OP_RETURN`,
    );
  const rules = closingRules(environment.policy);
  const { parameters } = rules.request(channel, message.feeSatoshis, 'remote');
  const wrong = refused('warning', peerText`expected a valid signature of the closing transaction`, () =>
    closingSignedByRemote(parameters, message.feeSatoshis, message.signature),
  );
  if (wrong !== undefined) return wrong;
  const answer = rules.answer(channel, message);
  return answer.kind === 'refuse' ? answer.violation : undefined;
}

/**
 * Returns whether we are the side that proposes the closing fee. We propose the fee if we opened the channel, or if we
 * requested a close under `option_simple_close`.
 */
export const namesClosingFee = ({ isOpener, simpleClose }: ChannelData): boolean =>
  isOpener || simpleClose?.pays === true;

/**
 * Returns whether we may change our closing feerate to `feeratePerKw`. While the peer can still accept our last
 * proposal, we may only raise the feerate. If we lowered it, the peer's reply to that proposal could fall outside our
 * new `fee_range`, and BOLT 2 would require us to fail the channel.
 */
export function mayChangeClosingFeerate({ data }: Pick<ChannelContext, 'data'>, feeratePerKw: number): boolean {
  const { closing } = data;
  const mayPay = data.isOpener || hasNegotiated(data, 'option_simple_close');
  const isOffered = closing.localFeeSatoshis !== undefined && closing.refusedFeeratePerKw !== closing.feeratePerKw;
  return mayPay && (!isOffered || feeratePerKw > closing.feeratePerKw);
}

/**
 * Returns whether we should adopt the estimate `feeratePerKw` as our closing feerate. An estimate equal to our current
 * closing feerate is normally ignored. However, if the peer rejected that feerate, we return true so that we retry the
 * proposal.
 */
function followsEstimate(context: ChannelContext, feeratePerKw: number): boolean {
  const { feeratePerKw: present, refusedFeeratePerKw, isChosen = false } = context.data.closing;
  if (feeratePerKw === present) return feeratePerKw === refusedFeeratePerKw;
  return !isChosen && mayChangeClosingFeerate(context, feeratePerKw);
}

/** Returns whether a warning means that the peer rejects our proposed closing fee. */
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
