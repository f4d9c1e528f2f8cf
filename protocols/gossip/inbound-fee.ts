/**
 * lnd's inbound fee: a node adds it to its forwarding fee for HTLCs that arrive over a channel. The node announces it
 * in TLV record 55555 of its own `channel_update` for that channel. The BOLTs do not define the record.
 */
import { maxOf, type Msat } from '../units.ts';
import { decode, encode, struct } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { record, tlvStream } from '../wire/tlv.ts';
import { s32 } from '../wire/types.ts';

/** Both values are signed 32-bit integers. A negative value is a discount, and a positive one a surcharge. */
export interface InboundFee {
  readonly baseMsat: number;
  readonly proportionalMillionths: number;
}

export const NO_INBOUND_FEE: InboundFee = { baseMsat: 0, proportionalMillionths: 0 };

/** lnd treats a rate beyond ten times the amount, in either direction, as this rate. */
export const MAX_INBOUND_MILLIONTHS = 10_000_000;

/** The known records in the extension of a `channel_update`. */
export const updateExtension = tlvStream({
  inboundFee: record(55_555, struct<InboundFee>({ baseMsat: s32, proportionalMillionths: s32 })),
});

export const hasInboundFee = (fee: InboundFee | undefined): fee is InboundFee =>
  fee !== undefined && (fee.baseMsat !== 0 || fee.proportionalMillionths !== 0);

/** Returns whether the fee is above zero for some amounts. */
export const isSurcharge = (fee: InboundFee | undefined): fee is InboundFee =>
  fee !== undefined && (fee.baseMsat > 0 || fee.proportionalMillionths > 0);

/** Returns the extension of a `channel_update` that announces the fee, or undefined if there is no fee to announce. */
export function encodeInboundFee(fee: InboundFee | undefined): Uint8Array | undefined {
  return hasInboundFee(fee) ? encode(updateExtension, { inboundFee: fee }) : undefined;
}

/** Reads the extension of a `channel_update`. Returns undefined if it has no fee, a fee of zero, or is malformed. */
export function decodeInboundFee(extension: Uint8Array | undefined): InboundFee | undefined {
  if (extension === undefined) return undefined;
  try {
    const { inboundFee } = decode(updateExtension, extension);
    return hasInboundFee(inboundFee) ? inboundFee : undefined;
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

/** Returns the rate that lnd applies. */
export const inboundRateOf = ({ proportionalMillionths }: InboundFee): number =>
  Math.max(-MAX_INBOUND_MILLIONTHS, Math.min(proportionalMillionths, MAX_INBOUND_MILLIONTHS));

/**
 * Returns all that a node charges for a forward: the fee of the outgoing channel plus the inbound fee of the incoming
 * channel. As in lnd, the inbound rate applies to the forwarded amount plus the outbound fee, its product is rounded
 * towards zero, and the total is never negative.
 */
export function totalFeeMsat(forwardedMsat: Msat, outboundFeeMsat: Msat, inbound: InboundFee = NO_INBOUND_FEE): Msat {
  const proportionalMsat = ((forwardedMsat + outboundFeeMsat) * BigInt(inboundRateOf(inbound))) / 1_000_000n;
  return maxOf(outboundFeeMsat + BigInt(inbound.baseMsat) + proportionalMsat, 0n);
}
