import { RunnelError } from '../../../protocols/errors.ts';

/**
 * The reasons for refusing a payment or invoice request. A refused request changes nothing.
 *
 * - `invoice_wrong_network`, `invoice_expired`: the invoice is for another network, or has expired
 * - `amount_missing`: neither the invoice nor the payer specifies an amount
 * - `amount_not_asked`: the given amount differs from the invoice amount
 * - `amount_invalid`: the amount is not between 1 msat and the total bitcoin supply
 * - `payee_is_self`: the blinded paths of the invoice end at this node
 * - `paths_unusable`: no blinded path of the invoice can be used
 * - `parts_required`: the invoice must be paid in several parts, but only one part is allowed
 * - `probe_blinded`: a probe cannot learn whether it reached a payee behind blinded paths
 * - `circle_invalid`: no circular payment is possible with these channels or this invoice
 * - `route_invalid`: the caller's route or constraints cannot be used
 * - `no_route`, `insufficient_balance`: the caller's hops cannot carry the amount
 * - `invoice_needs_amp`, `amp_unsupported`: the payer must ask for AMP if the invoice requires it, and not otherwise
 * - `payment_in_flight`: a payment with the same hash is in flight, and the payee would be paid twice
 * - `already_paid`: another way of the same payment request is paid
 * - `payment_archived`: a payment with the same hash has succeeded, and its record is in the archive
 * - `budget_exceeded`: the payment could cost more than the remaining budget of its API token
 * - `payment_unknown`, `probe_unknown`, `invoice_unknown`: there is no record with this payment hash
 * - `payment_hash_taken`: another invoice has the payment hash
 * - `payment_hash_used`: a freshly requested invoice reuses the hash of an earlier payment
 * - `no_blinded_path`: an invoice must hide this node, but no peer can serve as an introduction node
 * - `idempotency_key_taken`: the key was used for a payment with different parameters
 * - `label_taken`: another invoice has the label
 * - `preimage_wrong`, `preimage_missing`: the preimage for a hold invoice is wrong or was not provided
 * - `preimage_used`: a keysend or an invoice reuses a preimage
 * - `chain_old`: the node lacks the latest blocks, so an HTLC may have expired
 * - `invoice_not_accepted`: the invoice has no accepted payment to settle
 * - `invoice_not_open`: the invoice is paid, and so cannot be canceled
 * - `invoice_of_another`: a restricted token needs the preimage to settle a hold invoice that it did not create
 * - `invoice_not_paid`: the invoice received nothing that could be refunded
 * - `invoice_settling`: the invoice's HTLCs are not irrevocably settled yet
 * - `refund_exceeds`: the refund exceeds the amount received minus earlier refunds
 * - `records_invalid`: a payment cannot carry these records for the payee
 * - `split_invalid`: a tip cannot be split among these payees
 * - `return_invoice_own`, `return_invoice_used`: a refund cannot go to this invoice
 */
export type PaymentErrorCode =
  | 'invoice_wrong_network'
  | 'invoice_expired'
  | 'amount_missing'
  | 'amount_not_asked'
  | 'amount_invalid'
  | 'payee_is_self'
  | 'paths_unusable'
  | 'parts_required'
  | 'probe_blinded'
  | 'circle_invalid'
  | 'route_invalid'
  | 'no_route'
  | 'insufficient_balance'
  | 'invoice_needs_amp'
  | 'amp_unsupported'
  | 'payment_in_flight'
  | 'already_paid'
  | 'payment_archived'
  | 'budget_exceeded'
  | 'payment_unknown'
  | 'probe_unknown'
  | 'invoice_unknown'
  | 'payment_hash_taken'
  | 'payment_hash_used'
  | 'no_blinded_path'
  | 'idempotency_key_taken'
  | 'label_taken'
  | 'preimage_wrong'
  | 'preimage_missing'
  | 'preimage_used'
  | 'chain_old'
  | 'invoice_not_accepted'
  | 'invoice_not_open'
  | 'invoice_of_another'
  | 'invoice_not_paid'
  | 'invoice_settling'
  | 'refund_exceeds'
  | 'records_invalid'
  | 'split_invalid'
  | 'return_invoice_own'
  | 'return_invoice_used';

export class PaymentError extends RunnelError {
  declare readonly code: PaymentErrorCode;

  constructor(code: PaymentErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}

/** Creates the error for a payment hash (hex) that already has a payment in flight. */
export const stillInFlight = (paymentHash: string, detail?: string): PaymentError =>
  new PaymentError(
    'payment_in_flight',
    `a payment with the payment hash ${paymentHash} is still in flight${detail === undefined ? '' : `, ${detail}`}`,
    {
      paymentHash,
    },
  );

/** Creates the error for an invoice whose request was paid by the payment with this hash (hex). */
export const paidAnotherWay = (paymentHash: string): PaymentError =>
  new PaymentError('already_paid', `this request was paid in another way, by the payment ${paymentHash}`, {
    paymentHash,
  });

/** Creates the error for a payment hash (hex) that another invoice has already used. */
export const hashTaken = (paymentHash: string): PaymentError =>
  new PaymentError(
    'payment_hash_taken',
    'another invoice has this payment hash: each invoice needs a hash of its own',
    {
      paymentHash,
    },
  );

/** Creates the error for an invoice whose preimage belongs to a payment (hex hash) that this node has made or received. */
export const hashOfPayment = (paymentHash: string): PaymentError =>
  new PaymentError('preimage_used', 'a payment of this node has used this preimage: choose a new, random one', {
    paymentHash,
  });
