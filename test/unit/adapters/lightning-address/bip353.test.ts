/** Looks up names of BIP 353 at a resolver on loopback, which may lie. */
// @module-tag long
import { createHash } from 'node:crypto';
import { base32hexnopad } from '@scure/base';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { writeOffer } from '../../../../protocols/offer/offer.ts';
import { AddressResolver, MAX_LOOK_UPS } from '../../../../src/adapters/lightning-address/address-resolver.ts';
import { ROOT_ANCHORS } from '../../../../src/adapters/lightning-address/dns/trust-anchors.ts';
import { systemClock, type Clock } from '../../../../src/common/runtime/clock.ts';
import { noAddresses } from '../../../../src/lightning/payments/addresses/addresses.ts';
import { AddressError } from '../../../../src/lightning/payments/addresses/errors.ts';
import { answerTo, startResolver } from '../../../harness/addresses/servers.ts';
import {
  recordName,
  shopZones,
  txt,
  u16,
  unsigned,
  wireName,
  Zone,
  type Algorithm,
  type ZoneRecord,
} from '../../../harness/addresses/signed-zones.ts';
import { coffee, payablePath } from '../../protocols/offer/samples.ts';

const OFFER = writeOffer({ ...coffee, offerPaths: [payablePath.path] });
const LINK = txt(`bitcoin:?lno=${OFFER}`);
const FORGED = txt(`bitcoin:?lno=${writeOffer(coffee)}`);
const BOB = recordName('bob');
const FOUND = { offer: OFFER, bip353Name: { name: 'bob', domain: 'shop.test' } };
const { root, top, shop, chain } = shopZones();
const bob = shop.signed(BOB, 'TXT', [LINK]);

async function resolverAt(
  answer: (question: Buffer) => Buffer | undefined,
  anchors = [root.anchor],
  clock: Clock = systemClock,
) {
  const { port, close } = await startResolver(answer);
  onTestFinished(close);
  const resolver = { type: 'ipv4', host: '127.0.0.1', port } as const;
  return new AddressResolver({ resolver, trustAnchors: anchors, privateHosts: [], clock });
}

/** Returns what the address leads to, or the error as text. */
const outcome = (resolver: AddressResolver, code = '₿bob@shop.test'): Promise<unknown> =>
  resolver.resolve(code, {}).catch((error: AddressError) => `${error.code}: ${error.message}`);

const lookUp = async (records: readonly ZoneRecord[], code?: string): Promise<unknown> =>
  outcome(await resolverAt((question) => answerTo(question, records)), code);

const signedBy = (zone: Zone) => [
  ...root.keys(),
  ...top.keys(root),
  ...zone.keys(top),
  ...zone.signed(BOB, 'TXT', [LINK]),
];

describe('a signed record', () => {
  it.each<Algorithm>(['RSA with SHA-256', 'RSA with SHA-512', 'P-256', 'P-384', 'Ed25519'])(
    'is proven by %s',
    async (algorithm) => {
      expect(await lookUp(signedBy(new Zone('shop.test', algorithm)), 'bob@shop.test')).toEqual(FOUND);
    },
  );

  it('is found beside other text, in any order and case', async () => {
    const records = shop.signed(BOB, 'TXT', [txt('v=spf1'), txt(`BITCOIN:?LNO=${OFFER.toUpperCase()}`), txt('a')]);
    const shouted = records.map((record) => ({ ...record, name: BOB.replace('bob', 'BoB') }));
    const all = (question: Buffer) =>
      question.includes('bob')
        ? answerTo(Buffer.from(question.toString('latin1').replace('bob', 'BoB'), 'latin1'), shouted)
        : answerTo(question, chain);
    expect(await outcome(await resolverAt(all))).toEqual(FOUND);
  });

  it('is reached through a CNAME and a DNAME into another zone', async () => {
    const bank = new Zone('bank.test');
    const aliases = [
      ...shop.signed(BOB, 'CNAME', [wireName('b.old.shop.test')]),
      ...shop.signed('old.shop.test', 'DNAME', [wireName('bank.test')]),
    ];
    expect(
      await lookUp([...chain, ...aliases, ...bank.keys(top), ...bank.signed('b.bank.test', 'TXT', [LINK])]),
    ).toEqual(FOUND);
  });

  it.each([
    ['two links', [LINK, FORGED], 'address_bad_answer: bob@shop.test has several records'],
    ['only an address on chain', [txt('bitcoin:bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4')], 'address_unusable'],
    ['a parameter that it requires', [txt(`bitcoin:?lno=${OFFER}&req-more=1`)], 'address_unusable'],
  ])('is refused with %s', async (_, data, message) => {
    expect(await lookUp([...chain, ...shop.signed(BOB, 'TXT', data)], 'bob@shop.test')).toContain(message);
  });
});

