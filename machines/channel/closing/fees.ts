import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, minOf, toMsat, toSatFloor, type Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { peerText, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { closingFee, closingRelayFee } from '../../commitment/closing-transaction.ts';
import type { Side } from '../../htlc/htlc-states.ts';
import type { ClosingRequest } from '../commitments/requests.ts';
import type { NegotiatedChannel } from '../data.ts';
import type { FeeRange } from '../effects.ts';
import { isFirstEdition, type ChannelPolicy } from '../policy.ts';
import { ChannelViolation } from '../violation.ts';
import { clamp, isBetween, isIn, overlapOf } from './fee-range.ts';
import { firstClosingRules } from './first-edition-fees.ts';
import { closingDustLimit, closingRequest, remoteScript } from './transaction.ts';

/** Our possible responses to the fee in the peer's `closing_signed`. */
export type ClosingAnswer =
  /**
   * We accept the peer's fee. `reply` says whether we must send another `closing_signed`. No reply is needed if the fee
   * equals our last proposal, since the peer already has our signature for that fee.
   */
  | { readonly kind: 'agree'; readonly feeSatoshis: Sat; readonly reply: boolean }
  | { readonly kind: 'propose'; readonly feeSatoshis: Sat }
  /**
   * No fee is acceptable to both sides yet. We send a warning, but stay connected because the peer may have other
   * channels with us.
   */
  | { readonly kind: 'decline'; readonly reason: PeerText }
  | { readonly kind: 'refuse'; readonly violation: ChannelViolation };

/** The fee rules of a mutual close. The rules are versioned: see `ChannelPolicy.edition`. */
export interface ClosingRules {
  /** Returns the fee that the opener proposes. */
  readonly idealFee: (channel: NegotiatedChannel) => Sat;
  /** Returns the range of fees that we would sign. */
  readonly acceptableFees: (channel: NegotiatedChannel) => FeeRange;
  readonly answer: (channel: NegotiatedChannel, message: MessageOf<'closing_signed'>) => ClosingAnswer;
  /** Returns the variant of the closing transaction that `signer` signs. */
  readonly request: (channel: NegotiatedChannel, feeSatoshis: Sat, signer: Side) => ClosingRequest;
}

export const closingRules = (policy: ChannelPolicy): ClosingRules =>
  isFirstEdition(policy) ? firstClosingRules : currentRules;

const currentRules: ClosingRules = {
  idealFee: idealClosingFee,
  acceptableFees,
  answer: answerClosing,
  request: closingRequest,
};

/**
 * Returns the fee of a mutual close at the chosen feerate, clamped to `possibleFees`. We use a feerate of at least
 * `FLOOR_FEERATE_PER_KW`, because other Lightning nodes reject anything lower.
 */
export function idealClosingFee(channel: NegotiatedChannel): Sat {
  const feeratePerKw = Math.max(channel.closing.feeratePerKw, FLOOR_FEERATE_PER_KW);
  return clamp(closingFee(feeratePerKw, scriptsPaid(channel)), possibleFees(channel));
}

/**
 * The maximum that we, as the opener, pay on top of our preferred closing fee in order to reach an agreement. Paying
 * this extra amount is still cheaper than any force close. We need a cap because the accepter does not pay the fee, and
 * therefore loses nothing by picking the highest fee in our `fee_range`. LDK does exactly that.
 */
const MAX_EXTRA_FEE_SAT = 1_000n;

/**
 * Returns the range of closing fees that we accept (BOLT 2, "Legacy Closing Negotiation: closing_signed").
 * - As the accepter, we do not pay the fee, so we only require that the transaction can be relayed.
 * - As the opener, we pay up to our preferred fee plus a margin. The margin is 100% of that fee, capped at
 *   `MAX_EXTRA_FEE_SAT`.
 */
export function acceptableFees(channel: NegotiatedChannel): FeeRange {
  const possible = possibleFees(channel);
  if (!channel.isOpener) return possible;
  const idealSat = idealClosingFee(channel);
  return {
    ...possible,
    maxFeeSatoshis: minOf(idealSat + minOf(idealSat, MAX_EXTRA_FEE_SAT), possible.maxFeeSatoshis),
  };
}

/**
 * Returns the range of possible closing fees, from the minimum relay fee up to the opener's balance.
 *
 * If the accepter's balance is dust, the opener's output is the transaction's only output. In that case we lower the
 * maximum fee to keep this output strictly above the dust limit. Reaching the limit is not enough, since LDK omits an
 * output that is exactly at the limit.
 */
function possibleFees(channel: NegotiatedChannel): FeeRange {
  const { openerSat, accepterSat } = balancesOf(channel);
  const limitSat = closingDustLimit(channel);
  const maxFeeSatoshis = maxOf(openerSat - (accepterSat < limitSat ? limitSat + 1n : 0n), 0n);
  return { minFeeSatoshis: minOf(closingRelayFee(scriptsPaid(channel)), maxFeeSatoshis), maxFeeSatoshis };
}

/**
 * Returns the output scripts to assume when estimating the closing fee. We omit a side's script if that side's balance
 * is dust even before the fee is deducted.
 */
function scriptsPaid(channel: NegotiatedChannel): Uint8Array[] {
  const limitMsat = toMsat(closingDustLimit(channel));
  return [
    ...(channel.toLocalMsat >= limitMsat ? [channel.localShutdownScript] : []),
    ...(channel.toRemoteMsat >= limitMsat ? [remoteScript(channel)] : []),
  ];
}

function balancesOf({ isOpener, toLocalMsat, toRemoteMsat }: NegotiatedChannel): {
  openerSat: Sat;
  accepterSat: Sat;
} {
  const [openerMsat, accepterMsat] = isOpener ? [toLocalMsat, toRemoteMsat] : [toRemoteMsat, toLocalMsat];
  return { openerSat: toSatFloor(openerMsat), accepterSat: toSatFloor(accepterMsat) };
}

/**
 * Decides how to respond to the peer's closing fee. The checks follow the order of the receiver's requirements in the
 * specification (BOLT 2, "Legacy Closing Negotiation: closing_signed").
 *
 * If we have not proposed a fee yet, we respond with the peer's fee, clamped to the acceptable range. If the peer sent
 * no `fee_range`, each of our later proposals moves one step towards the peer's fee (see `stepTo`).
 */
export function answerClosing(channel: NegotiatedChannel, message: MessageOf<'closing_signed'>): ClosingAnswer {
  const { feeSatoshis, feeRange: theirs } = message;
  const { localFeeSatoshis: last, remoteFeeSatoshis: before } = channel.closing;
  if (feeSatoshis === last) return { kind: 'agree', feeSatoshis, reply: false };
  const ours = acceptableFees(channel);
  if (last !== undefined && isIn(feeSatoshis, ours)) return { kind: 'agree', feeSatoshis, reply: true };
  const got = peerText`${feeSatoshis} sat${theirs === undefined ? '' : peerText` with a range of ${shown(theirs)}`}`;
  const decline: ClosingAnswer = {
    kind: 'decline',
    reason: peerText`no closing fee suits both sides: expected ${shown(ours)}, got ${got}`,
  };
  const both = overlapOf(ours, theirs ?? ours);
  if (both === undefined) return decline;
  const nearest = clamp(feeSatoshis, both);
  if (last === undefined)
    return nearest === feeSatoshis
      ? { kind: 'agree', feeSatoshis, reply: true }
      : { kind: 'propose', feeSatoshis: nearest };
  if (theirs !== undefined)
    return refuse('closing_fee_outside_range', peerText`a fee of ${shown(both)}`, feeSatoshis, 'error');
  if (before !== undefined && !isBetween(feeSatoshis, last, before)) {
    return refuse(
      'closing_fee_not_between',
      peerText`a fee strictly between ${last} and ${before} sat`,
      feeSatoshis,
      'warning',
    );
  }
  if (nearest === last) return decline;
  return { kind: 'propose', feeSatoshis: last + stepTo(nearest - last) };
}

/**
 * Returns how far our next proposal moves towards the peer's fee. The new fee must lie strictly between our last
 * proposal and the peer's last proposal (BOLT 2, "Legacy Closing Negotiation: closing_signed").
 *
 * We move by only 5% of `distance`. Small steps prolong the negotiation, which gives the peer more rounds in which to
 * approach our fee. For example, lnd moves by 10% per round, and accepts our fee once the two fees are within 30% of
 * each other.
 */
function stepTo(distance: Sat): Sat {
  const step = distance / 20n;
  if (step !== 0n) return step;
  return distance < 0n ? -1n : 1n;
}

function refuse(code: string, expected: PeerText, got: bigint, answer: 'warning' | 'error'): ClosingAnswer {
  return {
    kind: 'refuse',
    violation: new ChannelViolation(code, peerText`expected ${expected}, got ${got} sat`, answer),
  };
}

const shown = ({ minFeeSatoshis, maxFeeSatoshis }: FeeRange): PeerText =>
  peerText`${minFeeSatoshis} to ${maxFeeSatoshis} sat`;
