/** Writes questions and reads answers of the DNS (RFC 1035, 4.1). */
import { WireError } from '../../../../protocols/wire/errors.ts';
import { Reader } from '../../../../protocols/wire/reader.ts';
import { Writer } from '../../../../protocols/wire/writer.ts';
import { isSame, nameBytes, readName, type Name } from './names.ts';

export const TYPES = {
  A: 1,
  CNAME: 5,
  TXT: 16,
  AAAA: 28,
  DNAME: 39,
  DS: 43,
  RRSIG: 46,
  NSEC: 47,
  DNSKEY: 48,
  NSEC3: 50,
};
export const CLASS_INTERNET = 1;

export interface DnsRecord {
  readonly name: Name;
  readonly type: number;
  /** The data is in the form that signatures cover (RFC 4034, 6.2). */
  readonly data: Uint8Array;
}

/** Asks for the records of a name, with their aliases and signatures. A name that does not exist has none. */
export type Ask = (name: Name, type: number) => Promise<readonly DnsRecord[]>;

export const recordsAt = (records: readonly DnsRecord[], name: Name, type: number): DnsRecord[] =>
  records.filter((record) => record.type === type && isSame(record.name, name));

/** The resolver is to find the answer, and to give it even if it doubts its signatures: this node checks them. */
const RECURSION_DESIRED = 0x0100;
const CHECKING_DISABLED = 0x0010;
/** A record of this type asks for signatures (RFC 6891 and RFC 3225). */
const OPT = 41;
const DNSSEC_OK = 0x8000;
/** Work grows with the square of the records. An honest answer has a few dozen. */
const MAX_RECORDS = 256;

/** The id is zero, since each question has a TCP connection of its own. A datagram gets another. */
export function encodeQuestion(name: Name, type: number): Uint8Array {
  const writer = new Writer();
  for (const word of [0, RECURSION_DESIRED | CHECKING_DISABLED, 1, 0, 0, 1]) writer.uint(word, 2);
  writer.bytes(nameBytes(name));
  for (const word of [type, CLASS_INTERNET]) writer.uint(word, 2);
  writer.bytes(nameBytes([]));
  for (const word of [OPT, 1_232, 0, DNSSEC_OK, 0]) writer.uint(word, 2);
  return writer.finish();
}

/** Returns the response code and the records of the answer and authority sections. Throws `WireError`. */
export function decodeAnswer(message: Uint8Array): { readonly code: number; readonly records: DnsRecord[] } {
  const reader = new Reader(message);
  const jump = (offset: number): Reader => new Reader(message.subarray(offset));
  const [, flags = 0, questions = 0, answers = 0, authorities = 0] = Array.from({ length: 6 }, () => reader.uint(2));
  if (questions + answers + authorities > MAX_RECORDS) throw new WireError('wire_too_long', 'too many records');
  for (let index = 0; index < questions; index++) {
    readName(reader, jump);
    reader.bytes(4);
  }
  const records: DnsRecord[] = [];
  for (let index = 0; index < answers + authorities; index++) {
    const name = readName(reader, jump);
    const [type, recordClass] = [reader.uint(2), reader.uint(2), reader.uint(4)];
    const body = reader.section(reader.uint(2));
    const data = type === TYPES.CNAME || type === TYPES.DNAME ? nameBytes(readName(body, jump)) : body.rest();
    if (recordClass === CLASS_INTERNET) records.push({ name, type, data });
  }
  return { code: flags & 0xf, records };
}
