import type { PeerText } from '../../protocols/wire/peer-text.ts';
import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { payoutMachine, type PayoutState } from './payout.machine.ts';

/** The data that a payout's chart stores in addition to its state. */
export interface PayoutData {
  /** The payment hash of the invoice that was tried last. */
  readonly paymentHash: Uint8Array | undefined;
  /** The number of payments that were tried, and why the last one failed. */
  readonly tries: number;
  readonly problem: string | undefined;
}

export type PayoutEvent =
  /** A valid invoice for the payout has come, by a way on which the node may take it. */
  | { readonly type: 'invoiced'; readonly paymentHash: Uint8Array }
  /** The payment of the invoice that was tried last has ended. */
  | { readonly type: 'paid' }
  | { readonly type: 'failed'; readonly problem: string }
  /** The payment could not begin. Its payment hash is then free for other payments, and says nothing of this payout. */
  | { readonly type: 'notBegun'; readonly problem: string }
  | { readonly type: 'cancel' }
  | { readonly type: 'expire' };

export type PayoutEffect =
  /** The node is to begin the invoice's payment in this turn. If it cannot, the answer is `notBegun`. */
  | { readonly type: 'pay' }
  /** The node is to answer the invoice that has just come with an `invoice_error`. */
  | { readonly type: 'refuse'; readonly reason: PeerText }
  /** The node is to tell the sender of the invoice that was tried last that its payment has failed. */
  | { readonly type: 'reportFailure' }
  | Unexpected;

/** Applies one event to a payout. */
export const stepPayout = (
  state: PayoutState,
  data: PayoutData,
  event: PayoutEvent,
): Stepped<PayoutState, PayoutData, PayoutEffect> => stepOnce(payoutMachine, state, data, event);
