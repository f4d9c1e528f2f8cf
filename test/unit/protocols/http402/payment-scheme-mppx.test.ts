// @module-tag long
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseChallenges } from '../../../../protocols/http402/challenges.ts';
import {
  decodeJson,
  encodeJson,
  formatPaymentChallenge,
  formatPaymentCredential,
  formatReceipt,
  isChallengeOf,
  parsePaymentCredential,
  parseReceipt,
  paymentChallengesOf,
} from '../../../../protocols/http402/payment-scheme.ts';
import { Challenge, Credential, PaymentRequest, Receipt } from '../../../extras/mppx.mjs';
import { challenge, receipt, request, rootKey, secretKey } from '../../../harness/http402/payment-samples.ts';

/** mppx writes `\uXXXX` for a character that a header cannot hold, as we do, but reads it without the backslash. */
const asRead = { ...challenge, description: 'A "quote" u2014 for 1 sat, u00fcber Lightning' };
const preimage = 'ab'.repeat(32);

test('any JSON comes back equal, and is written as mppx writes it', async () => {
  await fc.assert(
    fc.property(fc.dictionary(fc.string({ unit: 'grapheme' }), fc.jsonValue()), (value) => {
      const text = encodeJson(value);
      expect(decodeJson(text)).toEqual(JSON.parse(JSON.stringify(value)));
      expect(text).toBe(PaymentRequest.serialize(value));
    }),
  );
});

describe('a challenge', () => {
  test('of ours is read by mppx, which computes the same id', () => {
    const theirs = Challenge.deserialize(formatPaymentChallenge(challenge));
    expect(theirs).toMatchObject({ ...asRead, request });
    expect(Challenge.verify(theirs, { secretKey })).toBe(true);
  });

  test('of mppx is read by ours, which computes the same id', async () => {
    await fc.assert(
      fc.property(
        fc.record({
          realm: fc.stringMatching(/^[a-z0-9.:"\\ -]*$/),
          request: fc.dictionary(fc.string({ unit: 'grapheme' }), fc.jsonValue({ maxDepth: 3 })),
          description: fc.string({ unit: 'grapheme', minLength: 1 }).filter((text) => !/[\r\n]/.test(text)),
          expires: fc.constantFrom(undefined, '2030-01-15T12:05:00Z'),
          meta: fc.constantFrom(undefined, { credit: 'ab' }),
        }),
        ({ expires, meta, ...parts }) => {
          const optional = { ...(expires !== undefined && { expires }), ...(meta !== undefined && { meta }) };
          const theirs = Challenge.from({ ...parts, ...optional, method: 'lightning', intent: 'charge', secretKey });
          const [ours, ...others] = paymentChallengesOf(parseChallenges(Challenge.serialize(theirs)));
          expect(others).toEqual([]);
          expect(ours).toMatchObject({ id: theirs.id, realm: parts.realm, description: parts.description });
          expect(ours && isChallengeOf(rootKey, ours)).toBe(true);
          expect(ours && decodeJson(ours.request)).toEqual(PaymentRequest.deserialize(ours!.request));
        },
      ),
    );
  });
});

describe('a credential', () => {
  test('of ours is read by mppx', () => {
    const header = formatPaymentCredential({ challenge, payload: { preimage } });
    expect(Credential.deserialize(header)).toMatchObject({
      challenge: { ...challenge, request },
      payload: { preimage },
    });
  });

  test('of mppx is read by ours, with the challenge as mppx has read it', () => {
    const theirs = Challenge.deserialize(formatPaymentChallenge(challenge));
    const header = Credential.serialize(Credential.from({ challenge: theirs, payload: { preimage }, source: 'did:a' }));
    expect(parsePaymentCredential(header)).toEqual({ challenge: asRead, payload: { preimage }, source: 'did:a' });
    expect(parsePaymentCredential(`Basic YTpi,  payment   ${header.slice('Payment '.length)}== `)).toBeDefined();
  });
});

describe('a receipt', () => {
  test('of ours is read by mppx, and theirs by ours', () => {
    expect(Receipt.deserialize(formatReceipt(receipt))).toEqual(receipt);
    expect(parseReceipt(Receipt.serialize(receipt))).toEqual(receipt);
  });
});
