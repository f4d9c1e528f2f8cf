import type { Msat } from '../../protocols/units.ts';
import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { creditMachine, type CreditState } from './credit.machine.ts';

/** What is paid back, and by which invoices. */
export interface Refund {
  /** The payment hash of the top-up from which the node pays back, in hex. */
  readonly paymentHash: string;
  /** The payer's invoice, which the node pays. */
  readonly returnInvoice: string;
  /** What is reserved for the refund, with its routing fees. */
  readonly amountMsat: Msat;
}

/** The data that a credit's chart stores in addition to its state. */
export interface CreditData {
  /** Undefined unless a refund is under way. */
  readonly refund: Refund | undefined;
}

export type CreditEvent =
  /** The payer asks for what is left. */
  | { readonly type: 'close'; readonly refund: Refund }
  /** The node gave no clear answer, or the paywall has started again. */
  | { readonly type: 'unanswered' }
  | { readonly type: 'paidBack' }
  /** The node says that the refund was not paid and will not be. */
  | { readonly type: 'refundFailed' };

export type CreditEffect = { readonly type: 'payBack'; readonly refund: Refund } | Unexpected;

export type CreditStep = Stepped<CreditState, CreditData, CreditEffect>;

/** Applies one event to a credit. */
export const stepCredit = (state: CreditState, data: CreditData, event: CreditEvent): CreditStep =>
  stepOnce(creditMachine, state, data, event);
