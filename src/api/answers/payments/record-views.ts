import { z } from 'zod';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { RawRecord } from '../../../../protocols/wire/tlv.ts';
import { PODCAST_TYPE } from '../../../lightning/payments/tips/podcast-record.ts';
import type { Output } from '../../contract.ts';

type RecordsView = Pick<Output<'settleinvoice'>, 'records' | 'message'>;

/** Wallets put the text that goes with a keysend payment into this record. */
const MESSAGE_TYPE = 34_349_334n;
const boost = z.object({ message: z.string().min(1) });

/** Reads `<type>=<value in hex>`, which the API has checked. */
export function readRecord(text: string): RawRecord {
  const [type = '', value = ''] = text.split('=');
  return { type: BigInt(type), value: bytesOf(value.toLowerCase()) };
}

/** Returns the records that came with a payment as the API and the events show them. */
export function recordsView(raw: readonly RawRecord[]): RecordsView {
  if (raw.length === 0) return {};
  const records = raw.map(recordView);
  const textIn = (wanted: bigint): string | undefined => records.find(({ type }) => type === wanted)?.text;
  const message = textIn(MESSAGE_TYPE) ?? boostMessage(textIn(PODCAST_TYPE));
  return { records, ...(message !== undefined && { message }) };
}

/** bLIP 10, "Fields": a podcast's record is JSON, which may have a `message`. */
function boostMessage(json: string | undefined): string | undefined {
  try {
    return json && boost.parse(JSON.parse(json)).message.toWellFormed();
  } catch {
    return undefined;
  }
}

function recordView({ type, value }: RawRecord): NonNullable<RecordsView['records']>[number] {
  const text = textOf(value);
  return { type, hex: hexOf(value), ...(text !== undefined && { text }) };
}

/** Returns the text that the bytes are in UTF-8. Undefined if they are no text, or have control characters. */
export function textOf(value: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(value);
    return text === '' || /[^\P{Cc}\t\r\n]/u.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}
