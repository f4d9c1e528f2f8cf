import { createActor, type ActorRefFrom } from 'xstate';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { PaymentData } from '../../protocols/onion/payload.ts';
import type { Msat } from '../../protocols/units.ts';
import type { HtlcLocation } from '../forwarding/circuit.ts';
import type { Unexpected } from '../payment/stepping.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import { invoiceMachine, type InvoiceState } from './invoice.machine.ts';

/**
 * A part is an HTLC that pays an invoice, or some of it. It is held until the whole amount is there, and for a hold
 * invoice until its owner decides.
 */
export interface InvoicePart extends HtlcLocation {
  readonly amountMsat: Msat;
  readonly cltvExpiry: number;
  /** The sender meant this amount to arrive. The HTLC may carry more, since the hop before us may add to it. */
  readonly amtToForwardMsat: Msat;
}

/** This is all the data of an invoice beside its chart's state: plain data. The payment hub keeps the preimage. */
export interface InvoiceData {
  readonly paymentHash: Uint8Array;
  /**
   * A part must bring this secret, or come over a blinded path that stands for it. Undefined for a payment without an
   * invoice, whose preimage is its secret.
   */
  readonly paymentSecret: Uint8Array | undefined;
  /** Undefined where the payer chooses the amount. */
  readonly amountMsat: Msat | undefined;
  /** A part must have this many blocks left to its expiry when it comes. It is never less than `MIN_BLOCKS_TO_TAKE`. */
  readonly minFinalCltvExpiryDelta: number;
  /** The owner of a hold invoice decides whether this node takes the payment, once all of it is there. */
  readonly isHold: boolean;
  /** Undefined for a payment without an invoice, which cannot expire. */
  readonly expiresAtMs: number | undefined;
  /** These HTLCs are held for the invoice, or were fulfilled and are not yet gone for good. */
  readonly parts: readonly InvoicePart[];
  /** The sender says that all parts add up to this. Undefined while there is no part. */
  readonly totalMsat: Msat | undefined;
  /** The held parts are given up at this time. */
  readonly deadlineMs: number | undefined;
  /** All parts that were taken add up to this, less those that the chain gave back after all. */
  readonly receivedMsat: Msat | undefined;
  readonly paidAtMs: number | undefined;
}

/** With each event that could take a payment, the hub says whether the parts that are held can still be claimed. */
export interface HeldParts {
  /** See `isSetLost`. */
  readonly isLost?: boolean;
}

export interface PartArrived extends HeldParts {
  readonly type: 'partArrived';
  readonly part: InvoicePart;
  readonly amtToForwardMsat: Msat;
  readonly outgoingCltvValue: number;
  readonly payment: PaymentData | undefined;
  /** The peer says that it kept `extraFeeMsat` of this part. It may keep `allowedMsat` of all parts together. */
  readonly deduction?: { readonly extraFeeMsat: Msat; readonly allowedMsat: Msat } | undefined;
  readonly blockHeight: number;
  readonly nowMs: number;
}

export type InvoiceEvent =
  /** An HTLC is irrevocably committed, and this node is the last one of its onion. */
  | PartArrived
  /** After a restart the channel repeats that it holds the HTLC and that nothing was decided about it. */
  | { readonly type: 'htlcReceived'; readonly htlc: HtlcLocation }
  /** The HTLC is gone for good. `isPaid` tells whether this node got its amount. */
  | { readonly type: 'htlcEnded'; readonly htlc: HtlcLocation; readonly isPaid: boolean }
  | { readonly type: 'mppTimeout' }
  | (HeldParts & { readonly type: 'blockHeight'; readonly blockHeight: number })
  | { readonly type: 'expire' }
  | { readonly type: 'cancel'; readonly blockHeight: number }
  /** The owner takes the payment that is held. The hub has its preimage. */
  | (HeldParts & { readonly type: 'settle'; readonly blockHeight: number; readonly nowMs: number });

/** An invoice wants these things done. The payment hub adds the preimage, and the secrets that make error packets. */
export type InvoiceEffect =
  | { readonly type: 'fulfillPart'; readonly part: HtlcLocation }
  | { readonly type: 'failPart'; readonly part: HtlcLocation; readonly failure: FailureMessage }
  /** The hub sends `mppTimeout` at this time. */
  | { readonly type: 'setTimer'; readonly atMs: number }
  | { readonly type: 'clearTimer' }
  | Unexpected;

export type InvoiceActor = ActorRefFrom<typeof invoiceMachine>;

/** Creates an open invoice. */
export function createInvoiceActor(data: InvoiceData, emit: (effect: InvoiceEffect) => void): InvoiceActor {
  return createActor(cachedLogic(invoiceMachine), { input: { data, emit } }).start();
}

/** Brings back an invoice from its row on disk. The hub must set the timer again for one that is collecting parts. */
export function restoreInvoice(
  state: InvoiceState,
  data: InvoiceData,
  emit: (effect: InvoiceEffect) => void,
): InvoiceActor {
  const snapshot = invoiceMachine.resolveState({ value: state, context: { data, emit } });
  return createActor(cachedLogic(invoiceMachine), { snapshot, input: { data, emit } }).start();
}
