import { MAX_MSAT, type Msat } from '../units.ts';
import { bigsize, tu32, tu64 } from '../wire/bigsize.ts';
import { checked, decode, encode, restBytes, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { Reader } from '../wire/reader.ts';
import { rawTlvStream, record, tlvStream, type RawRecord } from '../wire/tlv.ts';
import { bytes32, curvePoint, shortChannelId } from '../wire/types.ts';
import type { AmpRecord } from './amp.ts';
import { OnionPayloadError, OnionRouteError } from './errors.ts';

/** The payload of a forwarding node: the amount, expiry and channel of the outgoing HTLC. */
export interface ForwardPayload {
  readonly amtToForwardMsat: Msat;
  readonly outgoingCltvValue: number;
  readonly shortChannelId: bigint;
  /** Application-specific TLV records from the sender to this node. */
  readonly customRecords?: readonly RawRecord[];
}

/** The payload of the final node. */
export interface FinalPayload {
  readonly amtToForwardMsat: Msat;
  readonly outgoingCltvValue: number;
  /** `paymentSecret` proves that the sender has seen the invoice. `totalMsat` is the sum of all MPP parts. */
  readonly paymentData?: PaymentData;
  readonly paymentMetadata?: Uint8Array;
  /** The preimage of a keysend payment. There is no invoice, so the sender supplies the preimage. */
  readonly keysendPreimage?: Uint8Array;
  /** Set for an HTLC of an AMP payment, which also needs `paymentData`. */
  readonly amp?: AmpRecord;
  /** Application-specific TLV records from the sender to the payee. */
  readonly customRecords?: readonly RawRecord[];
}

export interface PaymentData {
  readonly paymentSecret: Uint8Array;
  readonly totalMsat: Msat;
}

/**
 * The payload of a forwarding node in a blinded path. The node takes its forwarding instructions from the payee's
 * encrypted data, not from the sender.
 */
export interface BlindedForwardPayload {
  readonly encryptedRecipientData: Uint8Array;
  /** The path key. Present only for the introduction node: later nodes receive their path key in `update_add_htlc`. */
  readonly currentPathKey?: Uint8Array;
}

/**
 * The payload of the final node of a blinded path. It adds three fields to a forwarding node's payload: the HTLC's
 * amount, the HTLC's expiry, and the total amount of all MPP parts.
 */
export interface BlindedFinalPayload extends BlindedForwardPayload {
  readonly amtToForwardMsat: Msat;
  readonly outgoingCltvValue: number;
  readonly totalAmountMsat: Msat;
}

export type HopPayload = ForwardPayload | FinalPayload | BlindedForwardPayload | BlindedFinalPayload;

/** A `tu64` amount of at most 21 million bitcoin (BOLT 1, "Fundamental Types"). */
const tmsat = checked(tu64, (value) => {
  if (value <= MAX_MSAT) return;
  throw new WireError('wire_bad_value', `expected at most ${MAX_MSAT} millisatoshis, got ${value}`);
});

const paymentData: Codec<PaymentData> = {
  read: (reader) => ({ paymentSecret: bytes32.read(reader), totalMsat: tmsat.read(reader) }),
  write(writer, value) {
    bytes32.write(writer, value.paymentSecret);
    tmsat.write(writer, value.totalMsat);
  },
};

const amp: Codec<AmpRecord> = {
  read: (reader) => ({ rootShare: bytes32.read(reader), setId: bytes32.read(reader), childIndex: tu32.read(reader) }),
  write(writer, value) {
    bytes32.write(writer, value.rootShare);
    bytes32.write(writer, value.setId);
    tu32.write(writer, value.childIndex);
  },
};

const AMP_TYPE = 14n;
export const KEYSEND_TYPE = 5_482_373_484n;

/**
 * Returns whether a TLV type is in the custom range (BOLT 1, "Type-Length-Value Format"). The keysend preimage is
 * excluded, since it has a standard meaning.
 */
export const isCustomType = (type: bigint): boolean => type >= 65_536n && type !== KEYSEND_TYPE;

/** These are the records of BOLT 4, "`payload` format". Keysend's record is from bLIP 3, and AMP's is from lnd. */
const payloadStream = tlvStream({
  amtToForwardMsat: record(2, tmsat),
  outgoingCltvValue: record(4, tu32),
  shortChannelId: record(6, shortChannelId),
  paymentData: record(8, paymentData),
  encryptedRecipientData: record(10, restBytes),
  currentPathKey: record(12, curvePoint),
  amp: record(AMP_TYPE, amp),
  paymentMetadata: record(16, restBytes),
  totalAmountMsat: record(18, tmsat),
  keysendPreimage: record(KEYSEND_TYPE, bytes32),
});

/** The TLV types allowed in a payload inside a blinded path. Any other type is rejected, even if it is odd. */
const BLINDED_FORWARD_TYPES = [10n, 12n];
const BLINDED_FINAL_TYPES = [2n, 4n, 10n, 12n, 18n];

/** Encodes a hop's payload, without the length prefix. Throws `OnionRouteError` for an invalid field value. */
export function encodePayload(payload: HopPayload): Uint8Array {
  try {
    const known = encode(payloadStream, payload);
    if (!('customRecords' in payload) || payload.customRecords === undefined) return known;
    const records = [...decode(rawTlvStream, known), ...payload.customRecords];
    return encode(
      rawTlvStream,
      records.sort((a, b) => (a.type < b.type ? -1 : 1)),
    );
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw new OnionRouteError('onion_bad_payload', error.message, error.details, { cause: error });
  }
}

/**
 * Reads the payload of a forwarding node (BOLT 4, "`payload` format"). Throws `OnionPayloadError` if the payload:
 * - is not a valid TLV stream,
 * - has an unknown even record or the record of AMP, or
 * - lacks the amount, the expiry or the outgoing channel.
 */
export function decodeForwardPayload(bytes: Uint8Array): ForwardPayload {
  const payload = unblinded(bytes, decodePayload(bytes));
  if (payload.amp !== undefined) refuseRecords(bytes, (type) => type === AMP_TYPE, 'before the final hop');
  return {
    ...customRecordsIn(bytes),
    amtToForwardMsat: required(payload.amtToForwardMsat, 2n, 'amt_to_forward'),
    outgoingCltvValue: required(payload.outgoingCltvValue, 4n, 'outgoing_cltv_value'),
    shortChannelId: required(payload.shortChannelId, 6n, 'short_channel_id'),
  };
}

/**
 * Reads the final node's payload. The payload must have an amount and an expiry. Throws `OnionPayloadError` if the
 * payload is invalid.
 */
export function decodeFinalPayload(bytes: Uint8Array): FinalPayload {
  const { shortChannelId: _notForUs, ...payload } = unblinded(bytes, decodeMaybeSpontaneous(bytes));
  return {
    ...payload,
    ...customRecordsIn(bytes),
    amtToForwardMsat: required(payload.amtToForwardMsat, 2n, 'amt_to_forward'),
    outgoingCltvValue: required(payload.outgoingCltvValue, 4n, 'outgoing_cltv_value'),
  };
}

/**
 * Returns the payload's `current_path_key`, which is present if we are the introduction node of a blinded path. Throws
 * `OnionPayloadError` if the payload is invalid.
 */
export const currentPathKeyOf = (bytes: Uint8Array): Uint8Array | undefined =>
  decodeMaybeSpontaneous(bytes).currentPathKey;

/**
 * Reads the payload of a forwarding node in a blinded path. The payload must contain the encrypted data, may contain
 * the path key, and must contain nothing else. Throws `OnionPayloadError` otherwise (BOLT 4, "`payload` format").
 */
export function decodeBlindedForwardPayload(bytes: Uint8Array): BlindedForwardPayload {
  const payload = decodeOnly(bytes, BLINDED_FORWARD_TYPES);
  return {
    ...payload,
    encryptedRecipientData: required(payload.encryptedRecipientData, 10n, 'encrypted_recipient_data'),
  };
}

/** Reads the payload of the final node of a blinded path. Throws `OnionPayloadError` if the payload is invalid. */
export function decodeBlindedFinalPayload(bytes: Uint8Array): BlindedFinalPayload {
  const payload = decodeOnly(bytes, BLINDED_FINAL_TYPES);
  return {
    ...payload,
    encryptedRecipientData: required(payload.encryptedRecipientData, 10n, 'encrypted_recipient_data'),
    amtToForwardMsat: required(payload.amtToForwardMsat, 2n, 'amt_to_forward'),
    outgoingCltvValue: required(payload.outgoingCltvValue, 4n, 'outgoing_cltv_value'),
    totalAmountMsat: required(payload.totalAmountMsat, 18n, 'total_amount_msat'),
  };
}

function decodeOnly(bytes: Uint8Array, types: readonly bigint[]) {
  const payload = decodePayload(bytes);
  refuseRecords(bytes, (type) => !types.includes(type), 'inside a blinded path');
  return payload;
}

/**
 * Checks the payload of a hop that is not in a blinded path. Rejects `encrypted_recipient_data` and `current_path_key`,
 * and ignores `total_amount_msat`.
 */
function unblinded(bytes: Uint8Array, decoded: ReturnType<typeof decodePayload>) {
  const { encryptedRecipientData, currentPathKey, totalAmountMsat: _unused, ...payload } = decoded;
  if (encryptedRecipientData !== undefined || currentPathKey !== undefined)
    refuseRecords(bytes, (type) => BLINDED_FORWARD_TYPES.includes(type), 'outside a blinded path');
  return payload;
}

function customRecordsIn(bytes: Uint8Array): Pick<FinalPayload, 'customRecords'> {
  const customRecords = decode(rawTlvStream, bytes).filter(({ type }) => isCustomType(type));
  return customRecords.length > 0 ? { customRecords } : {};
}

/** Throws `OnionPayloadError` for the first forbidden record. `place` says where such a record is forbidden. */
function refuseRecords(bytes: Uint8Array, isForbidden: (type: bigint) => boolean, place: string): void {
  const records = decode(rawTlvStream, bytes);
  for (const [index, { type }] of records.entries()) {
    if (!isForbidden(type)) continue;
    const offset = encode(rawTlvStream, records.slice(0, index)).length;
    throw new OnionPayloadError(type, offset, `expected no TLV record ${type} ${place}`);
  }
}

function decodePayload(bytes: Uint8Array) {
  try {
    return decode(payloadStream, bytes);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    const { tlvType, offset } = locateFault(bytes);
    const message = `TLV record ${tlvType} at byte ${offset} of the onion payload: ${error.message}`;
    throw new OnionPayloadError(tlvType, offset, message, { cause: error });
  }
}

/**
 * Decodes a payload. In a keysend or AMP payment, we tolerate custom records of unknown even types.
 *
 * BOLT 1 says to reject such records, but wallets use them for messages (type 34349334) and account names (type
 * 112111100). lnd accepts every custom type (`getMinRequiredViolation`). Core Lightning's keysend plugin drops the
 * records (Core Lightning pull request 5645).
 *
 * Ignoring the records is safe: such a payer hands us the preimage, and so cannot attach conditions to the payment. We
 * still reject the records if a keysend payload also has a payment secret, because the HTLC may then be paying an
 * ordinary invoice.
 */
function decodeMaybeSpontaneous(bytes: Uint8Array): ReturnType<typeof decodePayload> {
  try {
    return decodePayload(bytes);
  } catch (error) {
    const payload = withoutCustomRecords(bytes);
    if (payload?.amp !== undefined) return payload;
    if (payload?.keysendPreimage === undefined || payload.paymentData !== undefined) throw error;
    return payload;
  }
}

/**
 * Removes the custom records from a payload, and decodes the rest. Returns undefined if the payload is invalid even
 * without those records.
 */
function withoutCustomRecords(bytes: Uint8Array): ReturnType<typeof decodePayload> | undefined {
  try {
    const others = decode(rawTlvStream, bytes).filter(({ type }) => !isCustomType(type));
    return decode(payloadStream, encode(rawTlvStream, others));
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}

function required<T>(value: T | undefined, tlvType: bigint, name: string): T {
  if (value !== undefined) return value;
  throw new OnionPayloadError(tlvType, 0, `expected the onion payload to hold ${name}, got none`);
}

/**
 * Returns the type and the offset of the first record that cannot be read. `invalid_onion_payload` reports these two
 * values (BOLT 4, "Failure Messages").
 */
function locateFault(bytes: Uint8Array): { tlvType: bigint; offset: number } {
  const reader = new Reader(bytes);
  let previous = -1n;
  for (;;) {
    const offset = bytes.length - reader.remaining;
    let tlvType = 0n;
    try {
      tlvType = bigsize.read(reader);
      if (tlvType <= previous) return { tlvType, offset };
      reader.bytes(Number(bigsize.read(reader)));
      decode(payloadStream, bytes.subarray(offset, bytes.length - reader.remaining));
      previous = tlvType;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return { tlvType, offset };
    }
  }
}
