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

/** This node gives one of these answers to the fee of a `closing_signed`. */
export type ClosingAnswer =
  /** We sign that fee. `reply` is false if it is the fee that we named last, since then the peer has our signature. */
  | { readonly kind: 'agree'; readonly feeSatoshis: Sat; readonly reply: boolean }
  | { readonly kind: 'propose'; readonly feeSatoshis: Sat }
  /** No fee suits both sides yet. The peer is told why, and the connection stays for the sake of its other channels. */
  | { readonly kind: 'decline'; readonly reason: string }
  | { readonly kind: 'refuse'; readonly violation: ChannelViolation };

/** Each edition of the rules decides these points of a mutual close. */
export interface ClosingRules {
  /** The opener proposes this fee. */
  readonly idealFee: (channel: NegotiatedChannel) => Sat;
  /** This node would sign any of these fees. */
  readonly acceptableFees: (channel: NegotiatedChannel) => FeeRange;
  readonly answer: (channel: NegotiatedChannel, message: MessageOf<'closing_signed'>) => ClosingAnswer;
  /** `signer` signs this transaction. */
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
 * Returns the fee of a mutual close at the chosen feerate, or the nearest possible fee. Other Lightning nodes take no
 * feerate below the floor.
 */
export function idealClosingFee(channel: NegotiatedChannel): Sat {
  const feeratePerKw = Math.max(channel.closing.feeratePerKw, FLOOR_FEERATE_PER_KW);
  return clamp(closingFee(feeratePerKw, scriptsPaid(channel)), possibleFees(channel));
}

/**
 * The opener pays at most this much beyond the fee that it prefers, since no forced close is that cheap. The accepter
 * does not pay and may ask for all of it, as LDK does.
 */
const MOST_FOR_AGREEMENT_SAT = 1_000n;

/**
 * Returns the fees that we are prepared to sign. The accepter does not pay, and only needs a transaction that
 * propagates. The opener pays up to twice its preferred fee, where that is little (BOLT 2, "Legacy Closing Negotiation:
 * closing_signed").
 */
export function acceptableFees(channel: NegotiatedChannel): FeeRange {
  const possible = possibleFees(channel);
  if (!channel.isOpener) return possible;
  const idealSat = idealClosingFee(channel);
  return {
    ...possible,
    maxFeeSatoshis: minOf(idealSat + minOf(idealSat, MOST_FOR_AGREEMENT_SAT), possible.maxFeeSatoshis),
  };
}

/**
 * Returns the fees between what nodes relay and what the opener has. If the accepter gets no output, the opener must
 * keep one above the dust limit: LDK leaves out an output of exactly the limit.
 */
function possibleFees(channel: NegotiatedChannel): FeeRange {
  const { openerSat, accepterSat } = balancesOf(channel);
  const limitSat = closingDustLimit(channel);
  const maxFeeSatoshis = maxOf(openerSat - (accepterSat < limitSat ? limitSat + 1n : 0n), 0n);
  return { minFeeSatoshis: minOf(closingRelayFee(scriptsPaid(channel)), maxFeeSatoshis), maxFeeSatoshis };
}

/**
 * Returns the scripts that the transaction pays to. A side without a balance has no output; this does not depend on the
 * fee.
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
 * Answers a closing fee by the receiving node's rules, in their order (BOLT 2, "Legacy Closing Negotiation:
 * closing_signed"). Our proposal is the acceptable fee that is nearest to the peer's. Without a `fee_range` it is a
 * step towards that fee.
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
 * Returns how far our next proposal moves. It must lie strictly between the last two, so that each round brings both
 * closer (BOLT 2, "Legacy Closing Negotiation: closing_signed"). A twentieth of the distance leaves the peer enough
 * rounds: lnd moves by a tenth of its last fee, and agrees once 30% are left.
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
