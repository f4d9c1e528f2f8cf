import type { CircuitData, HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { TurnEvent } from '../../common/runtime/turn.ts';
import type { HeldForwards } from './held-forwards.ts';
import type { Invoices } from './invoices.ts';
import type { PaymentPlan, PayRequest } from './payment-request.ts';
import type { Payments } from './payments.ts';

/** A part with rows of its own hears of these changes within their turn, so that both are written together. */
export interface PaymentsListener {
  /** What an invoice of BOLT 12 has received changes: its payment is taken, or the chain gives a part of it back. */
  received(paymentHash: Uint8Array, beforeMsat: Msat, nowMsat: Msat): void;
  /** The payment of an invoice of BOLT 12 has ended. `problem` says why, if it failed. */
  ended(paymentHash: Uint8Array, problem: string | undefined): void;
}

/** Lets another part of the node make invoices and payments in the turns that change its own rows. */
export interface PaymentsDesk {
  /** Runs `work` in a turn. Resolves and rejects as `Dispatcher.inTurn` does. */
  command<T>(work: () => T): Promise<T>;
  /** Runs `work` like a command. In a burst of these, all else goes first. It may run twice: see `mayWait`. */
  begin<T>(work: () => T): Promise<T>;
  listen(listener: PaymentsListener): void;
  // The members below work only within a turn.
  afterCommit(action: () => void): void;
  dispatch(event: TurnEvent): void;
  readonly held: HeldForwards;
  /** Returns the unfinished forward of a received HTLC, if it has one. */
  forwardOf(incoming: HtlcLocation): CircuitData | undefined;
  plan(request: PayRequest): PaymentPlan;
  readonly invoices: Pick<Invoices, 'create' | 'get' | 'settle' | 'withdraw' | 'discard'>;
  readonly payments: Pick<Payments, 'pay' | 'stateOf' | 'budgets'>;
}

/** Only such invoices concern the listener, so the others cost no look at its tables. */
export const isBolt12 = (invoice: string | undefined): invoice is string => invoice?.startsWith('lni1') === true;
