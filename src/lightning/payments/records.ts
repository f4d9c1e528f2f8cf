import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { ShareLimit } from '../../../machines/forwarding/peer-share.ts';
import type { PaymentFailure } from '../../../machines/payment/payment.ts';
import type { Route } from '../../../machines/payment/route.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';
import type { Conversion } from '../rates/rate.ts';
import type { Finding } from '../routing/liquidity/findings.ts';
import type { SuccessAction } from './addresses/success-actions.ts';

export type PaymentStatus = 'inFlight' | 'succeeded' | 'failed';

/** One HTLC that was tried, and how it ended. */
export interface AttemptRecord {
  readonly status: PaymentStatus;
  readonly route: Route;
  readonly failure: PaymentFailure | undefined;
  /** The router learned this from it about the channels of the route. */
  readonly learnt: readonly Finding[];
}

/** A payment that this node made or is making. */
export interface PaymentRecord {
  readonly paymentHash: Uint8Array;
  /** The owner's name for the payment, if it has one. */
  readonly label?: string;
  readonly status: PaymentStatus;
  readonly payee: NodeId;
  /** The token with limits that made the payment, or undefined for the one that may do all. */
  readonly tokenId: number | undefined;
  readonly amountMsat: Msat;
  /** The fees of the parts that succeeded or are in flight. */
  readonly feeMsat: Msat;
  readonly isKeysend: boolean;
  /** The payment goes over blinded paths. `payee` has signed the invoice then, and need not be a node. */
  readonly isBlinded: boolean;
  /** The payment hash of the invoice that this payment gives back, if it is a refund. */
  readonly refundOf: Uint8Array | undefined;
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
  readonly preimage: Uint8Array | undefined;
  readonly failure: PaymentFailure | undefined;
  /** Given once the payment has succeeded, if an LNURL server sent one with the invoice. */
  readonly successAction?: SuccessAction;
  /** The attempts, oldest first. */
  readonly attempts: readonly AttemptRecord[];
}

/** `arrived`: the payment would have reached the payee. */
export type ProbeStatus = 'inFlight' | 'arrived' | 'failed';

/** One HTLC of a probe, and how it ended. */
export interface ProbeAttemptRecord extends Omit<AttemptRecord, 'status'> {
  /**
   * `stopped`: a node of the route failed it. `notSent`: it never left this node, which says nothing about the route.
   */
  readonly status: 'inFlight' | 'arrived' | 'stopped' | 'notSent';
  /** Undefined until the channel has offered the HTLC. */
  readonly htlc: HtlcLocation | undefined;
}

/** A probe that this node made or is making. No probe ever pays. */
export interface ProbeRecord extends Pick<
  PaymentRecord,
  | 'paymentHash'
  | 'payee'
  | 'tokenId'
  | 'amountMsat'
  | 'invoice'
  | 'description'
  | 'createdAtMs'
  | 'finishedAtMs'
  | 'failure'
> {
  readonly status: ProbeStatus;
  readonly attempts: readonly ProbeAttemptRecord[];
}

/**
 * `accepted`: some parts are held, and the others are awaited. For a hold invoice: all parts are held, and its owner
 * decides.
 */
export type InvoiceStatus = 'open' | 'accepted' | 'paid' | 'expired' | 'canceled';

/** An invoice that this node made, or a spontaneous payment that it received. */
export interface InvoiceRecord {
  readonly paymentHash: Uint8Array;
  /** The owner's name for the invoice, if it has one. No two invoices have the same. */
  readonly label?: string;
  readonly status: InvoiceStatus;
  /** Undefined for a spontaneous payment. */
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  /** The invoice carries this hash in place of the description. */
  readonly descriptionHash?: Uint8Array | undefined;
  /** The token with limits that made the invoice, or undefined for the one that may do all. */
  readonly tokenId: number | undefined;
  readonly isTemporary: boolean;
  /** Given for an invoice with blinded paths. False if one of them begins at this node, and so names it. */
  readonly isHidden?: boolean | undefined;
  /** The payer of a spontaneous payment sent these with it. */
  readonly customRecords: readonly RawRecord[];
  readonly amountMsat: Msat | undefined;
  /** The price in another currency from which the amount was converted. */
  readonly price?: Conversion | undefined;
  /** A provider deducted this from the payment, as the price of a channel. */
  readonly liquidityFeeMsat?: Msat;
  readonly isHold: boolean;
  /**
   * The payment that a hold invoice holds. At the block height `cancelHeight` this node cancels the invoice by itself.
   * Undefined unless all of the payment is there and the owner has not decided yet.
   */
  readonly held: { readonly amountMsat: Msat; readonly cancelHeight: number } | undefined;
  readonly createdAtMs: number;
  readonly expiresAtMs: number | undefined;
  readonly paidAtMs: number | undefined;
  readonly receivedMsat: Msat | undefined;
  /**
   * Refunds have taken this much of what the payer paid, fees included. A refund in flight counts with its highest fee.
   */
  readonly refundedMsat?: Msat;
  /** Undefined until the invoice is paid. */
  readonly preimage: Uint8Array | undefined;
}