describe('a record is not proven, and no web server is asked in its place,', () => {
  const thief = new Zone('shop.test');
  const neighbour = new Zone('hop.test');
  const above = [...root.keys(), ...top.keys(root)];
  const vouching = shop.keys(top).slice(2);
  const stolen = thief.signed(BOB, 'TXT', [FORGED]);

  it.each<[string, () => ZoneRecord[], string]>([
    ['without a signature', () => [...chain, bob[0]!], 'is not signed'],
    ['with other text', () => [...chain, unsigned(BOB, 'TXT', FORGED), bob[1]!], 'are wrong'],
    ['with a record left out', () => [...chain, ...shop.signed(BOB, 'TXT', [FORGED, LINK]).slice(1)], 'are wrong'],
    [
      'with the signature of another name',
      () => [...chain, ...shop.signed(recordName('eve'), 'TXT', [FORGED], BOB)],
      'are wrong',
    ],
    [
      'if another zone signs it',
      () => [...chain, ...neighbour.keys(top), ...neighbour.signed(BOB, 'TXT', [FORGED])],
      'are wrong',
    ],
    ['if the zone above vouches for nothing', () => [...above, ...thief.keys(), ...stolen], 'has no usable DS record'],
    ['if the zone vouches for itself', () => [...above, ...thief.keys(thief), ...stolen], 'are wrong'],
    ['with a key that is not vouched for', () => [...above, ...vouching, ...thief.keys(), ...stolen], 'has no key'],
    [
      'with a key that is smuggled in',
      () => [...above, ...vouching, ...thief.signed('shop.test', 'DNSKEY', [shop.key, thief.key]), ...stolen],
      'are wrong',
    ],
    [
      'behind an alias that is not signed',
      () => [...chain, unsigned(BOB, 'CNAME', wireName('e.shop.test')), ...shop.signed('e.shop.test', 'TXT', [FORGED])],
      'is not signed',
    ],
    ['by SHA-1', () => signedBy(new Zone('shop.test', 'RSA with SHA-1')), 'too weak'],
    ['by a short key', () => signedBy(new Zone('shop.test', 'RSA of 768 bits')), 'too weak'],
    ['by a revoked key', () => signedBy(new Zone('shop.test', 'P-256', 257 + 128)), 'are wrong'],
    [
      'after 100 wrong signatures',
      () => [...chain, ...Array.from({ length: 100 }, () => shop.signed(BOB, 'TXT', [FORGED])[1]!), ...bob],
      'more than 100 checks',
    ],
  ])('%s', async (_, records, reason) => {
    expect(await lookUp(records(), 'bob@shop.test')).toMatch(new RegExp(`^address_unproven: .*${reason}`));
  });

  const honest = (question: Buffer) => answerTo(question, [...chain, ...bob]);

  it("under another root than the Internet's", async () => {
    expect(await outcome(await resolverAt(honest, ROOT_ANCHORS))).toContain(
      'the root has no key that the trust anchors',
    );
  });

  it.each([-2, 2])('%i days from now', async (days) => {
    const clock = { ...systemClock, now: () => Date.now() + days * 86_400_000 };
    expect(await outcome(await resolverAt(honest, undefined, clock))).toContain('out of date');
  });
});

