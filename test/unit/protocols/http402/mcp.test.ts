// @module-tag long
import { describe, expect, test } from 'vitest';
import { Http402Error } from '../../../../protocols/http402/errors.ts';
import {
  fromError,
  fromReceiptMeta,
  fromRequestMeta,
  fromRequiredMeta,
  toReceiptMeta,
  toRequestMeta,
  toRequiredMeta,
} from '../../../../protocols/http402/mcp.ts';
import {
  challengeId,
  encodeJson,
  formatPaymentChallenge,
  formatPaymentCredential,
  formatReceipt,
} from '../../../../protocols/http402/payment-scheme.ts';
import { Challenge, Mcp } from '../../../extras/mppx.mjs';

const secretKey = 'a secret of 32 bytes or somewhat more';
const request = { amount: '1', currency: 'sat', methodDetails: { invoice: 'lnbcrt10n1pexample' } };
const unbound = { realm: 'shop', method: 'lightning', intent: 'charge', request: encodeJson(request) };
const challenge = { id: challengeId(new TextEncoder().encode(secretKey), unbound), ...unbound };
const header = formatPaymentChallenge(challenge);

describe('the Payment scheme over MCP', () => {
  test('has challenges that mppx verifies, and leaves out L402', () => {
    const meta = toRequiredMeta(`L402 macaroon="m", invoice="i", ${header}`, { title: 'Payment required' });
    expect(meta).toEqual({
      [Mcp.paymentRequiredMetaKey]: {
        httpStatus: 402,
        challenges: [{ ...challenge, request }],
        problem: { title: 'Payment required' },
      },
    });
    const { challenges } = meta[Mcp.paymentRequiredMetaKey] as { readonly challenges: readonly unknown[] };
    expect(Challenge.verify(Challenge.Schema.parse(challenges[0]), { secretKey })).toBe(true);
    expect(fromRequiredMeta(meta)).toBe(header);
  });

  test('has challenges in the errors of earlier servers', () => {
    const data = { challenges: [{ ...challenge, request }] };
    expect(fromError({ code: Mcp.paymentRequiredCode, data })).toBe(header);
    expect(fromError({ code: Mcp.paymentVerificationFailedCode, data })).toBe(header);
    expect(fromError({ code: -32603, data })).toBeUndefined();
    expect(fromError({ code: Mcp.paymentRequiredCode, data: { elicitations: [] } })).toBeUndefined();
    expect(fromError(undefined)).toBeUndefined();
  });

  test('has credentials and receipts that come back as they were', () => {
    const authorization = formatPaymentCredential({ challenge, payload: { preimage: 'ab' } });
    const headers = new Headers({ authorization, 'idempotency-key': 'a key', prefer: 'credit-msat=1000' });
    const meta = toRequestMeta(headers);
    expect(meta).toEqual({
      [Mcp.credentialMetaKey]: { challenge: { ...challenge, request }, payload: { preimage: 'ab' } },
      'runnel/idempotency-key': 'a key',
      'runnel/prefer': 'credit-msat=1000',
    });
    expect([...fromRequestMeta(meta)]).toEqual([...headers]);
    const receipt = formatReceipt({ status: 'success', method: 'lightning', timestamp: 'now', reference: 'cd' });
    expect(Object.keys(toReceiptMeta(receipt))).toEqual([Mcp.receiptMetaKey]);
    expect(fromReceiptMeta(toReceiptMeta(receipt))).toBe(receipt);
  });

  test('takes the credentials of L402 along', () => {
    const headers = new Headers({ authorization: 'L402 bWFj:ab' });
    expect(toRequestMeta(headers)).toEqual({ 'runnel/authorization': 'L402 bWFj:ab' });
    expect([...fromRequestMeta(toRequestMeta(headers))]).toEqual([...headers]);
  });

  test('may be missing', () => {
    expect([...fromRequestMeta(undefined)]).toEqual([]);
    expect(fromReceiptMeta({ progressToken: 1 })).toBeUndefined();
  });

  test.each([undefined, null, 'text', {}, { challenges: {} }, { challenges: [] }, { challenges: [{ ...challenge }] }])(
    'asks for no payment with %j',
    (data) => expect(fromRequiredMeta({ [Mcp.paymentRequiredMetaKey]: data })).toBeUndefined(),
  );

  test.each(['', 'a\r\nb', 1])('has no key in %j', (key) => {
    expect(() => fromRequestMeta({ 'runnel/idempotency-key': key })).toThrow(Http402Error);
  });

  test.each([null, 'text', {}, { challenge: 1 }, { challenge }])('has no credential in %j', (credential) => {
    expect(() => fromRequestMeta({ [Mcp.credentialMetaKey]: credential })).toThrow(Http402Error);
  });
});
