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
  /** What the router learned about the route's channels from this attempt. */
  readonly learnt: readonly Finding[];
}

/** A payment that this node made or is making. */
export interface PaymentRecord {
  readonly paymentHash: Uint8Array;
  /** The owner's name for the payment, if it has one. */
  readonly label?: string;
  readonly status: PaymentStatus;
  readonly payee: NodeId;
  /** The restricted token that made the payment, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  readonly amountMsat: Msat;
  /** The fees of the parts that succeeded or are in flight. */
  readonly feeMsat: Msat;
  readonly isKeysend: boolean;
  /** The payment uses blinded paths. `payee` is then the invoice's signing key, which may not be a node id. */
  readonly isBlinded: boolean;
  /** For a refund, the payment hash of the refunded invoice. */
  readonly refundOf: Uint8Array | undefined;
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
  readonly preimage: Uint8Array | undefined;
  readonly failure: PaymentFailure | undefined;
  /** The LNURL success action, if any. Set only after the payment has succeeded. */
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
 * `accepted`: some MPP parts have arrived and the rest are awaited. For a hold invoice, it means that all parts have
 * arrived and the owner must settle or cancel.
 */
export type InvoiceStatus = 'open' | 'accepted' | 'paid' | 'expired' | 'canceled';

/** An invoice that this node made, or a keysend payment that it received. */
export interface InvoiceRecord {
  readonly paymentHash: Uint8Array;
  /** The owner's label for the invoice, if any. Invoice labels are unique. */
  readonly label?: string;
  readonly status: InvoiceStatus;
  /** Undefined for a keysend payment. */
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  /** The invoice carries this hash in place of the description. */
  readonly descriptionHash?: Uint8Array | undefined;
  /** The restricted token that made the invoice, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  readonly isTemporary: boolean;
  /** Set for an invoice with blinded paths. False if we are the introduction node of a path, which reveals our id. */
  readonly isHidden?: boolean | undefined;
  /** The custom TLV records of a keysend payment. */
  readonly customRecords: readonly RawRecord[];
  readonly amountMsat: Msat | undefined;
  /** The price in another currency from which the amount was converted. */
  readonly price?: Conversion | undefined;
  /** The channel opening fee that an LSP deducted from the payment. */
  readonly liquidityFeeMsat?: Msat;
  readonly isHold: boolean;
  /**
   * The accepted payment of a hold invoice, set from the arrival of all parts until the owner settles or cancels. The
   * node cancels the invoice automatically at block `cancelHeight`.
   */
  readonly held: { readonly amountMsat: Msat; readonly cancelHeight: number } | undefined;
  readonly createdAtMs: number;
  readonly expiresAtMs: number | undefined;
  readonly paidAtMs: number | undefined;
  readonly receivedMsat: Msat | undefined;
  /** The total of all refunds, including routing fees. A refund in flight counts with its fee limit. */
  readonly refundedMsat?: Msat;
  /** Undefined until the invoice is paid. */
  readonly preimage: Uint8Array | undefined;
}

/** `lost`: the outgoing HTLC was paid, the incoming one was not. */
export type ForwardStatus = 'inFlight' | 'settled' | 'failed' | 'lost';

/** An HTLC that this node forwarded, or was asked to forward. */
export interface ForwardRecord {
  readonly status: ForwardStatus;
  /** The state of the forwarding statechart. */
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
  /** The fee earned: 0 unless the forward is settled, and negative if it is lost. */
  readonly feeMsat: Msat;
  /** BOLT 4's name of the failure if this node failed the HTLC, or `downstream`. */
  readonly failureCode: string | undefined;
  /** Set if this node failed the HTLC because the incoming peer had used up its share of the outgoing channel. */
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
  /** The jam that was reported with this key has ended. */
  | { readonly type: 'jamOver'; readonly key: string }
  | LossNotice
  /** The funds are safe again. `key` identifies the earlier notice that reported them at risk. */
  | { readonly type: 'lossAverted'; readonly key: string };

/** Reports that a forward was rejected because its incoming peer has used up its share of the outgoing channel. */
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
 * Reports an event that a statechart does not handle in its current state. The event was ignored, and indicates a bug.
 */
export interface UnexpectedEvent {
  readonly actor: 'payment' | 'invoice' | 'forwarding' | 'tip' | 'offer' | 'payout';
  /** The payment hash, the HTLC, the payee of a tip, or the id of an offer or a payout. */
  readonly key: string;
  readonly state: string;
  readonly event: string;
}

export interface Page {
  /** The maximum number of entries to return, newest first. The default is 100. */
  readonly limit?: number;
  /** The number of newest entries that are left out. */
  readonly offset?: number;
  /** The `next` value of the previous page. */
  readonly cursor?: string;
  /** Omits entries that were made before this time. */
  readonly sinceMs?: number;
  /** Omits entries that were made after this time. */
  readonly untilMs?: number;
  /** Omits entries that were not settled in this period. Applies only to payments, invoices and forwards. */
  readonly paidSinceMs?: number;
  readonly paidUntilMs?: number;
  /** Omits entries that have no HTLC in this channel. */
  readonly channelIndex?: number;
}

export const DEFAULT_PAGE_LIMIT = 100;