describe('a wildcard', () => {
  const wildcard = [...chain, ...shop.signed(recordName('*'), 'TXT', [LINK], BOB)];
  const nsec = (from: string, to: string, zone = shop) =>
    zone.signed(recordName(from), 'NSEC', [wireName(recordName(to))]);
  const hash = createHash('sha1').update(wireName(BOB)).digest();
  const [low, high] = [Buffer.alloc(20), Buffer.alloc(20, 255)];
  const nsec3 = (from: Buffer, to: Buffer, flags = 0) =>
    shop.signed(`${base32hexnopad.encode(from).toLowerCase()}.shop.test`, 'NSEC3', [
      Buffer.concat([Buffer.of(1, flags), u16(0), Buffer.of(0, 20), to]),
    ]);

  it.each([
    ['NSEC', nsec('*', 'carol')],
    ['the last NSEC of the zone', shop.signed(recordName('alice'), 'NSEC', [wireName('shop.test')])],
    ['NSEC3', nsec3(low, high)],
  ])('holds where %s shows that the name has no record of its own', async (_, gap) => {
    expect(await lookUp([...wildcard, ...gap])).toEqual(FOUND);
  });

  it.each([
    ['nothing', []],
    ['a gap that is not signed', nsec('*', 'carol').slice(0, 1)],
    ['a gap of another zone', nsec('*', 'carol', top)],
    ['a gap that was moved', shop.signed(recordName('*'), 'NSEC', [wireName(recordName('*'))], recordName('alice'))],
    ['a gap that ends at the name', nsec('alice', 'bob')],
    ['a gap that ends below the name', nsec('alice', 'x.bob')],
    ['a gap that begins at the name', nsec('bob', 'carol')],
    ['a gap of hashes that ends at the name', nsec3(low, hash)],
    ['a gap with opt-out', nsec3(low, high, 1)],
  ])('does not hold with %s', async (_, gap) => {
    expect(await lookUp([...wildcard, ...gap])).toContain('address_unproven');
  });

  it('is given up after 100 gaps, each of which may cost 151 hashes', async () => {
    const others = Array.from({ length: 100 }, () => nsec3(low, hash)[0]!);
    expect(await lookUp([...wildcard, ...others, ...nsec3(low, high)])).toContain('more than 100 checks');
  });
});

describe('a look-up', () => {
  it('names the setting if there is no resolver', async () => {
    await expect(noAddresses.resolve('bob@shop.test', {})).rejects.toThrow('addresses.resolver is not set');
  });

  it('says that a name has no record', async () => {
    expect(await lookUp(chain)).toContain('address_unknown: shop.test has no BIP 353 record for bob');
  });

  it('ends at a circle of aliases or of pointers, and at an error of the resolver', async () => {
    const head = (flags: number) => Buffer.concat([0, flags, 0, 1, 0, 0].map(u16));
    expect(await lookUp([unsigned(BOB, 'CNAME', wireName(BOB))])).toContain('more than 8 aliases');
    expect(await outcome(await resolverAt(() => Buffer.concat([head(0x8180), u16(0xc00c)])))).toContain(
      'a bad pointer',
    );
    const failing = await resolverAt(() => Buffer.concat([0, 0x8182, 0, 0, 0, 0].map(u16)));
    expect(await outcome(failing, 'bob@shop.test')).toContain('address_unreachable: the resolver cannot look up bob.');
  });

  it('ends when its time is over, and only a few wait at once', async () => {
    const timers: (() => void)[] = [];
    const clock: Clock = { now: Date.now, setTimer: (_, callback) => (timers.push(callback), () => {}) };
    const resolver = await resolverAt(() => undefined, undefined, clock);
    const waiting = Array.from({ length: MAX_LOOK_UPS }, () => outcome(resolver));
    expect(await outcome(resolver)).toContain('are being looked up already');
    for (const timer of timers) timer();
    for (const each of waiting) expect(await each).toContain('timed out');
  });

  it('gives the signed offer or a typed error, whichever byte of an answer is damaged', async () => {
    let damage = { question: 0, place: 0, byte: 0 };
    const resolver = await resolverAt((question) => {
      const answer = answerTo(question, [...chain, ...bob]);
      if (damage.question-- === 0) answer[damage.place % answer.length] = damage.byte;
      return answer;
    });
    await fc.assert(
      fc.asyncProperty(fc.record({ question: fc.nat(5), place: fc.nat(), byte: fc.nat(255) }), async (drawn) => {
        damage = { ...drawn };
        const result = await resolver.resolve('₿bob@shop.test', {}).catch((error: unknown) => error);
        if (!(result instanceof AddressError)) expect(result).toEqual(FOUND);
      }),
      { numRuns: 150 },
    );
  });
});
