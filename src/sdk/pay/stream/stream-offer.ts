import { parseChallenges } from '../../../../protocols/http402/challenges.ts';
import { paymentChallengesOf, type PaymentChallenge } from '../../../../protocols/http402/payment-scheme.ts';
import { readStreamRequest, STREAM_METHOD, type StreamRequest } from '../../../../protocols/http402/stream-method.ts';
import { priceOfUnit, type Price } from '../offer.ts';

/** How a server takes payments through stream channels, as its 402 says. */
export interface StreamOffer {
  readonly challenge: PaymentChallenge;
  readonly terms: StreamRequest;
  /** What the request costs. */
  readonly price: Price;
}

/** Reads the offer of a 402. Returns undefined if there is none that can be read: the server may take something else. */
export function streamOfferOf({ headers }: Response): StreamOffer | undefined {
  try {
    const challenge = paymentChallengesOf(parseChallenges(headers.get('www-authenticate') ?? '')).find(
      ({ method, intent }) => method === STREAM_METHOD && intent === 'session',
    );
    if (challenge === undefined) return undefined;
    const terms = readStreamRequest(challenge.request);
    const price = priceOfUnit(BigInt(terms.amountMsat), terms.unitType);
    return price && { challenge, terms, price };
  } catch {
    return undefined;
  }
}