/** `lost`: the outgoing HTLC was paid, the incoming one was not. */
export type ForwardStatus = 'inFlight' | 'settled' | 'failed' | 'lost';

/** An HTLC that this node forwarded, or was asked to forward. */
export interface ForwardRecord {
  readonly status: ForwardStatus;
  /** The state of the forwarding chart. */
  readonly state: string;
  readonly paymentHash: Uint8Array;
  readonly incomingChannelIndex: number;
  readonly incomingHtlcId: bigint;
  readonly incomingMsat: Msat;
  /** The short channel id that the onion gave. */
  readonly outgoingShortChannelId: bigint;
  readonly outgoingChannelIndex: number | undefined;
  readonly outgoingHtlcId: bigint | undefined;
  readonly outgoingMsat: Msat;
  /** This node earned this much: 0 unless the forward is settled, and negative if it is lost. */
  readonly feeMsat: Msat;
  /** BOLT 4's name of the failure if this node failed the HTLC, or `downstream`. */
  readonly failureCode: string | undefined;
  /** Given if this node failed the HTLC because the incoming peer had its share of the outgoing channel. */
  readonly limit: ShareLimit | undefined;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
}

/** A change that is reported once it is on disk. */
export type PaymentsNotice =
  | { readonly type: 'payment'; readonly payment: PaymentRecord }
  | { readonly type: 'probe'; readonly probe: ProbeRecord }
  | { readonly type: 'invoice'; readonly invoice: InvoiceRecord }
  | { readonly type: 'forward'; readonly forward: ForwardRecord }
  | JamNotice
  /** The forwards that an earlier notice of this key reported are no longer held. */
  | { readonly type: 'jamOver'; readonly key: string }
  | LossNotice
  /** Money that an earlier notice of this key reported at risk has come back. */
  | { readonly type: 'lossAverted'; readonly key: string };

/** A report for the node's owner: a peer's forwards take its share of a channel, and a further one was refused. */
export interface JamNotice {
  readonly type: 'jam';
  readonly key: string;
  readonly peer: NodeId;
  readonly channelIndex: number;
  readonly limit: ShareLimit;
  readonly count: number;
  readonly amountMsat: Msat;
}

/** A report for the node's owner: money is lost or may be lost. */
export interface LossNotice {
  readonly type: 'loss';
  /** Names the HTLC or forward that the notice concerns. A later notice of the same key replaces this one. */
  readonly key: string;
  readonly isCertain: boolean;
  readonly paymentHash: Uint8Array;
  readonly amountMsat: Msat;
  readonly reason: string;
}

/**
 * Reports an event that a chart has no answer for. It changed nothing, and this node or one of its channels is at
 * fault.
 */
export interface UnexpectedEvent {
  readonly actor: 'payment' | 'invoice' | 'forwarding' | 'tip' | 'offer' | 'payout';
  /** The payment hash, the HTLC, the payee of a tip, or the id of an offer or a payout. */
  readonly key: string;
  readonly state: string;
  readonly event: string;
}

export interface Page {
  /** The most entries that are returned, newest first. The default is 100. */
  readonly limit?: number;
  /** The number of newest entries that are left out. */
  readonly offset?: number;
  /** The `next` of an earlier page, at whose end this one begins. */
  readonly cursor?: string;
  /** Leaves out entries that were made before this time. */
  readonly sinceMs?: number;
  /** Leaves out entries that were made after this time. */
  readonly untilMs?: number;
  /** Leave out entries that were not paid within these times. Only payments, invoices and forwards are paid. */
  readonly paidSinceMs?: number;
  readonly paidUntilMs?: number;
  /** Leaves out entries that have no HTLC in this channel. */
  readonly channelIndex?: number;
}

export const DEFAULT_PAGE_LIMIT = 100;
