/**
 * Computes the outgoing amount and expiry at each hop of a blinded path, and the aggregate fees of the whole path
 * (BOLT 4, "`payload` format").
 */
import type { PaymentRelay, RecipientData } from '../../protocols/onion/recipient-data.ts';
import type { Msat } from '../../protocols/units.ts';
import type { Fees, HtlcTerms } from './rules.ts';

const MILLION = 1_000_000n;

/**
 * Deducts a hop's fee from `incomingMsat`, and returns the amount to forward. The result is rounded up. It is 0 or
 * negative if the fee consumes the whole amount.
 */
export function relayedMsat(incomingMsat: Msat, fees: Fees | PaymentRelay): Msat {
  const divisor = MILLION + BigInt(fees.feeProportionalMillionths);
  return ((incomingMsat - BigInt(fees.feeBaseMsat)) * MILLION + divisor - 1n) / divisor;
}

/** Returns the amount and expiry of a blinded hop's outgoing HTLC, given its incoming HTLC. */
export const relayed = (incoming: HtlcTerms, relay: PaymentRelay): HtlcTerms => ({
  amountMsat: relayedMsat(incoming.amountMsat, relay),
  cltvExpiry: incoming.cltvExpiry - relay.cltvExpiryDelta,
});

/**
 * Returns true if an HTLC meets the constraints that the path's creator set for this hop. We reject the HTLC if
 * `allowed_features` has any bit set, since no such features are defined yet.
 */
export function isAllowed({ amountMsat, cltvExpiry }: HtlcTerms, data: RecipientData): boolean {
  const { paymentConstraints: limits, allowedFeatures, shortChannelId, nextNodeId } = data;
  if (limits !== undefined && (cltvExpiry > limits.maxCltvExpiry || amountMsat < limits.htlcMinimumMsat)) return false;
  if (allowedFeatures?.some((byte) => byte !== 0)) return false;
  return shortChannelId === undefined || nextNodeId === undefined;
}

/**
 * Returns the aggregate fees and CLTV delta of a path. The base fee and the proportional fee are both rounded up, so
 * that no hop is underpaid.
 */
export function totalRelay(hops: readonly PaymentRelay[]): PaymentRelay {
  const perMillion = (value: bigint): bigint => (value + MILLION - 1n) / MILLION;
  return hops.reduceRight(
    (after, hop) => {
      const [rate, rateAfter] = [BigInt(hop.feeProportionalMillionths), BigInt(after.feeProportionalMillionths)];
      return {
        feeBaseMsat: hop.feeBaseMsat + perMillion(after.feeBaseMsat * (MILLION + rate)),
        feeProportionalMillionths: Number(rate + rateAfter + perMillion(rate * rateAfter)),
        cltvExpiryDelta: hop.cltvExpiryDelta + after.cltvExpiryDelta,
      };
    },
    { feeBaseMsat: 0n, feeProportionalMillionths: 0, cltvExpiryDelta: 0 },
  );
}
