import { challengeId, encodeJson, type PaymentChallenge } from '../../../protocols/http402/payment-scheme.ts';

export const secretKey = 'a secret of 32 bytes or somewhat more';
export const rootKey = new TextEncoder().encode(secretKey);
export const request = { amount: '1', currency: 'sat', methodDetails: { invoice: 'lnbcrt10n1pexample' } };
export const unbound = {
  realm: 'api.example',
  method: 'lightning',
  intent: 'charge',
  request: encodeJson(request),
  expires: '2030-01-15T12:05:00Z',
  opaque: encodeJson({ credit: 'ab', amountMsat: '1000' }),
  description: 'A "quote" \u2014 for 1 sat, \u00fcber Lightning',
};
export const challenge: PaymentChallenge = { id: challengeId(rootKey, unbound), ...unbound };
export const receipt = {
  status: 'success',
  method: 'lightning',
  timestamp: '2030-01-15T12:05:00Z',
  reference: 'cd'.repeat(32),
  challengeId: challenge.id,
  spentMsat: '250',
  leftMsat: '750',
} as const;
