/**
 * The instructions that the creator of a blinded path encrypts for each hop (BOLT 4, "Inside
 * `encrypted_recipient_data`: `encrypted_data_tlv`").
 */
import type { Msat } from '../units.ts';
import { tu32, tu64 } from '../wire/bigsize.ts';
import { decode, encode, restBytes, struct } from '../wire/codec.ts';
import { record, tlvStream } from '../wire/tlv.ts';
import { asMsat, curvePoint, shortChannelId, u16, u32 } from '../wire/types.ts';

/**
 * The fees and CLTV delta that a blinded hop deducts. They apply even if the hop has changed its channel policy since
 * the path was created.
 */
export interface PaymentRelay {
  readonly cltvExpiryDelta: number;
  readonly feeProportionalMillionths: number;
  readonly feeBaseMsat: Msat;
}

/** A blinded hop rejects HTLCs outside these limits, so that a payer cannot identify the hop by probing. */
export interface PaymentConstraints {
  readonly maxCltvExpiry: number;
  readonly htlcMinimumMsat: Msat;
}

export interface RecipientData {
  readonly padding?: Uint8Array;
  readonly shortChannelId?: bigint;
  readonly nextNodeId?: Uint8Array;
  /**
   * A secret that the recipient puts into a blinded path when creating it. The secret later tells the recipient that
   * the path is its own, and what the path was created for.
   */
  readonly pathId?: Uint8Array;
  /**
   * Overrides the path key that we would otherwise derive for the next hop. Set when the next hop is the start of
   * another blinded path.
   */
  readonly nextPathKeyOverride?: Uint8Array;
  readonly paymentRelay?: PaymentRelay;
  readonly paymentConstraints?: PaymentConstraints;
  readonly allowedFeatures?: Uint8Array;
}

const recipientData = tlvStream<Required<RecipientData>>({
  padding: record(1, restBytes),
  shortChannelId: record(2, shortChannelId),
  nextNodeId: record(4, curvePoint),
  pathId: record(6, restBytes),
  nextPathKeyOverride: record(8, curvePoint),
  paymentRelay: record(10, struct({ cltvExpiryDelta: u16, feeProportionalMillionths: u32, feeBaseMsat: asMsat(tu32) })),
  paymentConstraints: record(12, struct({ maxCltvExpiry: u32, htlcMinimumMsat: tu64 })),
  allowedFeatures: record(14, restBytes),
});

/** Throws `WireError` for an invalid field value. */
export const encodeRecipientData = (data: RecipientData): Uint8Array => encode(recipientData, data);

/** Throws `WireError` if the bytes are not a valid TLV stream, or have an unknown even record. */
export const decodeRecipientData = (bytes: Uint8Array): RecipientData => decode(recipientData, bytes);

/**
 * Encodes each hop's data and pads the results to equal length, so that the length does not reveal a hop's role. The
 * unpadded lengths must differ by less than 253 bytes. Longer padding would need a longer TLV length prefix, which
 * would make the results unequal again.
 */
export function encodePadded(hops: readonly RecipientData[]): Uint8Array[] {
  const lengths = hops.map((data) => encodeRecipientData(data).length);
  const longest = Math.max(...lengths);
  return hops.map((data, index) =>
    encodeRecipientData({ padding: new Uint8Array(longest - (lengths[index] ?? 0)), ...data }),
  );
}
