import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { RawRecord } from '../../../../protocols/wire/tlv.ts';
import type { Output } from '../../../api/contract.ts';

type RecordsView = Pick<Output<'settleinvoice'>, 'records'>;

/** Reads `<type>=<value in hex>`, which the API has checked. */
export function readRecord(text: string): RawRecord {
  const [type = '', value = ''] = text.split('=');
  return { type: BigInt(type), value: bytesOf(value.toLowerCase()) };
}

/** Returns the records that came with a payment as the API and the events show them. */
export const recordsView = (records: readonly RawRecord[]): RecordsView =>
  records.length === 0 ? {} : { records: records.map(recordView) };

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
