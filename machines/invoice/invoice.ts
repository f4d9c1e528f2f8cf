import { createActor, type ActorRefFrom } from 'xstate';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { PaymentData } from '../../protocols/onion/payload.ts';
import type { Msat } from '../../protocols/units.ts';
import type { RawRecord } from '../../protocols/wire/tlv.ts';
import type { HtlcLocation } from '../forwarding/circuit.ts';
import type { Unexpected } from '../payment/stepping.ts';
import { cachedLogic } from '../stepping/cached-logic.ts';
import type { AmpPart, AmpTerms } from './amp.ts';
import { invoiceMachine, type InvoiceState } from './invoice.machine.ts';

/**
 * An HTLC that pays all or part of an invoice. We hold the HTLC until the full amount has arrived. For a hold invoice,
 * we keep holding it until the user settles or cancels.
 */
export interface InvoicePart extends HtlcLocation {
  readonly amountMsat: Msat;
  readonly cltvExpiry: number;
  /** The amount that the sender put in the onion. The HTLC may carry more, since the previous hop may overpay. */
  readonly amtToForwardMsat: Msat;
  /** When the HTLC reached the invoice. Earlier versions did not store this. */
  readonly accepted?: { readonly atMs: number; readonly blockHeight: number };
  readonly amp?: AmpPart;
  /** The payer's custom records. Absent if they equal those that the invoice itself keeps, which are usually none. */
  readonly customRecords?: readonly RawRecord[];
}

/** A part that we have fulfilled. `isLost` is true if it then went back to the payer on chain. */
export interface TakenPart extends Omit<InvoicePart, 'amtToForwardMsat'> {
  readonly isLost?: boolean;
}

/**
 * The data of an invoice, excluding the current state of its statechart. The preimage is stored outside the statechart.
 */
export interface InvoiceData {
  readonly paymentHash: Uint8Array;
  /**
   * Each part must carry this secret, or arrive over one of the invoice's blinded paths. Undefined for a keysend
   * payment, which carries its preimage instead.
   */
  readonly paymentSecret: Uint8Array | undefined;
  /** Undefined if the payer chooses the amount. */
  readonly amountMsat: Msat | undefined;
  /**
   * An arriving part must have at least this many blocks left until its expiry. This value is never less than
   * `MIN_BLOCKS_TO_FULFILL`.
   */
  readonly minFinalCltvExpiryDelta: number;
  /** True for a hold invoice. Once the full amount has arrived, the user decides whether to settle or cancel. */
  readonly isHold: boolean;
  /** When the invoice expires. Undefined for a keysend payment, which has no real invoice and never expires. */
  readonly expiresAtMs: number | undefined;
  /** The HTLCs that we hold for the invoice. A fulfilled HTLC stays in the list until it is irrevocably removed. */
  readonly parts: readonly InvoicePart[];
  /** The sender's `total_msat`. Undefined while there are no parts. */
  readonly totalMsat: Msat | undefined;
  /** The MPP timeout: the time at which an incomplete set of parts is failed. */
  readonly deadlineMs: number | undefined;
  /** The total of the fulfilled parts, minus any that were later lost on chain. */
  readonly receivedMsat: Msat | undefined;
  readonly paidAtMs: number | undefined;
  /** The parts that we have fulfilled. Unlike `parts`, they stay after their HTLCs are removed. */
  readonly taken?: readonly TakenPart[] | undefined;
  readonly amp?: AmpTerms | undefined;
}

/**
 * Tells the invoice's statechart whether we can still claim the HTLCs that we hold for the invoice. Every event that
 * could settle the invoice includes this information.
 */
export interface HeldParts {
  /**
   * True if we must fail all the HTLCs that we hold for this invoice, because we can no longer claim the funds of one
   * or more of them. See `isSetLost`.
   */
  readonly isLost?: boolean;
}

export interface PartArrived extends HeldParts {
  readonly type: 'partArrived';
  readonly part: InvoicePart;
  readonly amtToForwardMsat: Msat;
  readonly outgoingCltvValue: number;
  readonly payment: PaymentData | undefined;
  /**
   * `extraFeeMsat` is the fee deducted from this part, as declared by the LSP. `allowedMsat` is the maximum that the
   * LSP may deduct from all parts together.
   */
  readonly deduction?: { readonly extraFeeMsat: Msat; readonly allowedMsat: Msat } | undefined;
  /** True if the part may not wait for others: see `MAX_WAITING_AMP_HTLCS`. */
  readonly isCrowded?: boolean;
  readonly blockHeight: number;
  readonly nowMs: number;
}

export type InvoiceEvent =
  /** An HTLC is irrevocably committed, and we are its final hop. */
  | PartArrived
  /** After a restart, the channel sends this event for each HTLC that is not yet fulfilled or failed. */
  | { readonly type: 'htlcReceived'; readonly htlc: HtlcLocation }
  /** The HTLC is irrevocably resolved. `isPaid` is true if we received its amount. */
  | { readonly type: 'htlcEnded'; readonly htlc: HtlcLocation; readonly isPaid: boolean }
  | { readonly type: 'mppTimeout' }
  | (HeldParts & { readonly type: 'blockHeight'; readonly blockHeight: number })
  | { readonly type: 'expire' }
  | { readonly type: 'cancel'; readonly blockHeight: number }
  /** The user settles a hold invoice. The code that sends this event must already have the preimage. */
  | (HeldParts & { readonly type: 'settle'; readonly blockHeight: number; readonly nowMs: number });

/**
 * The effects of an invoice. The effects contain no secrets. The effect handler adds the preimage when it fulfills a
 * part, and uses the onion's shared secret to encrypt the error packet when it fails a part.
 */
export type InvoiceEffect =
  | { readonly type: 'fulfillPart'; readonly part: HtlcLocation }
  | { readonly type: 'failPart'; readonly part: HtlcLocation; readonly failure: FailureMessage }
  /** Schedules the `mppTimeout` event for this time. */
  | { readonly type: 'setTimer'; readonly atMs: number }
  | { readonly type: 'clearTimer' }
  | Unexpected;

export type InvoiceActor = ActorRefFrom<typeof invoiceMachine>;

/** Creates an open invoice. */
export function createInvoiceActor(data: InvoiceData, emit: (effect: InvoiceEffect) => void): InvoiceActor {
  return createActor(cachedLogic(invoiceMachine), { input: { data, emit } }).start();
}

/**
 * Restores an invoice from its stored state. If the invoice is still waiting for MPP parts, the caller must set the MPP
 * timer again.
 */
export function restoreInvoice(
  state: InvoiceState,
  data: InvoiceData,
  emit: (effect: InvoiceEffect) => void,
): InvoiceActor {
  const snapshot = invoiceMachine.resolveState({ value: state, context: { data, emit } });
  return createActor(cachedLogic(invoiceMachine), { snapshot, input: { data, emit } }).start();
}
