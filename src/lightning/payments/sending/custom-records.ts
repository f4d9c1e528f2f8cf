import { isCustomType } from '../../../../protocols/onion/payload.ts';
import { encode } from '../../../../protocols/wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../../../../protocols/wire/tlv.ts';
import { PaymentError } from '../errors.ts';

/**
 * The maximum total size of a payment's custom records, including types and lengths. An onion has 1,300 bytes for all
 * hops (BOLT 4, "Packet Structure"), and the payee's amount, expiry and HMAC take at least 40. The router allows only as
 * many hops as fit beside the records.
 */
export const MAX_CUSTOM_BYTES = 1_260;

const MAX_TYPE = 0xffff_ffff_ffff_ffffn;

/** Throws `PaymentError` `records_invalid` unless a payment can carry the records. */
export function checkCustomRecords(records: readonly RawRecord[], maxBytes = MAX_CUSTOM_BYTES): void {
  const seen = new Set<bigint>();
  for (const { type } of records) {
    if (!isCustomType(type) || type > MAX_TYPE)
      throw invalid(`expected a custom record type of 65536 or above, other than the keysend type, got ${type}`);
    if (seen.has(type)) throw invalid(`expected one record of each type, got several of type ${type}`);
    seen.add(type);
  }
  const numBytes = encode(rawTlvStream, sorted(records)).length;
  if (numBytes > maxBytes) throw invalid(`expected records of at most ${maxBytes} bytes in total, got ${numBytes}`);
}

const sorted = (records: readonly RawRecord[]): RawRecord[] => [...records].sort((a, b) => (a.type < b.type ? -1 : 1));

const invalid = (message: string): PaymentError => new PaymentError('records_invalid', message);
