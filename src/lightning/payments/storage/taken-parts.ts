/**
 * Encodes the HTLCs that paid an invoice, for its column `taken_parts`. We need this copy because a part's own row is
 * deleted once its HTLC is resolved. Every paid invoice has the column, so it holds differences where those are shorter.
 */
import type { AmpPart } from '../../../../machines/invoice/amp.ts';
import type { InvoicePart, TakenPart } from '../../../../machines/invoice/invoice.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decode, encode, struct } from '../../../../protocols/wire/codec.ts';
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
  ampInHex?: string,
];

export const takenPartsText = (parts: readonly TakenPart[], createdMs: number): string =>
  JSON.stringify(
    parts.map(({ channelIndex, amountMsat, id, cltvExpiry, accepted, isLost, amp }): Entry => {
      const entry: Entry = [channelIndex, amountMsat.toString(), Number(id), cltvExpiry, null, null];
      if (accepted !== undefined) [entry[4], entry[5]] = [accepted.atMs - createdMs, cltvExpiry - accepted.blockHeight];
      if (isLost === true || amp !== undefined) entry[6] = isLost === true ? 1 : 0;
      if (amp !== undefined) entry[7] = hexOf(encode(ampPartCodec, amp));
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
  const parts = entriesOf(text).flatMap(([channelIndex, amount, id, cltvExpiry = NaN, ms, blocks, isLost, amp]) => {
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
      ...(amp !== undefined && { amp: decode(ampPartCodec, bytesOf(amp)) }),
      ...part,
    };
  });
  return parts.length === 0 ? undefined : parts;
}
