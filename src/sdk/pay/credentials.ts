/** What a payer shows to servers for its payments. */
import { bytesOf } from '../../../protocols/hex.ts';
import { formatL402Credential } from '../../../protocols/http402/l402.ts';
import type { SessionPayload } from '../../../protocols/http402/lightning-method.ts';
import {
  formatPaymentCredential,
  parseReceipt,
  type PaymentChallenge,
  type Receipt,
} from '../../../protocols/http402/payment-scheme.ts';
import { foregroundClock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import type { Purchase } from './credit.ts';
import { plain, UNCACHED, type RepeatableRequest } from './request.ts';
import type { Terms } from './terms.ts';

/** Writes the `Authorization` that a payment gives. */
export function authorizationOf({ keys: { l402, charge, session }, paymentHash, preimage }: Purchase): string {
  if (l402 !== undefined) return formatL402Credential({ ...l402, preimage: bytesOf(preimage) });
  if (charge !== undefined) return formatPaymentCredential({ challenge: charge, payload: { preimage } });
  if (session === undefined) throw new Error('a purchase has a challenge of one of these kinds');
  return formatPaymentCredential({
    challenge: session,
    payload: { action: 'bearer', sessionId: paymentHash, preimage },
  });
}

/** Reads what an answer cost. A receipt that cannot be read is none. */
export function receiptOf({ headers }: Response): Receipt | undefined {
  try {
    return parseReceipt(headers.get('payment-receipt') ?? '');
  } catch {
    return undefined;
  }
}

const WAITS_MS = [0, 250, 1_000];

/** Where a credential is shown. */
export interface Place {
  readonly url: string;
  /**
   * A request that has reached the paywall there. Only its like is sure to do so again: a route may take one method, and
   * check a key or a body first.
   */
  readonly request?: RepeatableRequest | undefined;
  /** True if the paywall is known to stand before the request now. Otherwise HEAD is tried first, which changes nothing. */
  readonly isUnderWay?: boolean | undefined;
  /** Without a request, this is tried if the route takes no HEAD. */
  readonly method?: string | undefined;
}

/**
 * Sends a credential that asks for nothing to a paid address. The paywall answers it, and no handler runs. That costs
 * nothing, so it is repeated if the answer is lost. Rejects if none comes in time.
 */
export async function show(
  { url, request, isUnderWay = false, method = 'POST' }: Place,
  authorization: () => string,
  { fetch, timeoutMs }: Pick<Terms, 'fetch' | 'timeoutMs'>,
): Promise<Response> {
  const signal = AbortSignal.timeout(timeoutMs);
  let isHead = !isUnderWay;
  // No redirect is followed here, and a GET is known to arrive at the last address as a GET.
  const direct = request?.method === 'GET' ? { ...request, through: undefined } : request;
  const send = (): Promise<Response> => {
    const headers = { authorization: authorization() };
    const [address, init] =
      isHead || direct === undefined ? [url, { method: isHead ? 'HEAD' : method, headers }] : plain(direct, headers);
    // The answer is not what the caller has asked for.
    return fetch(address, { ...init, ...UNCACHED, integrity: '', redirect: 'error', signal });
  };
  let lastError: unknown;
  for (const waitMs of WAITS_MS) {
    await sleep(foregroundClock, waitMs);
    try {
      let response = await send();
      if (isHead && !isOfPaywall(response) && (request !== undefined || response.status < 500)) {
        isHead = false;
        response = await send();
      }
      if (response.status !== 429 && (response.status < 500 || response.status === 501)) return response;
      void response.body?.cancel();
      lastError = unexpected(response);
    } catch (error) {
      lastError = error;
      if (signal.aborted) break;
    }
  }
  throw lastError;
}

const isOfPaywall = ({ status, headers }: Response): boolean => status === 402 || headers.has('payment-receipt');

const unexpected = ({ status }: Response): Error => new Error(`it answered with status ${status}`);

/**
 * Has a server do something with a credit beside serving requests: draft-lightning-session-00, "Credential Schema".
 * Rejects if the server does not do it in time.
 */
async function act(
  place: Place,
  challenge: PaymentChallenge | undefined,
  payload: SessionPayload,
  terms: Pick<Terms, 'fetch' | 'timeoutMs'>,
): Promise<Receipt> {
  if (challenge === undefined) throw new Error('the server keeps no credit');
  const response = await show(place, () => formatPaymentCredential({ challenge, payload }), terms);
  void response.body?.cancel();
  if (!response.ok) throw unexpected(response);
  return parseReceipt(response.headers.get('payment-receipt') ?? '');
}

/**
 * Lets the server see a payment, so that it adds the payment to its credit. The first request with the credential does
 * the same, except for a payment into a credit that another one began.
 */
export function showPayment(
  { keys, paymentHash, preimage, ...place }: Place & Pick<Purchase, 'keys' | 'paymentHash' | 'preimage'>,
  terms: Terms,
): Promise<Receipt> {
  const { session, topUp } = keys;
  return topUp === undefined
    ? act(place, session, { action: 'balance', sessionId: paymentHash, preimage }, terms)
    : act(place, topUp.challenge, { action: 'topUp', sessionId: topUp.sessionId, topUpPreimage: preimage }, terms);
}

/** Closes the credit of a payment. The server pays what is left to the invoice. */
export function closeCredit(
  { keys, paymentHash, preimage, ...place }: Purchase,
  returnInvoice: string,
  terms: Terms,
): Promise<Receipt> {
  return act(place, keys.session, { action: 'close', sessionId: paymentHash, preimage, returnInvoice }, terms);
}
