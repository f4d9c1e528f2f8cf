import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseChallenges } from '../../../../protocols/http402/challenges.ts';
import { Http402Error } from '../../../../protocols/http402/errors.ts';
import {
  formatL402Challenge,
  formatL402Credential,
  l402ChallengeOf,
  parseL402Credential,
} from '../../../../protocols/http402/l402.ts';
import { formatPaymentChallenge, paymentChallengesOf } from '../../../../protocols/http402/payment-scheme.ts';

const read = (header: string) =>
  parseChallenges(header).map(({ scheme, parameters }) => [scheme, Object.fromEntries(parameters)]);
const l402Of = (header: string) => l402ChallengeOf(parseChallenges(header));

const macaroon = 'AgEEbHNhdAJCAAA+/w==';
const invoice = 'lnbcrt10n1pexample';
const preimage = new Uint8Array(32).fill(0xab);

describe('WWW-Authenticate', () => {
  test.each([
    ['several challenges in one line', 'Basic realm="a", Payment id="1", realm="b"', ['basic', 'payment']],
    ['a scheme without parameters', 'Negotiate, Basic realm="a"', ['negotiate', 'basic']],
    ['a token in place of parameters', 'Negotiate YII/abc+d==, L402 macaroon="m", invoice="i"', ['negotiate', 'l402']],
    ['a token without padding', 'Negotiate YIIabcd, L402 macaroon="m", invoice="i"', ['negotiate', 'l402']],
    ['empty elements', ' , ,Basic realm="a" , , Digest nonce="b",', ['basic', 'digest']],
    ['no comma between challenges', 'L402 macaroon="m", invoice="i" Payment id="1"', ['l402', 'payment']],
    ['nothing', '  ', []],
  ])('with %s is read', (_, header, schemes) => {
    expect(parseChallenges(header).map(({ scheme }) => scheme)).toEqual(schemes);
  });

  test('has parameters in any case, with spaces, without quotes and with escapes', () => {
    expect(read('pAyMeNt ID = "1" ,Realm=b , description="say \\"hi, you\\" \\\\ \\u2014"')).toEqual([
      ['payment', { id: '1', realm: 'b', description: 'say "hi, you" \\ \u2014' }],
    ]);
  });

  test('keeps the first of two parameters with one name', () => {
    expect(read('Payment id="1", id="2"')).toEqual([['payment', { id: '1' }]]);
  });

  test.each(['realm="a"', 'Basic realm="a', 'Basic "a"', '='])('that is malformed is refused: %s', (header) => {
    expect(() => parseChallenges(header)).toThrow(Http402Error);
  });

  test('of any text is read or refused with the typed error', async () => {
    const piece = fc.constantFrom(
      ' ',
      ',',
      '=',
      '"',
      '\\',
      '\\u12',
      'L402',
      'Payment',
      'macaroon',
      'invoice',
      'é',
      '\n',
    );
    const text = fc.oneof(
      fc.array(piece, { maxLength: 60 }).map((pieces) => pieces.join('')),
      fc.string(),
    );
    await fc.assert(
      fc.property(text, (header) => {
        try {
          l402Of(header);
        } catch (error) {
          expect(error).toBeInstanceOf(Http402Error);
        }
      }),
      { numRuns: 2000 },
    );
  });

  test.each([' ', ',', '=', '"', '\\', 'a', 'a=', 'a ', 'a="', 'a="b" ', '\\"', '= ', 'L402 '])(
    'that repeats %j up to the limit is read without delay, and refused beyond it',
    (piece) => {
      const header = `L402 a="b" ${piece.repeat(16 * 1024)}`.slice(0, 16 * 1024);
      // Time that grows with the square of the length would reach the limit of the test.
      for (let i = 0; i < 50; i++) {
        try {
          parseChallenges(header);
        } catch (error) {
          expect(error).toMatchObject({ code: 'challenge_malformed' });
        }
      }
      expect(() => parseChallenges(`${header} `)).toThrow('expected a header of at most 16384 characters, got 16385');
    },
  );
});

describe('an L402 challenge', () => {
  test('is found by the expression of aperture and of the package l402', () => {
    const header = formatL402Challenge({ macaroon, invoice });
    // The first is in aperture's l402/client_interceptor.go, the others are in the package's client.
    expect(/(LSAT|L402) macaroon="(.*?)", invoice="(.*?)"/.exec(header)?.slice(1)).toEqual(['L402', macaroon, invoice]);
    expect(/invoice="([\w|\d]+)"/.exec(header)?.[1]).toBe(invoice);
    expect(/macaroon="([\w|\d+/=_-]+)"/.exec(header)?.[1]).toBe(macaroon);
  });

  test('comes back as it was, also among others', () => {
    const payment = formatPaymentChallenge({
      id: '1',
      realm: 'r',
      method: 'lightning',
      intent: 'charge',
      request: 'e30',
    });
    const header = `${payment}, ${formatL402Challenge({ macaroon, invoice })}, ${payment}`;
    expect(l402Of(header)).toEqual({ scheme: 'L402', macaroon, invoice });
    expect(paymentChallengesOf(parseChallenges(header))).toHaveLength(2);
  });

  test.each([
    ["aperture's two lines", `LSAT macaroon="M=", invoice="i", L402 macaroon="M=", invoice="i"`, 'L402'],
    ['an old server', `LSAT macaroon="M=", invoice="i"`, 'LSAT'],
    ["Alby's server helper", `L402 version="0" token="M=", invoice="i"`, 'L402'],
    ['the specification', `L402 version="0", token="M=", invoice="i"`, 'L402'],
    ['a server without quotes', `l402 invoice=i, macaroon=M=`, 'L402'],
  ])('of %s is understood', (_, header, scheme) => {
    expect(l402Of(header)).toEqual({ scheme, macaroon: 'M=', invoice: 'i' });
  });

  test.each(['Basic realm="a"', 'L402 macaroon="M"', 'L402 invoice="i"', 'L402 macaroon="M\\u000aX: y", invoice="i"'])(
    'is not in %s',
    (header) => expect(l402Of(header)).toBeUndefined(),
  );
});

describe('an L402 credential', () => {
  const hex = 'ab'.repeat(32);

  test('comes back as it was', () => {
    const credential = formatL402Credential({ macaroon, preimage });
    expect(credential).toBe(`L402 ${macaroon}:${hex}`);
    expect(parseL402Credential(credential)).toEqual({ macaroon, preimage });
    expect(formatL402Credential({ macaroon, preimage, scheme: 'LSAT' })).toBe(`LSAT ${macaroon}:${hex}`);
  });

  test.each([
    ["aperture's client, joined", `LSAT ${macaroon}:${hex}, L402 ${macaroon}:${hex}`],
    ['any case', `l402 ${macaroon}:${hex.toUpperCase()}`],
    ['more spaces', `  L402   ${macaroon}:${hex} `],
    ['another credential before it', `Basic YTpi, L402 ${macaroon}:${hex}`],
  ])('with %s is read', (_, header) => {
    expect(parseL402Credential(header)).toEqual({ macaroon, preimage });
  });

  test('of another scheme is not one', () => {
    expect(parseL402Credential('Bearer L402')).toBeUndefined();
    expect(parseL402Credential('')).toBeUndefined();
  });

  test.each(['L402', 'L402 abc', `L402 ${macaroon}:${hex.slice(1)}`, `L402 :${hex}`, `L402 a,b:${hex}`])(
    'that is malformed is refused: %s',
    (header) => expect(() => parseL402Credential(header)).toThrow(Http402Error),
  );
});
