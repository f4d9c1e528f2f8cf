import type { Msat } from '../../../../protocols/units.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import type { Spenders } from '../budgets/budget.ts';
import type { BudgetsOptions } from '../budgets/budgets.ts';
import type { Purchases } from '../http-records/purchases.ts';
import type { PaymentsListener } from '../in-turn-payments.ts';
import type { MoneyListener } from '../money-changes.ts';
import type { PaymentsNotice, UnexpectedEvent } from '../records.ts';
import type { PaymentStore } from '../storage/payment-store.ts';
import type { CurrentTurn } from '../switch/current-turn.ts';
import type { RouteSources } from './search-routes.ts';

export interface PaymentSenderOptions extends RouteSources {
  readonly store: PaymentStore;
  readonly tokens: Spenders;
  readonly purchases: Purchases;
  readonly lockedSince: BudgetsOptions['lockedSince'];
  /** Returns why the node's validating signer would not sign a payment of this amount, if there is a reason. */
  readonly refusePayment?:
    | ((payment: {
        readonly amountMsat: Msat;
        readonly paymentHash: Uint8Array;
      }) => { readonly code: string; readonly reason: string } | undefined)
    | undefined;
  readonly currentTurn: CurrentTurn;
  readonly randomBytes: RandomBytes;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
  /** Called when a rebalance has failed. May be called more than once for the same rebalance. */
  readonly onRebalancingFailed: (paymentHash: Uint8Array) => void;
  readonly onEnded: PaymentsListener['ended'];
  readonly publish: (notice: PaymentsNotice) => void;
  readonly onMoney?: MoneyListener;
  readonly onUnexpected: (unexpected: UnexpectedEvent) => void;
}
