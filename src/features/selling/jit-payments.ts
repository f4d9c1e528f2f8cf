/** Joins held parts into payments (bLIP 52, "4. Payment"). */
import { affordableMsat, slotKindOf, slotsOf } from '../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { MAX_HTLC_CLTV, MIN_OUTGOING_BLOCKS } from '../../../machines/forwarding/rules.ts';
import { feeShares, variableFeeMsat } from '../../../machines/liquidity/sale-prices.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { openingFeeMsat } from '../../../protocols/lsps/lsps2.ts';
import { maxOf, minOf, sumOf, toSatCeil, type Msat, type Sat } from '../../../protocols/units.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { HeldPart } from '../../lightning/payments/forwarding/held-forwards.ts';
import type { Selling } from './context.ts';
import type { Reservation, Reservations } from './reservations.ts';
import type { SellingSettings } from './settings.ts';

/** A channel is this many times its first payment, which leaves room for the reserve, fees and later payments. */
export const CAPACITY_FACTOR = 2n;
/** A buyer may keep a menu for a while, and still make an invoice that is valid for an hour. */
export const PRICE_VALID_MS = 3 * 60 * 60_000;
/** The smallest payment leaves the buyer this much, which is the largest `htlc_minimum_msat` in common use. */
export const LEAST_RECEIPT_MSAT = 1_000n;
/** Wallets split a payment into 16 parts at most by default. */
const MAX_PARTS = 32;

export const UNKNOWN_PEER = { type: 'unknown_next_peer' } as const;

/** All parts of this payment have arrived. */
export interface JitPayment {
  readonly reservation: Reservation;
  readonly paymentHash: Uint8Array;
  readonly parts: readonly HeldPart[];
  readonly amountMsat: Msat;
  /** This fee buys a channel of `capacitySat`. */
  readonly feeMsat: Msat;
  readonly capacitySat: Sat;
}

export const jitCapacitySat = ({ jitChannelSat }: SellingSettings, paymentMsat: Msat): Sat =>
  maxOf(jitChannelSat, toSatCeil(paymentMsat) * CAPACITY_FACTOR);

const amountsOf = (parts: readonly HeldPart[]): Msat[] => parts.map(({ outgoing }) => outgoing.amountMsat);

export const roomMsat = ({ data, htlcs }: LiveChannel): Msat => affordableMsat(negotiated(data), htlcs, 'local');

/** Returns each part's share of the fee, or undefined if the buyer's terms for the channel do not admit the payment. */
export function sharesOver(channel: LiveChannel, { parts, amountMsat, feeMsat }: JitPayment): Msat[] | undefined {
  const { remote } = negotiated(channel.data);
  const [amounts, { htlcMinimumMsat }] = [amountsOf(parts), remote];
  const numOutputs = amounts.filter((each) => slotKindOf(remote, each) === 'output').length;
  if (parts.length > slotsOf(remote, 'any') || numOutputs > slotsOf(remote, 'output')) return undefined;
  if (amountMsat - feeMsat > roomMsat(channel)) return undefined;
  // If a high minimum freed parts from the fee, the buyer could claim those and fail the rest.
  const shares = feeShares(amounts, feeMsat, minOf(htlcMinimumMsat, LEAST_RECEIPT_MSAT));
  return shares?.every((share, place) => (amounts[place] ?? 0n) - share >= htlcMinimumMsat) ? shares : undefined;
}

/** Returns the payments that are complete, and fails the parts that can never be forwarded. */
export function collectPayments(selling: Selling, reservations: Reservations): JitPayment[] {
  const { held } = selling.payments.inTurnApi;
  const sets = new Map<string, { reservation: Reservation; paymentHash: Uint8Array; parts: HeldPart[] }>();
  for (const part of held.parts()) {
    const { key, paymentHash, outgoing } = part;
    const reservation = reservations.get(outgoing.shortChannelId, selling.options.clock.now());
    if (reservation === undefined) held.fail(key, UNKNOWN_PEER);
    else if (!isSafe(selling, part, reservation)) held.fail(key);
    else {
      const name = reservation.paymentMsat === undefined ? key : `${outgoing.shortChannelId} ${hexOf(paymentHash)}`;
      const set = sets.get(name) ?? { reservation, paymentHash, parts: [] };
      set.parts.push(part);
      sets.set(name, set);
    }
  }
  return [...sets.values()].flatMap((set) => {
    const { params, paymentMsat } = set.reservation;
    const amountMsat = sumOf(amountsOf(set.parts));
    const sizeMsat = paymentMsat ?? amountMsat;
    const feeMsat = (paymentMsat === undefined ? variableFeeMsat : openingFeeMsat)(params, sizeMsat);
    const isInRange = sizeMsat >= params.min_payment_size_msat && sizeMsat <= params.max_payment_size_msat;
    if (feeMsat === undefined || !isInRange || set.parts.length > MAX_PARTS) {
      for (const { key } of set.parts) held.fail(key, UNKNOWN_PEER);
      return [];
    }
    const capacitySat = jitCapacitySat(selling.settings, sizeMsat);
    return amountMsat < sizeMsat ? [] : [{ amountMsat, feeMsat, capacitySat, ...set }];
  });
}

/** No channel is opened for a part that the rules of forwarding would refuse (BOLT 2, "Forwarding HTLCs"). */
function isSafe({ channels, feed, waking }: Selling, { incoming, outgoing }: HeldPart, terms: Reservation): boolean {
  const upstream = channels.get(incoming.channelIndex);
  return (
    upstream?.lifecycle === 'normal' &&
    upstream.isFunded &&
    !waking.isChainOld &&
    incoming.amountMsat >= outgoing.amountMsat &&
    incoming.cltvExpiry >= outgoing.cltvExpiry + terms.cltvExpiryDelta &&
    incoming.cltvExpiry <= feed.height + MAX_HTLC_CLTV &&
    outgoing.cltvExpiry >= feed.height + MIN_OUTGOING_BLOCKS
  );
}
