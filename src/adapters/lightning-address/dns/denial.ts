import { createHash } from 'node:crypto';
import { base32hexnopad } from '@scure/base';
import { Reader } from '../../../../protocols/wire/reader.ts';
import { TYPES, type DnsRecord } from './message.ts';
import { isBefore, isSame, isWithin, nameBytes, readName, type Name } from './names.ts';

/** RFC 9276 wants no iterations at all, and lets a validator refuse many. */
const MAX_ITERATIONS = 150;

/** Tells whether an NSEC or NSEC3 record of the zone says that neither the name nor any name below it exists. */
export function denies(record: DnsRecord, name: Name, zone: Name): boolean {
  if (record.type === TYPES.NSEC3) return isSame(record.name.slice(1), zone) && deniesByHash(record, name);
  const next = readName(new Reader(record.data));
  return !isWithin(next, name) && isBetween(record.name, name, next, isBefore);
}

/** RFC 5155, 5 and 8.8. */
function deniesByHash({ name: [owner = ''], data }: DnsRecord, name: Name): boolean {
  const reader = new Reader(data);
  const [algorithm, flags, iterations] = [reader.uint(1), reader.uint(1), reader.uint(2)];
  // The one flag, opt-out, says that names without signatures may exist in the gap.
  if (algorithm !== 1 || flags !== 0 || iterations > MAX_ITERATIONS) return false;
  const salt = reader.bytes(reader.uint(1));
  const next = reader.bytes(reader.uint(1));
  let hash = nameBytes(name);
  for (let round = 0; round <= iterations; round++) hash = createHash('sha1').update(hash).update(salt).digest();
  const label = (bytes: Uint8Array): string => base32hexnopad.encode(bytes).toLowerCase();
  return isBetween(owner, label(hash), label(next), (a, b) => a < b);
}

/** The last record of a zone points to the first, so its gap wraps around. */
function isBetween<T>(from: T, value: T, to: T, isLess: (a: T, b: T) => boolean): boolean {
  return isLess(from, to) ? isLess(from, value) && isLess(value, to) : isLess(from, value) || isLess(value, to);
}
