import { createHash } from 'node:crypto';
import { base32hexnopad } from '@scure/base';
import { Reader } from '../../../../protocols/wire/reader.ts';
import { AddressError } from '../../../lightning/payments/addresses/errors.ts';
import { recordsAt, TYPES, type Ask, type DnsRecord } from './message.ts';
import { ending, isBefore, isSame, isWithin, nameBytes, readName, showName, type Name } from './names.ts';
import { hasSigned, isCurrent, isKeyOf, mayHaveSigned, readSignature, type Signature } from './signatures.ts';

/** A zone can offer many signatures, DS records and gaps, to keep a validator busy. Each one that is read is a check. */
const MAX_CHECKS = 100;

/**
 * Proves records by a chain of signatures from the root's keys (RFC 4035, 5). The resolver only carries the records, and
 * need not be trusted. A validator serves one look-up.
 */
export class Validator {
  readonly #ask: Ask;
  readonly #anchors: readonly Uint8Array[];
  readonly #nowMs: number;
  readonly #zones: { readonly zone: Name; readonly keys: readonly Uint8Array[] }[] = [];
  #checks = 0;

  /** The anchors are the data of DS records for the root's keys. */
  constructor(ask: Ask, anchors: readonly Uint8Array[], nowMs: number) {
    this.#ask = ask;
    this.#anchors = anchors;
    this.#nowMs = nowMs;
  }

  /** Returns the data of the answer's records of this name and type. Throws `AddressError` unless they are proven. */
  async proven(answer: readonly DnsRecord[], name: Name, type: number): Promise<Uint8Array[]> {
    const records = recordsAt(answer, name, type);
    const signatures = records.length === 0 ? [] : signaturesOf(answer, name, type);
    if (signatures.length === 0) {
      throw unproven(
        type === TYPES.DS
          ? `the parent zone of ${showName(name)} has no usable DS record for it`
          : `${showName(name)} is not signed`,
      );
    }
    for (const signature of signatures) {
      // The zone above signs a DS record. So each step leads towards the root.
      if (!isWithin(name, signature.signer) || (type === TYPES.DS && isSame(name, signature.signer))) continue;
      const keys = await this.#keysOf(signature.signer);
      if (!this.#holds(signature, keys, records)) continue;
      // Another signature of the zone would need the same gap.
      if (isFromWildcard(name, signature) && !this.#wildcardApplies(answer, name, signature, keys)) break;
      return records.map(({ data }) => data);
    }
    throw this.#badSignatures(name, signatures);
  }

  /** Returns the keys of a zone, signed by one for which the zone above vouches. */
  async #keysOf(zone: Name): Promise<readonly Uint8Array[]> {
    const known = this.#zones.find((each) => isSame(each.zone, zone));
    if (known !== undefined) return known.keys;
    const vouchers =
      zone.length === 0 ? this.#anchors : await this.proven(await this.#ask(zone, TYPES.DS), zone, TYPES.DS);
    const answer = await this.#ask(zone, TYPES.DNSKEY);
    const records = recordsAt(answer, zone, TYPES.DNSKEY);
    const keys = records.map(({ data }) => data);
    this.#count(vouchers.length);
    const vouched = keys.filter((key) => vouchers.some((ds) => isKeyOf(ds, zone, key)));
    if (vouched.length === 0) {
      const voucher = zone.length === 0 ? 'the trust anchors (addresses.trust_anchors) name' : 'the parent zone names';
      throw unproven(`${showName(zone)} has no key that ${voucher}`);
    }
    const signatures = signaturesOf(answer, zone, TYPES.DNSKEY).filter(({ signer }) => isSame(signer, zone));
    if (!signatures.some((each) => this.#holds(each, vouched, records))) throw this.#badSignatures(zone, signatures);
    this.#zones.push({ zone, keys });
    return keys;
  }

  /** RFC 4035, 5.3.1. */
  #holds(signature: Signature, keys: readonly Uint8Array[], records: readonly DnsRecord[]): boolean {
    const { labels, signer } = signature;
    if (labels < signer.length || records.some(({ name }) => labels > name.length)) return false;
    if (!isCurrent(signature, this.#nowMs)) return false;
    const candidates = keys.filter((key) => mayHaveSigned(key, signature));
    this.#count(Math.max(1, candidates.length));
    return candidates.some((key) => hasSigned(key, signature, records));
  }

  #count(checks: number): void {
    this.#checks += checks;
    if (this.#checks > MAX_CHECKS) throw unproven(`it takes more than ${MAX_CHECKS} checks`);
  }

  /** A wildcard's record holds only for a name that the zone does not have, which the zone must say (RFC 4035, 5.3.4). */
  #wildcardApplies(
    answer: readonly DnsRecord[],
    name: Name,
    wildcard: Signature,
    keys: readonly Uint8Array[],
  ): boolean {
    const zone = wildcard.signer;
    const nextCloser = ending(name, wildcard.labels + 1);
    const gaps = answer.filter((each) => [TYPES.NSEC, TYPES.NSEC3].includes(each.type) && isWithin(each.name, zone));
    this.#count(gaps.length);
    const gap = gaps.find((each) => denies(each, nextCloser, zone));
    if (gap === undefined) return false;
    return signaturesOf(answer, gap.name, gap.type).some(
      (each) => isSame(each.signer, zone) && !isFromWildcard(gap.name, each) && this.#holds(each, keys, [gap]),
    );
  }

  #badSignatures(name: Name, signatures: readonly Signature[]): AddressError {
    if (signatures.length > 0 && !signatures.some((each) => isCurrent(each, this.#nowMs))) {
      return unproven(`the signatures of ${showName(name)} are out of date, or this machine's clock is wrong`);
    }
    return unproven(`the signatures of ${showName(name)} are wrong, incomplete or too weak`);
  }
}

const signaturesOf = (answer: readonly DnsRecord[], name: Name, type: number): Signature[] =>
  recordsAt(answer, name, TYPES.RRSIG)
    .map(({ data }) => readSignature(data))
    .filter((signature) => signature.type === type);

const isFromWildcard = (name: Name, { labels }: Signature): boolean => labels < name.length - (name[0] === '*' ? 1 : 0);

const unproven = (reason: string): AddressError =>
  new AddressError('address_unproven', `DNSSEC does not prove the address: ${reason}`);

/** RFC 9276 wants no iterations at all, and lets a validator refuse many. */
const MAX_ITERATIONS = 150;

/** Tells whether an NSEC or NSEC3 record of the zone says that neither the name nor any name below it exists. */
function denies(record: DnsRecord, name: Name, zone: Name): boolean {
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
