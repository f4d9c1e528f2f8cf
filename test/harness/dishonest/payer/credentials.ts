/** Writes the credentials of a dishonest payer. */
import type { Voucher } from '../../../../machines/stream/terms.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { parseChallenges } from '../../../../protocols/http402/challenges.ts';
import { formatL402Credential, l402ChallengeOf } from '../../../../protocols/http402/l402.ts';
import {
  formatPaymentCredential,
  paymentChallengesOf,
  type PaymentChallenge,
} from '../../../../protocols/http402/payment-scheme.ts';
import type { Channel } from './channel.ts';
import type { Credential } from './moves.ts';

/** A 402 for credit. If its invoice was not paid, the preimage is that of another payment or made up. */
export interface Credit {
  readonly headers: Headers;
  readonly paymentHash: string;
  readonly preimage: string;
}

const challengesIn = (headers: Headers) => parseChallenges(headers.get('www-authenticate') ?? '');

export const l402In = (headers: Headers) => l402ChallengeOf(challengesIn(headers));

export const challengeIn = (headers: Headers, method: string, intent: string): PaymentChallenge | undefined =>
  paymentChallengesOf(challengesIn(headers)).find((each) => each.method === method && each.intent === intent);

/** Shows the preimage of one credit with the challenge of the same or of another one. */
export function creditCredential(
  form: Extract<Credential, { by: 'credit' }>['form'],
  { paymentHash: sessionId, preimage }: Credit,
  other: Credit,
  returnInvoice: string | undefined,
): string {
  const { headers } = other;
  if (form === 'l402')
    return formatL402Credential({ macaroon: l402In(headers)!.macaroon, preimage: bytesOf(preimage) });
  const close = { action: 'close', sessionId, preimage, returnInvoice };
  const payload = {
    charge: { preimage },
    bearer: { action: 'bearer', sessionId, preimage },
    open: { action: 'open', preimage, returnInvoice },
    topUp: { action: 'topUp', sessionId, topUpPreimage: other.preimage },
    close,
    closeAgain: close,
  }[form];
  const challenge = challengeIn(headers, 'lightning', form === 'charge' ? 'charge' : 'session')!;
  return formatPaymentCredential({ challenge, payload });
}

export function channelCredential(
  challenge: PaymentChallenge,
  { name, terms, payeeSalt, keyProof }: Channel,
  { action, hasTrueTerms }: Pick<Extract<Credential, { by: 'channel' }>, 'action' | 'hasTrueTerms'>,
  { totalMsat, signature }: Voucher,
): string {
  const signed = { channel: name, totalMsat: String(totalMsat), signature: hexOf(signature), keyProof };
  const opening = {
    capacitySat: String(terms.capacitySat * (hasTrueTerms ? 1n : 2n)),
    expiryHeight: terms.expiryHeight,
    payerKey: hexOf(terms.payerKey),
    refundKey: hexOf(terms.refundKey),
    payeeSalt: hexOf(payeeSalt),
  };
  const purpose = action === 'ahead' ? { action: 'voucher', ahead: true } : { action };
  return formatPaymentCredential({ challenge, payload: { ...purpose, ...signed, ...(action === 'open' && opening) } });
}
