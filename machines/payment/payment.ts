import { createActor, type ActorRefFrom } from 'xstate';
import type { Msat, NodeId } from '../../protocols/units.ts';
import type { SlotKind } from '../channel/commitments/balances.ts';
import type { HtlcLocation } from '../forwarding/circuit.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { paymentMachine, type PaymentState } from './payment.machine.ts';
import type { Route } from './route.ts';
import type { Unexpected } from './stepping.ts';

/** The reason why a payment or one of its parts failed. `code` is machine-readable, and `message` gives the details. */
export interface PaymentFailure {
  readonly code: string;
  readonly message: string;
  /** A short explanation for users. It is set if `code` and `nodeId` do not already make the cause clear. */
  readonly cause?: string;
  /** What would make the payment work, for users. It is set if this node has found that out. */
  readonly advice?: string;
  /** The node that reported the failure, if known. */
  readonly nodeId?: NodeId;
  readonly shortChannelId?: bigint;
  /** True if the payment part failed before its HTLC left our node. Such a failure says nothing about the route. */
  readonly isLocal?: true;
  /** The failure message of BOLT 4. It is kept only for a route that the caller gave, who must plan the next one. */
  readonly wire?: Uint8Array;
}

/** A part is one HTLC of a payment. Failed parts stay in `PaymentData.parts`, as a record of the payment's attempts. */
export interface PaymentPart {
  /** The part's index in `PaymentData.parts`. */
  readonly number: number;
  readonly route: Route;
  /** Undefined until the channel has offered the HTLC. */
  readonly htlc: HtlcLocation | undefined;
  readonly outcome: PartOutcome | undefined;
}

export type PartOutcome =
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'failed'; readonly failure: PaymentFailure }
  /** The probe reached the payee, which failed it back. */
  | { readonly kind: 'arrived' };

/**
 * A `probe` only tests whether a payment would arrive. Nobody knows the preimage of its payment hash, so it cannot be
 * settled.
 */
export type PaymentPurpose = 'payment' | 'probe';

/**
 * The data of a payment, excluding the current state of its statechart. The onion secrets of the parts are stored
 * outside the statechart.
 */
export interface PaymentData {
  readonly purpose: PaymentPurpose;
  readonly paymentHash: Uint8Array;
  /** The amount that the payee should receive. */
  readonly amountMsat: Msat;
  readonly maxAttempts: number;
  /** No attempt begins after this time. */
  readonly deadlineMs: number;
  readonly parts: readonly PaymentPart[];
  readonly paymentPreimage: Uint8Array | undefined;
  readonly failure: PaymentFailure | undefined;
}

export type PaymentEvent =
  /** Tells the payment to look for routes. The event is sent again after a restart. */
  | { readonly type: 'search' }
  /** The router found routes for the whole amount that is not yet in flight. Each route becomes one part. */
  | { readonly type: 'routesFound'; readonly routes: readonly Route[] }
  /** The caller gives the route of one part. Such a payment never searches for routes. */
  | { readonly type: 'routeGiven'; readonly route: Route }
  /** A part of a circular payment came back to this node, but over another channel than its route names. */
  | { readonly type: 'partReturned'; readonly part: number; readonly shortChannelId: bigint }
  /**
   * The router found no route. `mayWait` is true if the payment has time left and a route may still appear. A route may
   * appear while the graph is still loading, or when a peer reconnects.
   */
  | { readonly type: 'noRoute'; readonly failure: PaymentFailure; readonly mayWait?: boolean }
  /**
   * Every route starts with a local channel that has no free HTLC slot. `shortChannelId` is the first channel of the
   * best route.
   */
  | { readonly type: 'channelFull'; readonly shortChannelId: bigint; readonly slot?: SlotKind }
  /**
   * Every route uses a busy remote channel. We consider a channel busy if one of our HTLCs failed at that channel while
   * we had other payments in flight over it.
   */
  | { readonly type: 'routeBusy' }
  /** The queued payment cannot wait any longer, because it has timed out or the queue is full. */
  | {
      readonly type: 'giveUp';
      readonly isChainOld?: boolean;
      readonly isPeerOffline?: boolean;
      /** The channel is quiescent, as for a splice. */
      readonly isPaused?: boolean;
      readonly isRouteBusy?: boolean;
    }
  /** The caller wants no further attempt. The parts that are in flight may still succeed. */
  | { readonly type: 'cancel' }
  | { readonly type: 'htlcOffered'; readonly part: number; readonly htlc: HtlcLocation }
  | { readonly type: 'htlcFulfilled'; readonly part: number; readonly paymentPreimage: Uint8Array }
  /**
   * The part failed, and has no HTLC in flight. `mayRetry` is true if another route may work (BOLT 4, "Receiving
   * Failure Codes"). `isUnknownToPayee` is true if the part reached the payee, which returned
   * `incorrect_or_unknown_payment_details`.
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
   * Requests routes for the amount that is not in flight. The response is `routesFound`, `channelFull`, `routeBusy` or
   * `noRoute`. `isFirst` is true for the payment's first search.
   */
  | { readonly type: 'findRoutes'; readonly isFirst: boolean }
  /** Requests a `search` event when the channel has a free HTLC slot, or a `giveUp` event at the payment's deadline. */
  | { readonly type: 'awaitChannel'; readonly shortChannelId: bigint; readonly slot?: SlotKind | undefined }
  /**
   * Waits because a remote channel on the route is busy. Requests a `search` event when that channel may have capacity
   * again, or a `giveUp` event at the payment's deadline.
   */
  | { readonly type: 'awaitRoute' }
  /**
   * Waits for the network graph to load further. Requests a `search` event after the wait, or at the payment's deadline
   * if that comes first.
   */
  | { readonly type: 'awaitGraph' }
  /** Sends one part of the payment as an HTLC. The node responds with an `htlcOffered` or `partFailed` event. */
  | { readonly type: 'sendPart'; readonly part: PaymentPart }
  | Unexpected;

export type PaymentActor = ActorRefFrom<typeof paymentMachine>;

/** Creates a payment. Its first event must be `search` or `routeGiven`. */
export function createPayment(data: PaymentData, emit: (effect: PaymentEffect) => void): PaymentActor {
  return createActor(cachedLogic(paymentMachine), { input: { data, emit } }).start();
}

/** Restores a payment from its stored state. */
export function restorePayment(
  state: PaymentState,
  data: PaymentData,
  emit: (effect: PaymentEffect) => void,
): PaymentActor {
  const snapshot = paymentMachine.resolveState({ value: state, context: { data, emit } });
  return createActor(cachedLogic(paymentMachine), { snapshot, input: { data, emit } }).start();
}
