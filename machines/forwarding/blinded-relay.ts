/** These rules say what the nodes of a blinded path send on, and what they ask together (BOLT 4, "`payload` format"). */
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

/** Returns what the hops of a path ask together. Both fees are rounded up, so that no hop goes short. */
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
