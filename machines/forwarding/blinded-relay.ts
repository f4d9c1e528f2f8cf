/** A node inside a blinded path works out by these rules what it sends on (BOLT 4, "`payload` format"). */
import type { PaymentRelay, RecipientData } from '../../protocols/onion/recipient-data.ts';
import type { Msat } from '../../protocols/units.ts';
import type { Fees, HtlcTerms } from './rules.ts';

const MILLION = 1_000_000n;

/** Returns what is left of an amount after a hop's fee, rounded up. It is 0 or less if the fee takes all. */
export function relayedMsat(incomingMsat: Msat, fees: Fees | PaymentRelay): Msat {
  const divisor = MILLION + BigInt(fees.feeProportionalMillionths);
  return ((incomingMsat - BigInt(fees.feeBaseMsat)) * MILLION + divisor - 1n) / divisor;
}

/** Returns the terms of the HTLC that a hop offers for the one that it got. */
export const relayed = (incoming: HtlcTerms, relay: PaymentRelay): HtlcTerms => ({
  amountMsat: relayedMsat(incoming.amountMsat, relay),
  cltvExpiry: incoming.cltvExpiry - relay.cltvExpiryDelta,
});

/** Tells whether the maker of a path allows this HTLC at a hop. No feature of blinded payments is defined yet. */
export function isAllowed({ amountMsat, cltvExpiry }: HtlcTerms, data: RecipientData): boolean {
  const { paymentConstraints: limits, allowedFeatures, shortChannelId, nextNodeId } = data;
  if (limits !== undefined && (cltvExpiry > limits.maxCltvExpiry || amountMsat < limits.htlcMinimumMsat)) return false;
  if (allowedFeatures?.some((byte) => byte !== 0)) return false;
  return shortChannelId === undefined || nextNodeId === undefined;
}
