import { describe, expect, test } from 'vitest';
import { parseChallenges } from '../../../../protocols/http402/challenges.ts';
import { Http402Error } from '../../../../protocols/http402/errors.ts';
import {
  challengeId,
  encodeJson,
  formatPaymentChallenge,
  isChallengeOf,
  parsePaymentCredential,
  parseReceipt,
  paymentChallengesOf,
} from '../../../../protocols/http402/payment-scheme.ts';
import { challenge, receipt, request, rootKey, unbound } from '../../../harness/http402/payment-samples.ts';

describe('a challenge', () => {
  test('is refused with any bound value changed', () => {
    expect(isChallengeOf(rootKey, challenge)).toBe(true);
    for (const name of ['id', 'realm', 'method', 'intent', 'request', 'expires', 'digest', 'opaque'] as const) {
      expect(isChallengeOf(rootKey, { ...challenge, [name]: 'other' }), name).toBe(false);
    }
    expect(isChallengeOf(new Uint8Array(32), challenge)).toBe(false);
  });

  test('cannot move a value to another place', () => {
    expect(() => challengeId(rootKey, { ...unbound, realm: 'a|b' })).toThrow('without "|"');
    const { realm, method, intent } = challenge;
    const moved = { ...challenge, realm: `${realm}|${method}`, method: intent, intent: challenge.request };
    expect(isChallengeOf(rootKey, moved)).toBe(false);
  });

  test('without a required parameter is left out', () => {
    const header = `Payment id="", realm="r", method="m", intent="i", request="e30", ${formatPaymentChallenge(challenge)}`;
    expect(paymentChallengesOf(parseChallenges(header))).toEqual([challenge]);
  });

  test('cannot end the header', () => {
    expect(formatPaymentChallenge({ ...challenge, description: 'a\r\nSet-Cookie: b' })).toMatch(/^[ -~]*$/);
  });
});

describe('a credential', () => {
  test('of another scheme is not one', () => {
    expect(parsePaymentCredential('Bearer Payment')).toBeUndefined();
  });

  test.each([
    ['no JSON', 'Payment abcd'],
    ['no base64', 'Payment {"challenge":{}}'],
    ['nothing', 'Payment'],
    ['no payload', `Payment ${encodeJson({ challenge })}`],
    ['no challenge', `Payment ${encodeJson({ payload: {} })}`],
    ['a request that is no text', `Payment ${encodeJson({ challenge: { ...challenge, request }, payload: {} })}`],
  ])('with %s is refused', (_, header) => {
    expect(() => parsePaymentCredential(header)).toThrow(Http402Error);
    expect(() => parsePaymentCredential(header)).toThrow(expect.objectContaining({ code: 'credential_malformed' }));
  });

  test('that is too long is refused', () => {
    expect(() => parsePaymentCredential(`Payment ${'a'.repeat(16 * 1024)}`)).toThrow('at most 16384 characters');
  });
});

describe('a receipt', () => {
  test.each(['', 'abcd', encodeJson({}), encodeJson({ ...receipt, leftMsat: '-1' })])('is refused: %s', (header) => {
    expect(() => parseReceipt(header)).toThrow(expect.objectContaining({ code: 'receipt_malformed' }));
  });
});
