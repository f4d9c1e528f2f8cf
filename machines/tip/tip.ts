import type { Msat } from '../../protocols/units.ts';
import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { tipMachine, type TipState } from './tip.machine.ts';

/** One payment for a tip. `totalMsat` is the part of `owedTotalMsat` that it stands for. */
export interface TipPayment {
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat;
  readonly totalMsat: Msat;
}

/** The data that a tip's chart stores in addition to its state. */
export interface TipData {
  /**
   * The payee is to get this much. `owedTotalMsat` is the sum of the tips, over all payees, of which this is the
   * payee's share.
   */
  readonly owedMsat: Msat;
  readonly owedTotalMsat: Msat;
  /** The payment in flight, if there is one. */
  readonly sent: TipPayment | undefined;
  /** The number of times in a row that the payee could not be paid, and why not. */
  readonly tries: number;
  readonly problem: string | undefined;
}

export type TipEvent =
  /** The time has come to look at the tip. */
  | { readonly type: 'due' }
  /** A payment begins in this turn. */
  | { readonly type: 'begun'; readonly payment: TipPayment }
  /** The payment has not ended yet. */
  | { readonly type: 'pending' }
  | { readonly type: 'paid' }
  /** No payment could begin, or the one in flight has failed. */
  | { readonly type: 'failed'; readonly problem: string };

export type TipEffect =
  /** The node is to pay what is owed, or as much of it as one payment can carry. The answer is `begun` or `failed`. */
  | { readonly type: 'pay' }
  /** The node is to find out how the payment ended. The answer is `pending`, `paid` or `failed`. */
  | { readonly type: 'follow' }
  /** The tip is due again at the end of a minute: with 1 the present one, with 2 the next one. */
  | { readonly type: 'wait'; readonly minutes: number }
  | Unexpected;

export type TipStep = Stepped<TipState, TipData, TipEffect>;

/** Applies one event to a tip. */
export const stepTip = (state: TipState, data: TipData, event: TipEvent): TipStep =>
  stepOnce(tipMachine, state, data, event);
