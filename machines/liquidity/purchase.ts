import { initialTransition } from 'xstate';
import type { Msat, NodeId, Sat } from '../../protocols/units.ts';
import { stepOnce } from '../payment/stepping.ts';
import { purchaseMachine, type PurchaseState } from './purchase.machine.ts';

/** The buyer keeps this about one channel that it buys, beside the chart's state. */
export interface PurchaseData {
  /** This is the hash of the LSP's invoice for an order, and of our own invoice for a just-in-time channel. */
  readonly paymentHash: Uint8Array;
  readonly kind: 'order' | 'jit';
  readonly provider: NodeId;
  /** The node decided by itself, so the price counts against the monthly budget. */
  readonly isAutomatic: boolean;
  readonly priceMsat: Msat;
  /** Given if the payer chooses the amount. `priceMsat` is the least fee then. */
  readonly feePpm?: number | undefined;
  /** The amount that we have paid the LSP. It stays 0 if another wallet pays the order. */
  readonly feePaidMsat: Msat;
  readonly capacitySat?: Sat | undefined;
  readonly leaseBlocks: number;
  readonly orderId?: string | undefined;
  readonly invoice?: string | undefined;
  /** The LSP broadcasts the funding transaction only once it has the preimage (`client_trusts_lsp`). */
  readonly trustsProvider: boolean;
  /** The LSP's channels with a lower index are older than the purchase. */
  readonly firstChannelIndex: number;
  readonly channelIndex?: number | undefined;
  readonly channelId?: string | undefined;
  /** The channel must have confirmed by this block. */
  readonly dueHeight?: number | undefined;
  readonly leaseEndHeight?: number | undefined;
  /** The amount that we lose if the funding transaction never confirms. It is kept after the channel is gone. */
  readonly atRiskMsat: Msat;
  readonly problem?: string | undefined;
  readonly createdMs: number;
  /** Nobody can begin to pay after this time. */
  readonly expiresMs: number;
  readonly paidMs?: number | undefined;
}

export type PurchaseEvent =
  /** This node's payment for an order is in flight, or the LSP says that it holds another wallet's. */
  | { readonly type: 'paymentSent'; readonly height: number }
  | { readonly type: 'paymentFailed'; readonly problem: string }
  /** The invoice holds a part from which the LSP has deducted its fee. */
  | { readonly type: 'partHeld'; readonly channelIndex: number }
  | { readonly type: 'partsFailed' }
  | { readonly type: 'paid'; readonly feePaidMsat: Msat; readonly nowMs: number; readonly height: number }
  | { readonly type: 'refunded' }
  /** The invoice can buy no channel any more. */
  | { readonly type: 'lapsed' }
  | {
      readonly type: 'opened';
      readonly channelIndex: number;
      readonly channelId: string | undefined;
      readonly capacitySat: Sat;
      readonly height: number;
    }
  | { readonly type: 'riskChanged'; readonly atRiskMsat: Msat }
  | { readonly type: 'confirmed' }
  | { readonly type: 'late' | 'broken'; readonly problem: string }
  /** The lease has run out, or this node closes the channel. */
  | { readonly type: 'released' };

export interface Purchase extends PurchaseData {
  readonly state: PurchaseState;
  /** The purchase entered its state at this time. */
  readonly changedMs: number;
}

/** Takes a purchase through one event of its chart. Returns the same object if the chart ignores the event. */
export function stepPurchase(purchase: Purchase, event: PurchaseEvent, nowMs: number): Purchase {
  const { state, data } = stepOnce(purchaseMachine, purchase.state, purchase, event);
  return state === purchase.state ? data : { ...data, state, changedMs: nowMs };
}

export const isFinished = ({ state }: Purchase): boolean =>
  purchaseMachine.states[state]?.tags.includes('finished') === true;

/** Returns whether the LSP has yet to deliver the channel, or to get the payment for it. */
export const isPending = (purchase: Purchase): boolean => purchase.state !== 'leased' && !isFinished(purchase);

export function newPurchase(data: PurchaseData): Purchase {
  const [{ value }] = initialTransition(purchaseMachine, { data, emit: () => {} });
  return { ...data, state: value as PurchaseState, changedMs: data.createdMs };
}
