/** Reads the keys and signatures of DNSSEC, and checks one signature (RFC 4034). */
import { createHash, createPublicKey, verify, type webcrypto } from 'node:crypto';
import { Reader } from '../../../../protocols/wire/reader.ts';
import { Writer } from '../../../../protocols/wire/writer.ts';
import { CLASS_INTERNET, type DnsRecord } from './message.ts';
import { ending, nameBytes, readName, type Name } from './names.ts';

/** An RRSIG record signs all records of one name and type. */
export interface Signature {
  readonly type: number;
  readonly algorithm: number;
  /** The name that was signed has so many labels, without the `*` of a wildcard. */
  readonly labels: number;
  readonly originalTtl: number;
  readonly expiration: number;
  readonly inception: number;
  readonly keyTag: number;
  readonly signer: Name;
  /** The signature covers these bytes of its own record. */
  readonly head: Uint8Array;
  readonly value: Uint8Array;
}

export function readSignature(data: Uint8Array): Signature {
  const reader = new Reader(data);
  const fields = {
    type: reader.uint(2),
    algorithm: reader.uint(1),
    labels: reader.uint(1),
    originalTtl: reader.uint(4),
    expiration: reader.uint(4),
    inception: reader.uint(4),
    keyTag: reader.uint(2),
    signer: readName(reader),
  };
  return { ...fields, head: Buffer.concat([data.subarray(0, 18), nameBytes(fields.signer)]), value: reader.rest() };
}

/** The times have 32 bits and wrap around (RFC 4034, 3.1.5). */
export function isCurrent({ inception, expiration }: Signature, nowMs: number): boolean {
  const now = Math.floor(nowMs / 1_000);
  return ((now - inception) | 0) >= 0 && ((expiration - now) | 0) >= 0;
}

/** Returns the checksum by which signatures and DS records name the data of a DNSKEY record (RFC 4034, appendix B). */
export function keyTagOf(key: Uint8Array): number {
  const sum = key.reduce((total, byte, index) => total + (index % 2 === 0 ? byte * 256 : byte), 0);
  return (sum + (sum >>> 16)) & 0xffff;
}

const ZONE_KEY = 0x0100;
const REVOKED = 0x0080;

/** Tells whether a key may have made the signature: it is a zone's, is not revoked, and has that tag and algorithm. */
export function mayHaveSigned(key: Uint8Array, { algorithm, keyTag }: Signature): boolean {
  const reader = new Reader(key);
  const isForZone = (reader.uint(2) & (ZONE_KEY | REVOKED)) === ZONE_KEY && reader.uint(1) === 3;
  return isForZone && reader.uint(1) === algorithm && keyTagOf(key) === keyTag;
}

const DIGESTS: Readonly<Record<number, string>> = { 2: 'sha256', 4: 'sha384' };

/** Tells whether the data of a DS record names this key of the zone (RFC 4034, 5.1.4). */
export function isKeyOf(ds: Uint8Array, zone: Name, key: Uint8Array): boolean {
  const reader = new Reader(ds);
  const [keyTag, algorithm, digest] = [reader.uint(2), reader.uint(1), DIGESTS[reader.uint(1)]];
  if (digest === undefined || algorithm !== key[3] || keyTag !== keyTagOf(key)) return false;
  return createHash(digest).update(nameBytes(zone)).update(key).digest().equals(reader.rest());
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64url');

/** RFC 3110, 2. Longer exponents are not used, and would make a check slow. */
function rsaKey(key: Uint8Array): webcrypto.JsonWebKey {
  const end = 1 + (key[0] ?? 0);
  if (end < 2 || end > 9) throw new RangeError('the exponent is too long');
  return { kty: 'RSA', e: base64(key.subarray(1, end)), n: base64(key.subarray(end)) };
}

/** RFC 6605, 4. */
const curveKey = (crv: string, key: Uint8Array): webcrypto.JsonWebKey => ({
  kty: 'EC',
  crv,
  x: base64(key.subarray(0, key.length / 2)),
  y: base64(key.subarray(key.length / 2)),
});

/** BIP 353 forbids the algorithms that use SHA-1. */
const ALGORITHMS: Readonly<Record<number, { hash: string | null; jwk(key: Uint8Array): webcrypto.JsonWebKey }>> = {
  8: { hash: 'sha256', jwk: rsaKey },
  10: { hash: 'sha512', jwk: rsaKey },
  13: { hash: 'sha256', jwk: (key) => curveKey('P-256', key) },
  14: { hash: 'sha384', jwk: (key) => curveKey('P-384', key) },
  15: { hash: null, jwk: (key) => ({ kty: 'OKP', crv: 'Ed25519', x: base64(key) }) },
};

/** BIP 353 gives the lower limit, and RFC 5702 the upper one. */
const RSA_BITS = { least: 1_024, most: 4_096 };

/** Tells whether the key has signed these records, which are all of one name and type. */
export function hasSigned(key: Uint8Array, signature: Signature, records: readonly DnsRecord[]): boolean {
  const algorithm = ALGORITHMS[signature.algorithm];
  if (algorithm === undefined) return false;
  try {
    const publicKey = createPublicKey({ format: 'jwk', key: algorithm.jwk(key.subarray(4)) });
    const bits = publicKey.asymmetricKeyDetails?.modulusLength;
    if (bits !== undefined && (bits < RSA_BITS.least || bits > RSA_BITS.most)) return false;
    const signed = signedBytes(signature, records);
    return verify(algorithm.hash, signed, { key: publicKey, dsaEncoding: 'ieee-p1363' }, signature.value);
  } catch {
    return false;
  }
}

/** RFC 4035, 5.3.2. */
function signedBytes({ head, labels, type, originalTtl }: Signature, records: readonly DnsRecord[]): Uint8Array {
  const writer = new Writer();
  writer.bytes(head);
  let previous: Uint8Array | undefined;
  for (const { name, data } of records.toSorted((a, b) => Buffer.compare(a.data, b.data))) {
    if (previous !== undefined && Buffer.compare(previous, data) === 0) continue;
    previous = data;
    writer.bytes(nameBytes(labels < name.length ? ['*', ...ending(name, labels)] : name));
    writer.uint(type, 2);
    writer.uint(CLASS_INTERNET, 2);
    writer.uint(originalTtl, 4);
    writer.uint(data.length, 2);
    writer.bytes(data);
  }
  return writer.finish();
}
