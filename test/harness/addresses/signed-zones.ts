/** Makes zones of the DNS that are signed from a root of the test's own. It shares no code with the validator. */
import { createHash, createPublicKey, generateKeyPairSync, sign, type KeyObject } from 'node:crypto';

const NUMBERS = { A: 1, CNAME: 5, TXT: 16, AAAA: 28, DNAME: 39, DS: 43, RRSIG: 46, NSEC: 47, DNSKEY: 48, NSEC3: 50 };
export type RecordType = keyof typeof NUMBERS;

export interface ZoneRecord {
  readonly name: string;
  readonly type: number;
  readonly data: Buffer;
}

export const u16 = (value: number): Buffer => Buffer.of(value >> 8, value);
const u32 = (value: number): Buffer => Buffer.concat([u16(value >>> 16), u16(value)]);
const labelsOf = (name: string): string[] => name.split('.').filter(Boolean);
const counted = (text: string): Buffer => Buffer.concat([Buffer.of(text.length), Buffer.from(text)]);
export const wireName = (name: string): Buffer => Buffer.concat([...labelsOf(name).map(counted), Buffer.of(0)]);
export const txt = (text: string): Buffer => Buffer.concat(text.match(/.{1,255}/g)!.map(counted));
export const unsigned = (name: string, type: RecordType, data: Buffer): ZoneRecord => ({
  name,
  type: NUMBERS[type],
  data,
});
export const wireRecord = ({ name, type, data }: ZoneRecord): Buffer =>
  Buffer.concat([wireName(name), u16(type), u16(1), u32(60), u16(data.length), data]);

const rsa = (modulusLength: number) => () => generateKeyPairSync('rsa', { modulusLength });
const curve = (namedCurve: string) => () => generateKeyPairSync('ec', { namedCurve });

const ALGORITHMS = {
  'RSA with SHA-1': { number: 5, hash: 'sha1', make: rsa(1_024) },
  'RSA of 768 bits': { number: 8, hash: 'sha256', make: rsa(768) },
  'RSA with SHA-256': { number: 8, hash: 'sha256', make: rsa(1_024) },
  'RSA with SHA-512': { number: 10, hash: 'sha512', make: rsa(1_024) },
  'P-256': { number: 13, hash: 'sha256', make: curve('P-256') },
  'P-384': { number: 14, hash: 'sha384', make: curve('P-384') },
  Ed25519: { number: 15, hash: null, make: () => generateKeyPairSync('ed25519') },
};
export type Algorithm = keyof typeof ALGORITHMS;

export class Zone {
  readonly name: string;
  readonly #algorithm: (typeof ALGORITHMS)[Algorithm];
  readonly #secret: KeyObject;
  readonly key: Buffer;
  readonly #tag: number;

  constructor(name: string, algorithm: Algorithm = 'P-256', flags = 257) {
    this.name = name;
    this.#algorithm = ALGORITHMS[algorithm];
    const { privateKey, publicKey } = this.#algorithm.make();
    this.#secret = privateKey;
    // The JWK is made from a copy, since that of a generated key can freeze the process: see `generateJwk`.
    const copy = createPublicKey(publicKey.export({ type: 'spki', format: 'pem' }));
    const { e, n, x, y } = copy.export({ format: 'jwk' });
    const parts = [e, n, x, y].map((part = '') => Buffer.from(part, 'base64url'));
    this.key = Buffer.concat([
      u16(flags),
      Buffer.of(3, this.#algorithm.number, ...(e ? [parts[0]!.length] : [])),
      ...parts,
    ]);
    const sum = this.key.reduce((total, byte, index) => total + (index & 1 ? byte : byte << 8), 0);
    this.#tag = (sum + (sum >> 16)) % 65_536;
  }

  get #digest(): Buffer {
    return createHash('sha256').update(wireName(this.name)).update(this.key).digest();
  }

  /** The setting `addresses.trust_anchors` names a root so. */
  get anchor(): string {
    return `${this.#tag} ${this.#algorithm.number} 2 ${this.#digest.toString('hex')}`;
  }

  /** Returns the zone's signed key, and the record by which `parent` vouches for it. */
  keys(parent?: Zone): ZoneRecord[] {
    const ds = Buffer.concat([u16(this.#tag), Buffer.of(this.#algorithm.number, 2), this.#digest]);
    return [...this.signed(this.name, 'DNSKEY', [this.key]), ...(parent?.signed(this.name, 'DS', [ds]) ?? [])];
  }

  /** Returns records with their signature, which holds from yesterday to tomorrow. `as` is a name that a wildcard answers. */
  signed(name: string, type: RecordType, data: readonly Buffer[], as = name): ZoneRecord[] {
    const { number, hash } = this.#algorithm;
    const now = Math.floor(Date.now() / 1_000);
    const labels = labelsOf(name).filter((label) => label !== '*').length;
    const times = [60, now + 86_400, now - 86_400].map(u32);
    const head = Buffer.concat([
      u16(NUMBERS[type]),
      Buffer.of(number, labels),
      ...times,
      u16(this.#tag),
      wireName(this.name),
    ]);
    const covered = data.toSorted(Buffer.compare).map((each) => wireRecord(unsigned(name, type, each)));
    const signature = sign(hash, Buffer.concat([head, ...covered]), { key: this.#secret, dsaEncoding: 'ieee-p1363' });
    return [...data.map((each) => unsigned(as, type, each)), unsigned(as, 'RRSIG', Buffer.concat([head, signature]))];
  }
}

/** Returns a root, its zone `test` and the zone `shop.test`, with the records that lead from the root to the shop. */
export function shopZones(shop = new Zone('shop.test')) {
  const [root, top] = [new Zone(''), new Zone('test')];
  return { root, top, shop, chain: [...root.keys(), ...top.keys(root), ...shop.keys(top)] };
}

/** BIP 353 keeps the record of `name@shop.test` under this name. */
export const recordName = (name: string): string => `${name}.user._bitcoin-payment.shop.test`;
