import type { Msat } from '../../../protocols/units.ts';

/** What an answer cost. */
export interface Payment {
  /** What the server took for this answer. An answer that costs by the second or byte costs more while it flows. */
  readonly msat: Msat;
  /** What is left of the credit there, or of the stream channel. Undefined if the server keeps none. */
  readonly leftMsat: Msat | undefined;
  /** What was paid for this request, without the fees. It is 0 if there was enough credit. */
  readonly paidMsat: Msat;
  /** The payment that the credit came from. Empty if a stream channel paid. */
  readonly paymentHash: string;
  /** The stream channel that paid, as `<txid>:<output>`. */
  readonly channel?: string | undefined;
  /** What a second costs, if the answer costs by the time. */
  readonly msatPerSecond?: Msat | undefined;
}

/** An answer, and what it cost: undefined if it was free. */
export type PaidResponse = Response & { readonly payment: Payment | undefined };

export const withPayment = (response: Response, payment: Payment | undefined): PaidResponse =>
  Object.defineProperty(response, 'payment', { value: payment, enumerable: true, configurable: true }) as PaidResponse;

/** Returns the answer of the last address as that of the whole request. `before` is what the redirect has cost. */
export function afterRedirect(response: PaidResponse, before: Payment | undefined): PaidResponse {
  const { payment: last } = response;
  Object.defineProperty(response, 'redirected', { value: true, configurable: true });
  if (before === undefined || last === undefined) return withPayment(response, before ?? last);
  // An answer that flows changes these numbers.
  return withPayment(response, {
    get msat() {
      return before.msat + last.msat;
    },
    get paidMsat() {
      return before.paidMsat + last.paidMsat;
    },
    get leftMsat() {
      return last.leftMsat;
    },
    paymentHash: last.paymentHash,
    channel: last.channel,
    msatPerSecond: last.msatPerSecond,
  });
}

/** Returns an answer with the same head and another body. */
export function withBody(
  { status, statusText, headers, url, redirected }: Response,
  body: ReadableStream<Uint8Array>,
): Response {
  const response = new Response(body, { status, statusText, headers });
  return Object.defineProperties(response, {
    url: { value: url },
    redirected: { value: redirected, configurable: true },
  });
}
