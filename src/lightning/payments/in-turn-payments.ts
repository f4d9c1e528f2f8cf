import type { CircuitData, HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { TurnEvent } from '../../common/runtime/turn.ts';
import { StorageError } from '../../common/storage/database.ts';
import type { HeldForwards } from './forwarding/held-forwards.ts';
import type { InvoiceRegistry } from './receiving/invoice-registry.ts';
import type { PaymentPlan, PayRequest } from './sending/payment-request.ts';
import type { PaymentSender } from './sending/payment-sender.ts';
import type { RefundRequest } from './sending/refunds.ts';
import type { Labels } from './storage/labels.ts';

/**
 * A listener for changes to invoices and payments. It is called within the turn that makes the change, so its own
 * writes are part of the same database transaction.
 */
export interface PaymentsListener {
  /**
   * Called when a BOLT 12 invoice's received amount changes: either the invoice was paid, or one of its HTLCs was lost
   * on chain.
   */
  received?(paymentHash: Uint8Array, beforeMsat: Msat, nowMsat: Msat): void;
  /** Called when our payment of an invoice has ended. If the payment failed, `problem` is the reason. */
  ended(paymentHash: Uint8Array, problem: string | undefined, invoice: string): void;
}

/** Lets other modules create invoices and payments atomically with changes to their own tables. */
export interface InTurnPayments {
  /** Runs `work` in a turn. Resolves and rejects as `Dispatcher.inTurn` does. */
  command<T>(work: () => T): Promise<T>;
  /**
   * Like `command`, but with low priority under load. `work` may run twice: see the `mayWait` option of
   * `Dispatcher.inTurn`.
   */
  begin<T>(work: () => T): Promise<T>;
  listen(listener: PaymentsListener): void;
  // The members below work only within a turn.
  afterCommit(action: () => void): void;
  dispatch(event: TurnEvent): void;
  readonly held: HeldForwards;
  /** Returns the circuit of an incoming HTLC, or undefined if the HTLC is not currently being forwarded. */
  forwardOf(incoming: HtlcLocation): CircuitData | undefined;
  plan(request: PayRequest): PaymentPlan;
  /** See `Refunds.plan`. */
  planRefund(request: RefundRequest, tokenId: number | undefined): PaymentPlan | undefined;
  readonly labels: Pick<Labels, 'set'>;
  readonly invoices: Pick<InvoiceRegistry, 'create' | 'get' | 'settle' | 'withdraw' | 'discard'>;
  readonly payments: Pick<PaymentSender, 'pay' | 'stateOf' | 'budgets'>;
}

/**
 * Returns why a payment was refused before it began. After any other error the payment may be half begun, so this throws
 * in a way that discards the turn. A `StorageError` would let the turn commit, as every `RunnelError` does.
 */
export function reasonOfRefusal(error: unknown): string {
  if (error instanceof StorageError) throw new Error(error.message, { cause: error });
  if (error instanceof RunnelError) return error.message;
  throw error;
}

export const isBolt12 = (invoice: string | undefined): invoice is string => invoice?.startsWith('lni1') === true;
