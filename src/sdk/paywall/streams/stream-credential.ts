import { parsePaymentCredential, type PaymentCredential } from '../../../../protocols/http402/payment-scheme.ts';
import { readStreamPayload, STREAM_METHOD, type StreamPayload } from '../../../../protocols/http402/stream-method.ts';

/** What a payer sends with a request. Its challenge proves nothing: the signature over the total does. */
export interface StreamCredential {
  readonly payload: StreamPayload;
  readonly challengeId: string;
}

/** Returns undefined if the `Authorization` header has no credential for a stream channel. Throws `Http402Error`. */
export function readStreamCredential(authorization: string): StreamCredential | undefined {
  const { challenge, payload } = decoded(authorization) ?? parsePaymentCredential(authorization) ?? {};
  if (challenge?.method !== STREAM_METHOD) return undefined;
  return { payload: readStreamPayload(payload), challengeId: challenge.id };
}

const SCHEME = 'Payment ';

/**
 * Decodes a credential in the form in which most clients write it, in a fraction of the time: each payment is a new one.
 * Returns undefined if it has another form.
 */
function decoded(authorization: string): PaymentCredential | undefined {
  if (!authorization.startsWith(SCHEME)) return undefined;
  try {
    const credential = JSON.parse(
      Buffer.from(authorization.slice(SCHEME.length), 'base64url').toString(),
    ) as PaymentCredential;
    return typeof credential.challenge.id === 'string' ? credential : undefined;
  } catch {
    return undefined;
  }
}
