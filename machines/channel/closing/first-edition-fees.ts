import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, minOf, toSatFloor, type Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { closingFee } from '../../commitment/closing-transaction.ts';
import type { NegotiatedChannel } from '../data.ts';
import type { FeeRange } from '../effects.ts';
import { ChannelViolation } from '../violation.ts';
import { clamp, isBetween, isIn } from './fee-range.ts';
import type { ClosingAnswer, ClosingRules } from './fees.ts';
import { closingAtLimit, remoteScript } from './transaction.ts';

/**
 * The rules for the fee of a mutual close, as they were in edition 1 of our channel rules (see
 * `ChannelPolicy.edition`). We keep them only for replaying older journals, because a replay must reproduce the signed
 * messages exactly.
 */
export const firstClosingRules: ClosingRules = {
  idealFee: idealClosingFee,
  acceptableFees,
  answer: answerClosing,
  request: (channel, feeSatoshis, signer) => closingAtLimit(channel, feeSatoshis, channel[signer].dustLimitSatoshis),
};

/** Returns the closing fee at the chosen feerate, clamped between the minimum relay fee and what the opener can pay. */
function idealClosingFee(channel: NegotiatedChannel): Sat {
  return clamp(closingFeeAt(channel, channel.closing.feeratePerKw), possibleFees(channel));
}

/**
 * The maximum that we, as the opener, pay on top of our preferred closing fee in order to reach an agreement. Paying
 * this extra amount is still cheaper than any force close. We need a cap because the accepter does not pay the fee, and
 * therefore loses nothing by picking the highest fee in our `fee_range`. LDK does exactly that.
 */
const MAX_EXTRA_FEE_SAT = 1_000n;

/**
 * Returns the range of closing fees that we accept.
 * - As the accepter, we do not pay the fee, so we only require that the transaction can be relayed.
 * - As the opener, we pay up to our preferred fee plus a margin. The margin is 100% of that fee, capped at
 *   `MAX_EXTRA_FEE_SAT`.
 */
function acceptableFees(channel: NegotiatedChannel): FeeRange {
  const possible = possibleFees(channel);
  if (!channel.isOpener) return possible;
  const idealSat = idealClosingFee(channel);
  return { ...possible, maxFeeSatoshis: clamp(idealSat + minOf(idealSat, MAX_EXTRA_FEE_SAT), possible) };
}

/**
 * Returns the range of possible closing fees, from the minimum relay fee up to the opener's balance. If the accepter's
 * balance is dust, the opener's output is the transaction's only output. In that case we lower the maximum fee, so that
 * this output is not trimmed as well.
 */
function possibleFees(channel: NegotiatedChannel): FeeRange {
  const { isOpener, toLocalMsat, toRemoteMsat, local, remote } = channel;
  const [openerMsat, accepterMsat] = isOpener ? [toLocalMsat, toRemoteMsat] : [toRemoteMsat, toLocalMsat];
  const [openerSat, accepterSat] = [toSatFloor(openerMsat), toSatFloor(accepterMsat)];
  const dustSat = maxOf(local.dustLimitSatoshis, remote.dustLimitSatoshis);
  const maxFeeSatoshis = maxOf(openerSat - (accepterSat < dustSat ? dustSat : 0n), 0n);
  return { minFeeSatoshis: minOf(closingFeeAt(channel, FLOOR_FEERATE_PER_KW), maxFeeSatoshis), maxFeeSatoshis };
}

/**
 * Decides how to respond to the peer's closing fee. The checks are in the same order as the specification's
 * requirements for the receiving node (BOLT 2, "Legacy Closing Negotiation: closing_signed").
 */
function answerClosing(channel: NegotiatedChannel, message: MessageOf<'closing_signed'>): ClosingAnswer {
  const { feeSatoshis, feeRange: theirs } = message;
  const { localFeeSatoshis, remoteFeeSatoshis } = channel.closing;
  const ours = acceptableFees(channel);
  const haveSent = localFeeSatoshis !== undefined;
  if (feeSatoshis === localFeeSatoshis) return { kind: 'agree', feeSatoshis, reply: false };
  if (haveSent && isIn(feeSatoshis, ours)) return { kind: 'agree', feeSatoshis, reply: true };
  if (theirs !== undefined) return answerRange(channel, feeSatoshis, theirs, ours, haveSent);
  if (haveSent && remoteFeeSatoshis !== undefined && !isBetween(feeSatoshis, localFeeSatoshis, remoteFeeSatoshis)) {
    return refuse(
      'closing_fee_not_between',
      peerText`a fee strictly between ${localFeeSatoshis} and ${remoteFeeSatoshis} sat`,
      feeSatoshis,
      'warning',
    );
  }
  if (isIn(feeSatoshis, ours)) return { kind: 'agree', feeSatoshis, reply: true };
  const midpoint = clamp((feeSatoshis + (localFeeSatoshis ?? idealClosingFee(channel))) / 2n, ours);
  if (midpoint === feeSatoshis || midpoint === localFeeSatoshis) {
    return refuse('closing_fee_stuck', peerText`a fee that can be met halfway`, feeSatoshis, 'warning');
  }
  return { kind: 'propose', feeSatoshis: midpoint };
}

function answerRange(
  channel: NegotiatedChannel,
  feeSatoshis: Sat,
  theirs: FeeRange,
  ours: FeeRange,
  haveSent: boolean,
): ClosingAnswer {
  const overlap = {
    minFeeSatoshis: maxOf(ours.minFeeSatoshis, theirs.minFeeSatoshis),
    maxFeeSatoshis: minOf(ours.maxFeeSatoshis, theirs.maxFeeSatoshis),
  };
  const expected = peerText`a fee of ${overlap.minFeeSatoshis} to ${overlap.maxFeeSatoshis} sat`;
  if (overlap.minFeeSatoshis > overlap.maxFeeSatoshis) {
    const range = peerText`${theirs.minFeeSatoshis} to ${theirs.maxFeeSatoshis}`;
    return refuse(
      'closing_no_overlap',
      peerText`a fee_range that meets ours (${ours.minFeeSatoshis} to ${ours.maxFeeSatoshis})`,
      range,
      'warning',
    );
  }
  if (!haveSent && !channel.isOpener) {
    return isIn(feeSatoshis, overlap)
      ? { kind: 'agree', feeSatoshis, reply: true }
      : { kind: 'propose', feeSatoshis: clamp(feeSatoshis, overlap) };
  }
  return refuse('closing_fee_outside_range', expected, feeSatoshis, 'error');
}

function closingFeeAt(channel: NegotiatedChannel, feeratePerKw: number): Sat {
  return closingFee(feeratePerKw, [channel.localShutdownScript, remoteScript(channel)]);
}

function refuse(code: string, expected: PeerText, got: bigint | PeerText, answer: 'warning' | 'error'): ClosingAnswer {
  return { kind: 'refuse', violation: new ChannelViolation(code, peerText`expected ${expected}, got ${got}`, answer) };
}
