import * as fc from 'fast-check';
import { importMacaroon, newMacaroon } from 'macaroon';
import { describe, expect, test } from 'vitest';
import { Http402Error } from '../../../../protocols/http402/errors.ts';
import { decodeIdentifier, encodeIdentifier } from '../../../../protocols/http402/l402.ts';
import { decodeMacaroon, encodeMacaroon, isMacaroonOf, mintMacaroon } from '../../../../protocols/http402/macaroon.ts';

const bytes32 = fc.uint8Array({ minLength: 32, maxLength: 32 });
const caveats = fc.array(fc.string({ unit: 'grapheme', maxLength: 200 }), { maxLength: 5 });
const location = fc.string({ unit: 'grapheme', maxLength: 200 });
/** The package `macaroon` makes and reads keys and identifiers of L402's size. */
const drawn = { rootKey: bytes32, identifier: fc.uint8Array({ minLength: 66, maxLength: 66 }), location, caveats };

describe('macaroons', () => {
  test('of ours are verified by the package macaroon, and come back as they were', async () => {
    await fc.assert(
      fc.property(fc.record(drawn), ({ rootKey, ...parts }) => {
        const macaroon = mintMacaroon(rootKey, parts);
        const bytes = encodeMacaroon(macaroon);
        expect(decodeMacaroon(bytes)).toEqual(macaroon);

        const seen: string[] = [];
        const theirs = importMacaroon(bytes);
        theirs.verify(rootKey, (caveat) => (seen.push(caveat), null));
        expect(seen).toEqual(parts.caveats);
        expect(theirs.location ?? '').toBe(parts.location);
      }),
    );
  });

  test('of the package macaroon are verified by ours, with caveats that a holder added', async () => {
    await fc.assert(
      fc.property(fc.record(drawn), ({ rootKey, caveats, ...parts }) => {
        const theirs = newMacaroon({ ...parts, rootKey });
        for (const caveat of caveats) theirs.addFirstPartyCaveat(caveat);
        const identifiers = theirs.caveats.map(({ identifier }) => identifier);
        const { identifier, signature } = theirs;
        expect(isMacaroonOf(rootKey, { location: '', identifier, caveats: identifiers, signature })).toBe(true);
      }),
    );
  });

  test('are read from the bytes that the package macaroon writes', () => {
    const rootKey = new Uint8Array(32).fill(1);
    // Its buffer doubles with every field, so more than one caveat would take much memory.
    const theirs = newMacaroon({ identifier: 'id', location: 'shop', rootKey, version: 2 });
    theirs.addFirstPartyCaveat('amount_msat=1000');
    const ours = mintMacaroon(rootKey, {
      location: 'shop',
      identifier: new TextEncoder().encode('id'),
      caveats: ['amount_msat=1000'],
    });
    expect(decodeMacaroon(theirs.exportBinary())).toEqual(ours);
  });

  test('with any changed part are refused', () => {
    const rootKey = new Uint8Array(32).fill(1);
    const identifier = new Uint8Array(66).fill(2);
    const macaroon = mintMacaroon(rootKey, { location: 'shop', identifier, caveats: ['amount_msat=1000'] });
    const higher = new TextEncoder().encode('amount_msat=9000');
    expect(isMacaroonOf(rootKey, macaroon)).toBe(true);
    expect(isMacaroonOf(new Uint8Array(32), macaroon)).toBe(false);
    expect(isMacaroonOf(rootKey, { ...macaroon, identifier: new Uint8Array(66) })).toBe(false);
    expect(isMacaroonOf(rootKey, { ...macaroon, caveats: [] })).toBe(false);
    expect(isMacaroonOf(rootKey, { ...macaroon, caveats: [higher] })).toBe(false);
    expect(isMacaroonOf(rootKey, { ...macaroon, caveats: [...macaroon.caveats, higher] })).toBe(false);
  });

  test('with a caveat for a third party are refused', () => {
    const theirs = newMacaroon({ identifier: 'id', rootKey: new Uint8Array(32), version: 2 });
    theirs.addThirdPartyCaveat(new Uint8Array(32), 'caveat', 'elsewhere');
    expect(() => decodeMacaroon(theirs.exportBinary())).toThrow('a caveat without a third party');
  });

  test('with more caveats than anybody needs are refused', () => {
    const many = mintMacaroon(new Uint8Array(32), {
      location: '',
      identifier: new Uint8Array(66),
      caveats: Array.from({ length: 65 }, () => 'a=b'),
    });
    expect(() => decodeMacaroon(encodeMacaroon(many))).toThrow('at most 64 caveats');
  });

  test('cut short, changed or made up are read or refused with the typed error', async () => {
    const valid = encodeMacaroon(
      mintMacaroon(new Uint8Array(32), { location: 'shop', identifier: new Uint8Array(66), caveats: ['a=b'] }),
    );
    const changed = fc
      .tuple(fc.nat(valid.length), fc.nat(valid.length - 1), fc.nat(255))
      .map(([end, place, byte]) => valid.with(place, byte).subarray(0, end));
    await fc.assert(
      fc.property(fc.oneof(changed, fc.uint8Array({ maxLength: 300 })), (bytes) => {
        try {
          const macaroon = decodeMacaroon(bytes);
          expect(decodeMacaroon(encodeMacaroon(macaroon))).toEqual(macaroon);
        } catch (error) {
          expect(error).toBeInstanceOf(Http402Error);
        }
      }),
      { numRuns: 1000 },
    );
  });
});

describe('L402 identifiers', () => {
  test('have the version, the payment hash and the token id, as aperture writes them', () => {
    const paymentHash = new Uint8Array(32).fill(1);
    const tokenId = new Uint8Array(32).fill(2);
    const identifier = encodeIdentifier({ paymentHash, tokenId });
    expect(identifier).toEqual(Uint8Array.from([0, 0, ...paymentHash, ...tokenId]));
    expect(decodeIdentifier(identifier)).toEqual({ paymentHash, tokenId });
  });

  test('of another version or length are refused', () => {
    expect(() => decodeIdentifier(new Uint8Array(66).with(1, 1))).toThrow(Http402Error);
    expect(() => decodeIdentifier(new Uint8Array(65))).toThrow('got 65 bytes');
    expect(() => encodeIdentifier({ paymentHash: new Uint8Array(32), tokenId: new Uint8Array(16) })).toThrow(
      Http402Error,
    );
  });
});
