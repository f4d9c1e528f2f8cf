import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, minOf, toMsat, toSatFloor, type Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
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
   * We accept the fee. `reply` is false if it equals our last proposal, since the peer then already has our signature.
   */
  | { readonly kind: 'agree'; readonly feeSatoshis: Sat; readonly reply: boolean }
  | { readonly kind: 'propose'; readonly feeSatoshis: Sat }
  /**
   * No fee is acceptable to both sides yet. We send a warning, but stay connected because the peer may have other
   * channels with us.
   */
  | { readonly kind: 'decline'; readonly reason: string }
  | { readonly kind: 'refuse'; readonly violation: ChannelViolation };

/** The fee rules of a mutual close, which differ between rule editions (see `ChannelPolicy.edition`). */
export interface ClosingRules {
  /** Returns the fee that the opener proposes. */
  readonly idealFee: (channel: NegotiatedChannel) => Sat;
  /** Returns the range of fees that we would sign. */
  readonly acceptableFees: (channel: NegotiatedChannel) => FeeRange;
  readonly answer: (channel: NegotiatedChannel, message: MessageOf<'closing_signed'>) => ClosingAnswer;
  /** Returns the closing transaction as `signer` signs it. */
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
 * Returns the fee of a mutual close at the chosen feerate, or the nearest possible fee. Other Lightning nodes reject
 * feerates below `FLOOR_FEERATE_PER_KW`.
 */
export function idealClosingFee(channel: NegotiatedChannel): Sat {
  const feeratePerKw = Math.max(channel.closing.feeratePerKw, FLOOR_FEERATE_PER_KW);
  return clamp(closingFee(feeratePerKw, scriptsPaid(channel)), possibleFees(channel));
}

/**
 * The most that we pay as the opener on top of our preferred fee, to reach an agreement. Any force close would cost
 * more. The accepter pays no fee, so it may pick the top of our range, as LDK does.
 */
const MAX_EXTRA_FEE_SAT = 1_000n;

/**
 * Returns the fees that we are prepared to sign. The accepter does not pay, and only needs a transaction that
 * propagates. The opener pays up to twice its preferred fee, but at most `MAX_EXTRA_FEE_SAT` extra
 * (BOLT 2, "Legacy Closing Negotiation: closing_signed").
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
 * Returns the range from the minimum relay fee to the opener's balance. If the accepter gets no output, the opener's
 * output must stay strictly above the dust limit, since LDK omits an output that equals the limit.
 */
function possibleFees(channel: NegotiatedChannel): FeeRange {
  const { openerSat, accepterSat } = balancesOf(channel);
  const limitSat = closingDustLimit(channel);
  const maxFeeSatoshis = maxOf(openerSat - (accepterSat < limitSat ? limitSat + 1n : 0n), 0n);
  return { minFeeSatoshis: minOf(closingRelayFee(scriptsPaid(channel)), maxFeeSatoshis), maxFeeSatoshis };
}

/**
 * Returns the output scripts to assume when estimating the closing fee. A side is omitted if its balance before fees is
 * dust.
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
 * Decides how to respond to the peer's closing fee, following the receiver's requirements in order (BOLT 2, "Legacy
 * Closing Negotiation: closing_signed"). We propose the acceptable fee that is nearest to the peer's. If the peer sent
 * no `fee_range`, each later proposal moves only one step towards that fee.
 */
export function answerClosing(channel: NegotiatedChannel, message: MessageOf<'closing_signed'>): ClosingAnswer {
  const { feeSatoshis, feeRange: theirs } = message;
  const { localFeeSatoshis: last, remoteFeeSatoshis: before } = channel.closing;
  if (feeSatoshis === last) return { kind: 'agree', feeSatoshis, reply: false };
  const ours = acceptableFees(channel);
  if (last !== undefined && isIn(feeSatoshis, ours)) return { kind: 'agree', feeSatoshis, reply: true };
  const got = `${feeSatoshis} sat${theirs === undefined ? '' : ` with a range of ${shown(theirs)}`}`;
  const decline: ClosingAnswer = {
    kind: 'decline',
    reason: `no closing fee suits both sides: expected ${shown(ours)}, got ${got}`,
  };
  const both = overlapOf(ours, theirs ?? ours);
  if (both === undefined) return decline;
  const nearest = clamp(feeSatoshis, both);
  if (last === undefined)
    return nearest === feeSatoshis
      ? { kind: 'agree', feeSatoshis, reply: true }
      : { kind: 'propose', feeSatoshis: nearest };
  if (theirs !== undefined) return refuse('closing_fee_outside_range', `a fee of ${shown(both)}`, feeSatoshis, 'error');
  if (before !== undefined && !isBetween(feeSatoshis, last, before)) {
    return refuse(
      'closing_fee_not_between',
      `a fee strictly between ${last} and ${before} sat`,
      feeSatoshis,
      'warning',
    );
  }
  if (nearest === last) return decline;
  return { kind: 'propose', feeSatoshis: last + stepTo(nearest - last) };
}

/**
 * Returns how far our next proposal moves towards the peer's. The new fee must lie strictly between both sides' last
 * proposals (BOLT 2, "Legacy Closing Negotiation: closing_signed"). We move by only 5% of the distance, to give the
 * peer enough rounds to converge: lnd changes its fee by 10% per round, and accepts ours once it is within 30%.
 */
function stepTo(distance: Sat): Sat {
  const step = distance / 20n;
  if (step !== 0n) return step;
  return distance < 0n ? -1n : 1n;
}

function refuse(code: string, expected: string, got: bigint, answer: 'warning' | 'error'): ClosingAnswer {
  return { kind: 'refuse', violation: new ChannelViolation(code, `expected ${expected}, got ${got} sat`, answer) };
}

const shown = ({ minFeeSatoshis, maxFeeSatoshis }: FeeRange): string => `${minFeeSatoshis} to ${maxFeeSatoshis} sat`;
