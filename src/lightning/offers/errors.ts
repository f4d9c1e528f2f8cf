import { RunnelError } from '../../../protocols/errors.ts';

/**
 * A call about offers or payouts fails for one of these reasons. Nothing is paid then.
 *
 * - `offer_unknown`, `payout_unknown`: this node has none with that id
 * - `offer_invalid`: the terms of a new offer contradict each other
 * - `cannot_hide`: no peer can stand for this node in a blinded path
 * - `code_own`: the offer or payout is this node's own
 * - `payout_paid`: the payout is paid, and so cannot be canceled
 * - `request_unreachable`, `request_unanswered`: the message could not be sent, or no answer came in time
 * - `request_refused`: the other node sent an `invoice_error`
 * - `request_invalid_answer`: the invoice that came must not be paid
 * - `request_abandoned`: the caller disconnected before the response arrived
 */
export type OffersErrorCode =
  | 'offer_unknown'
  | 'payout_unknown'
  | 'offer_invalid'
  | 'cannot_hide'
  | 'code_own'
  | 'payout_paid'
  | 'request_unreachable'
  | 'request_unanswered'
  | 'request_refused'
  | 'request_invalid_answer'
  | 'request_abandoned';

export class OffersError extends RunnelError {
  declare readonly code: OffersErrorCode;

  constructor(code: OffersErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
