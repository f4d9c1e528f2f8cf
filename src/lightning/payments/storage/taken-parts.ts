/**
 * Encodes the HTLCs that paid an invoice, for its column `taken_parts`. We need this copy because a part's own row is
 * deleted once its HTLC is resolved. Every paid invoice has the column, so it holds differences where those are shorter.
 */
import { base64 } from '@scure/base';
import type { AmpPart } from '../../../../machines/invoice/amp.ts';
import type { InvoicePart, TakenPart } from '../../../../machines/invoice/invoice.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decode, encode, struct } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../../../../protocols/wire/tlv.ts';
import { bytes32, u32 } from '../../../../protocols/wire/types.ts';
import { InvalidValue } from '../../../common/storage/damaged-rows.ts';
import { checkColumns } from '../../../common/storage/row-reader.ts';

export const ampPartCodec = struct<AmpPart>({ paymentHash: bytes32, rootShare: bytes32, childIndex: u32 });

/** The SQL of `paidOver` and of the ledger depends on this format. Earlier versions stored only the first two items. */
type Entry = [
  channelIndex: number,
  amountMsat: string,
  id?: number,
  cltvExpiry?: number,
  msAfterCreation?: number | null,
  blocksToExpiry?: number | null,
  isLost?: 0 | 1,
  ampInHex?: string | null,
  /** A custom type makes this begin with a slash, so a payer cannot imitate `ampPartPrefix`. */
  recordsInBase64?: string,
];

export const takenPartsText = (parts: readonly TakenPart[], createdMs: number): string =>
  JSON.stringify(
    parts.map(({ channelIndex, amountMsat, id, cltvExpiry, accepted, isLost, amp, customRecords }): Entry => {
      const entry: Entry = [channelIndex, amountMsat.toString(), Number(id), cltvExpiry, null, null];
      if (accepted !== undefined) [entry[4], entry[5]] = [accepted.atMs - createdMs, cltvExpiry - accepted.blockHeight];
      if (isLost === true || amp || customRecords) entry[6] = isLost === true ? 1 : 0;
      if (amp || customRecords) entry[7] = amp ? hexOf(encode(ampPartCodec, amp)) : null;
      if (customRecords) entry[8] = base64.encode(encode(rawTlvStream, customRecords));
      return entry;
    }),
  );

/** Returns the text with which the `ampInHex` of a part with this hash begins. */
export const ampPartPrefix = (paymentHash: Uint8Array): string => `"${hexOf(paymentHash)}`;

const entriesOf = (text: string | null): Entry[] => JSON.parse(text ?? '[]') as Entry[];

/** Returns the channel and the amount of each part, which all versions have stored. */
export const readTakenAmounts = (text: string | null): Pick<InvoicePart, 'channelIndex' | 'amountMsat'>[] =>
  entriesOf(text).map(([channelIndex, amount]) => ({ channelIndex, amountMsat: BigInt(amount) }));

/** Returns undefined for an invoice that is not paid, or that was paid under an earlier version. */
export function readTakenParts(text: string | null, createdMs: number): TakenPart[] | undefined {
  const parts = entriesOf(text).flatMap((entry) => {
    const [channelIndex, amount, id, cltvExpiry = NaN, ms, blocks, isLost, amp = null, records] = entry;
    const amountMsat = BigInt(amount);
    if (id === undefined) return [];
    const accepted =
      ms === null ? undefined : { atMs: createdMs + Number(ms), blockHeight: cltvExpiry - Number(blocks) };
    const part = { channelIndex, id: BigInt(id), amountMsat, cltvExpiry };
    checkColumns({ ...part, ...accepted });
    if (![channelIndex, cltvExpiry, ms ?? 0, blocks ?? 0].every(Number.isInteger))
      throw new InvalidValue('one of its HTLCs is invalid');
    return {
      ...(accepted && { accepted }),
      ...(isLost === 1 && { isLost: true }),
      ...(amp !== null && { amp: decode(ampPartCodec, bytesOf(amp)) }),
      ...(records !== undefined && { customRecords: readRecords(records) }),
      ...part,
    };
  });
  return parts.length === 0 ? undefined : parts;
}

function readRecords(text: string): readonly RawRecord[] {
  try {
    return decode(rawTlvStream, base64.decode(text));
  } catch {
    throw new InvalidValue('the custom records of one of its HTLCs are invalid');
  }
}
