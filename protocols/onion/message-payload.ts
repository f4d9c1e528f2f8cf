/**
 * Encodes and decodes `onionmsg_tlv`, the per-hop payload of an onion message (BOLT 4, "The `onion_message` Message").
 */
import { decode, encode } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { rawTlvStream, type RawRecord } from '../wire/tlv.ts';
import { blindedPath, type BlindedPath } from './blinded-path.ts';

const REPLY_PATH = 2n;
const ENCRYPTED_DATA = 4n;

/** A record with this type number or a higher one is message content, meant for the final node. */
export const FIRST_CONTENT_TYPE = 64n;

/** The content types that BOLT 4 defines. Any other even content type is rejected. */
export const CONTENT_TYPES = { invoiceRequest: 64n, invoice: 66n, invoiceError: 68n } as const;

const KNOWN_TYPES: ReadonlySet<bigint> = new Set([REPLY_PATH, ENCRYPTED_DATA, ...Object.values(CONTENT_TYPES)]);

export interface MessagePayload {
  readonly encryptedData: Uint8Array;
  readonly replyPath?: BlindedPath | undefined;
  /** All records other than the encrypted data and the reply path. */
  readonly records: readonly RawRecord[];
}

/** Throws `WireError` if two records have the same type. */
export function encodeMessagePayload({ encryptedData, replyPath, records }: MessagePayload): Uint8Array {
  const all = [{ type: ENCRYPTED_DATA, value: encryptedData }, ...records];
  if (replyPath !== undefined) all.push({ type: REPLY_PATH, value: encode(blindedPath, replyPath) });
  return encode(
    rawTlvStream,
    all.sort((a, b) => (a.type < b.type ? -1 : 1)),
  );
}

/**
 * Decodes an onion message's per-hop payload. Throws `WireError` if the bytes are not a valid TLV stream, have an
 * unknown even record, or lack `encrypted_recipient_data`.
 */
export function decodeMessagePayload(bytes: Uint8Array): MessagePayload {
  const all = decode(rawTlvStream, bytes);
  const unknown = all.find(({ type }) => type % 2n === 0n && !KNOWN_TYPES.has(type));
  if (unknown !== undefined) {
    throw new WireError('wire_unknown_even_tlv', `TLV type ${unknown.type} is even and not known`);
  }
  const encryptedData = all.find(({ type }) => type === ENCRYPTED_DATA)?.value;
  if (encryptedData === undefined) throw new WireError('wire_bad_value', 'expected encrypted_recipient_data, got none');
  const replyPath = all.find(({ type }) => type === REPLY_PATH)?.value;
  return {
    encryptedData,
    replyPath: replyPath && decode(blindedPath, replyPath),
    records: all.filter(({ type }) => type !== ENCRYPTED_DATA && type !== REPLY_PATH),
  };
}
