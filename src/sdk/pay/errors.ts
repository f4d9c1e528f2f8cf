import { RunnelError } from '../../../protocols/errors.ts';
import type { Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';

/**
 * Why a request was not paid for, or not answered though it was paid for:
 *
 * - `too_dear`: the request costs more than a request may cost
 * - `budget_exceeded`: a budget of the day, or that of the token, has too little left
 * - `host_not_allowed`: the budget names other hosts
 * - `not_https`: others could read the credential on its way
 * - `challenge_unusable`: what the 402 asks for cannot be paid
 * - `payment_failed`: the node could not pay, or refused to
 * - `payment_unknown`: the payment may still succeed
 * - `paid_but_refused`: the server took the money and asks for more
 * - `answer_lost`: the server did not answer the paid request
 * - `overcharged`: the server took more than it had said
 * - `authorization_taken`: the request has an `Authorization` header of its own
 * - `body_too_long`: the body can be read only once and is too long to be kept
 * - `redirected`: in a page, a request with a body was sent on to another address, which wants to be paid
 * - `refund_failed`: the server or the node did not do its part of a refund
 * - `channel_unusable`: the server does not take the stream channel, or not yet
 * - `option_invalid`: an option of `payer` is wrong
 */
export type PayErrorCode =
  | 'too_dear'
  | 'budget_exceeded'
  | 'host_not_allowed'
  | 'not_https'
  | 'challenge_unusable'
  | 'payment_failed'
  | 'payment_unknown'
  | 'paid_but_refused'
  | 'answer_lost'
  | 'overcharged'
  | 'authorization_taken'
  | 'body_too_long'
  | 'redirected'
  | 'refund_failed'
  | 'channel_unusable'
  | 'option_invalid';

/** A payment that a request caused. */
export interface PaidInvoice {
  /** Undefined if a stream channel paid. */
  readonly paymentHash: string | undefined;
  readonly amountMsat: Msat;
}

/** A payer rejects with this error, and with those of the platform's `fetch`. */
export class PayError extends RunnelError {
  declare readonly code: PayErrorCode;
  /** What went wrong. The message also says what was paid. */
  readonly reason: string;
  /** What the request has paid: `nothing`, `paid`, or `unknown` while a payment is in flight. */
  readonly money: 'nothing' | 'paid' | 'unknown';
  /** What was paid, or may still be. */
  readonly paidMsat: Msat;
  readonly paymentHash: string | undefined;
  /** What to do next. */
  readonly hint: string;
  /** The server's answer, if there is one that money was taken for. */
  readonly response: Response | undefined;

  constructor(
    code: PayErrorCode,
    reason: string,
    more: {
      readonly hint: string;
      readonly payment?: PaidInvoice | undefined;
      readonly response?: Response;
      readonly details?: Readonly<Record<string, unknown>>;
      readonly cause?: unknown;
    },
  ) {
    const { hint, payment, response, details, cause } = more;
    const money = payment === undefined ? 'nothing' : code === 'payment_unknown' ? 'unknown' : 'paid';
    const amount = formatMsat(payment?.amountMsat ?? 0n);
    const what = {
      nothing: 'Nothing was paid.',
      paid: `${amount} was paid.`,
      unknown: `${amount} may have been paid.`,
    };
    super(code, `${reason}. ${what[money]}`, details, { cause });
    this.reason = reason;
    this.money = money;
    this.paidMsat = payment?.amountMsat ?? 0n;
    this.paymentHash = payment?.paymentHash;
    this.response = response;
    this.hint = hint;
  }

  /** Returns the same error for a request that had cost something before it was redirected. */
  after({ msat, paymentHash }: { readonly msat: Msat; readonly paymentHash: string }): PayError {
    const { code, reason, hint, response, details, cause, paidMsat } = this;
    if (msat === 0n || code === 'payment_unknown') return this;
    const payment = { paymentHash: this.paymentHash ?? (paymentHash || undefined), amountMsat: paidMsat + msat };
    return new PayError(code, reason, { hint, payment, ...(response && { response }), details, cause });
  }
}

export const wrongOption = (name: string, expected: string, got: unknown): PayError =>
  new PayError('option_invalid', `${name}: expected ${expected}; got ${String(got)}`, { hint: 'correct the option' });
