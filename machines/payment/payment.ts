import { createActor, type ActorRefFrom } from 'xstate';
import type { Msat, NodeId } from '../../protocols/units.ts';
import type { HtlcLocation } from '../forwarding/circuit.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { paymentMachine, type PaymentState } from './payment.machine.ts';
import type { Route } from './route.ts';
import type { Unexpected } from './stepping.ts';

/** A part or a payment failed for this reason. The message has the evidence, and the code is for programs. */
export interface PaymentFailure {
  readonly code: string;
  readonly message: string;
  /** The cause in plain words, where neither the code nor the node that reported it says it. */
  readonly cause?: string;
  /** The node that reported the failure, where it is known. */
  readonly nodeId?: NodeId;
  readonly shortChannelId?: bigint;
  /** The part never left this node, so its failure says nothing about the route. */
  readonly isLocal?: true;
}

/** A part is one HTLC of a payment. Failed parts stay in the list: they are the payment's attempts. */
export interface PaymentPart {
  /** The part's place in the list. */
  readonly number: number;
  readonly route: Route;
  /** Undefined until the channel has offered the HTLC. */
  readonly htlc: HtlcLocation | undefined;
  readonly outcome: PartOutcome | undefined;
}

export type PartOutcome =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'failed'; readonly failure: PaymentFailure }
  /** A probe's part reached the payee, who gave it back. */
  | { readonly kind: 'arrived' };

/**
 * A payment's HTLCs are sent to pay, or, for `probe`, to learn whether a payment would arrive. Nobody knows the
 * preimage of a probe's payment hash, so it cannot be settled.
 */
export type PaymentPurpose = 'payment' | 'probe';

/**
 * This is all the data of a payment beside its chart's state: plain data. The payment hub keeps the secrets of its
 * parts.
 */
export interface PaymentData {
  readonly purpose: PaymentPurpose;
  readonly paymentHash: Uint8Array;
  /** The payee should receive this. */
  readonly amountMsat: Msat;
  readonly maxAttempts: number;
  /** No attempt begins after this time. */
  readonly deadlineMs: number;
  readonly parts: readonly PaymentPart[];
  readonly paymentPreimage: Uint8Array | undefined;
  readonly failure: PaymentFailure | undefined;
}

export type PaymentEvent =
  /** The payment should find routes. This event comes again after a restart. */
  | { readonly type: 'search' }
  /** The router found routes for the whole amount that is not in flight, one for each part. */
  | { readonly type: 'routesFound'; readonly routes: readonly Route[] }
  /** `mayWait` says that the payment has time left, and that the loading graph or a returning peer may bring a route. */
  | { readonly type: 'noRoute'; readonly failure: PaymentFailure; readonly mayWait?: boolean }
  /** The only routes begin with channels of ours that take no more HTLCs now. The best one begins with this channel. */
  | { readonly type: 'channelFull'; readonly shortChannelId: bigint }
  /** The only routes lead over channels further on that have refused a part while other payments of ours used them. */
  | { readonly type: 'routeBusy' }
  /** The payment cannot wait for the channel: its time is up, or too many others wait. */
  | {
      readonly type: 'giveUp';
      readonly isChainOld?: boolean;
      readonly isPeerAway?: boolean;
      readonly isRouteBusy?: boolean;
    }
  | { readonly type: 'htlcOffered'; readonly part: number; readonly htlc: HtlcLocation }
  | { readonly type: 'htlcFulfilled'; readonly part: number; readonly paymentPreimage: Uint8Array }
  /**
   * No HTLC of this part is left, if there ever was one. `mayRetry` says that another route may work (BOLT 4,
   * "Receiving Failure Codes"). `isUnknownToPayee` says that the payee itself knows of no such payment
   * (`incorrect_or_unknown_payment_details`), so the part had reached it.
   */
  | {
      readonly type: 'partFailed';
      readonly part: number;
      readonly failure: PaymentFailure;
      readonly mayRetry: boolean;
      readonly isUnknownToPayee: boolean;
      readonly nowMs: number;
    };

export type PaymentEffect =
  /**
   * Asks for routes for the whole amount that is not in flight. `routesFound`, `channelFull`, `routeBusy` or `noRoute`
   * answers it. `isFirst` says that the payment has neither waited nor tried a route yet.
   */
  | { readonly type: 'findRoutes'; readonly isFirst: boolean }
  /** Asks for `search` once the channel takes an HTLC again, or for `giveUp` at the payment's deadline. */
  | { readonly type: 'awaitChannel'; readonly shortChannelId: bigint }
  /** Asks for `search` once a busy channel further on may have room, or for `giveUp` at the payment's deadline. */
  | { readonly type: 'awaitRoute' }
  /** Asks for `search` when more of the graph may have come, and at the payment's deadline at the latest. */
  | { readonly type: 'awaitGraph' }
  /** `htlcOffered` or `partFailed` answers it. */
  | { readonly type: 'sendPart'; readonly part: PaymentPart }
  | Unexpected;

export type PaymentActor = ActorRefFrom<typeof paymentMachine>;

/** Creates a payment. Its first event must be `search`. */
export function createPayment(data: PaymentData, emit: (effect: PaymentEffect) => void): PaymentActor {
  return createActor(cachedLogic(paymentMachine), { input: { data, emit } }).start();
}

/** Brings back a payment from its row on disk. */
export function restorePayment(
  state: PaymentState,
  data: PaymentData,
  emit: (effect: PaymentEffect) => void,
): PaymentActor {
  const snapshot = paymentMachine.resolveState({ value: state, context: { data, emit } });
  return createActor(cachedLogic(paymentMachine), { snapshot, input: { data, emit } }).start();
}
