import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { ShareLimit } from '../../../machines/forwarding/peer-share.ts';
import type { AmpTerms } from '../../../machines/invoice/amp.ts';
import type { TakenPart } from '../../../machines/invoice/invoice.ts';
import type { PaymentFailure } from '../../../machines/payment/payment.ts';
import type { Route } from '../../../machines/payment/route.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';
import type { Conversion } from '../rates/rate.ts';
import type { Finding } from '../routing/liquidity/findings.ts';
import type { SuccessAction } from './addresses/success-actions.ts';

export type PaymentStatus = 'inFlight' | 'succeeded' | 'failed';

/** One attempt of a payment: the route that we tried for an HTLC, and the outcome. */
export interface AttemptRecord {
  readonly status: PaymentStatus;
  readonly route: Route;
  /** The hash of the HTLC, if it differs from the payment's, as in AMP. */
  readonly paymentHash?: Uint8Array | undefined;
  readonly failure: PaymentFailure | undefined;
  /** What the router learned about the route's channels from this attempt. */
  readonly learnt: readonly Finding[];
}

/** A payment that this node made or is making. */
export interface PaymentRecord {
  readonly paymentHash: Uint8Array;
  /** Counts this node's payments from 1. A failed payment that is tried again gets a new index. See `indexes.ts`. */
  readonly paymentIndex?: number | undefined;
  /** The owner's label for the payment, if any. */
  readonly label?: string;
  readonly status: PaymentStatus;
  readonly payee: NodeId;
  /** The restricted token that made the payment, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  readonly amountMsat: Msat;
  /** The fees of the parts that succeeded or are in flight. */
  readonly feeMsat: Msat;
  readonly isKeysend: boolean;
  /** The custom TLV records for the payee. If the caller gives the routes, they are those of the latest part. */
  readonly customRecords?: readonly RawRecord[];
  /** For an AMP payment, `paymentHash` is the set id, and `preimage` is that of one part. */
  readonly isAmp?: boolean;
  /**
   * Whether the payment uses blinded paths. If so, `payee` is the invoice's signing key, which is not necessarily a
   * node id.
   */
  readonly isBlinded: boolean;
  /** For a refund, the payment hash of the refunded invoice. */
  readonly refundOf: Uint8Array | undefined;
  /** True if the payment moves money between our own channels. See `Transfers`. */
  readonly isTransfer?: boolean;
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

/** The status `arrived` means that the probe reached the payee, so a real payment would have arrived too. */
export type ProbeStatus = 'inFlight' | 'arrived' | 'failed';

/** One HTLC of a probe, and how it ended. */
export interface ProbeAttemptRecord extends Omit<AttemptRecord, 'status'> {
  /**
   * - `stopped`: a node on the route failed the HTLC.
   * - `notSent`: the HTLC never left this node, so the attempt tells us nothing about the route.
   */
  readonly status: 'inFlight' | 'arrived' | 'stopped' | 'notSent';
  /** Undefined until the channel has offered the HTLC. */
  readonly htlc: HtlcLocation | undefined;
}

/** A probe that this node made or is making. A probe never transfers funds. */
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
 * The meaning of `accepted` depends on the kind of invoice:
 * - For an ordinary invoice, some MPP parts have arrived, and we are waiting for the rest.
 * - For a hold invoice, all parts have arrived, and the owner must settle or cancel.
 */
export type InvoiceStatus = 'open' | 'accepted' | 'paid' | 'expired' | 'canceled';

/** An HTLC that we hold for an invoice, or that has paid it. */
export interface InvoiceHtlcRecord extends Omit<TakenPart, 'amp' | 'isLost'> {
  /** `lost` means that we fulfilled the HTLC, but it went back to the payer on chain. */
  readonly status: 'accepted' | 'settled' | 'lost';
  /** When we fulfilled the HTLC. */
  readonly resolvedAtMs: number | undefined;
  /** The preimage is set once the HTLC is settled. */
  readonly amp:
    | { readonly paymentHash: Uint8Array; readonly childIndex: number; readonly preimage: Uint8Array | undefined }
    | undefined;
}

/** An invoice that this node created, or a keysend or AMP payment that this node received. */
export interface InvoiceRecord {
  readonly paymentHash: Uint8Array;
  /** Counts this node's invoices from 1. A payment of an AMP invoice has none. See `indexes.ts`. */
  readonly addIndex?: number | undefined;
  /** Counts the settlements from 1. It stays if the payment is lost on chain. An AMP invoice has none. */
  readonly settleIndex?: number | undefined;
  /** The owner's label for the invoice, if any. Invoice labels are unique. */
  readonly label?: string;
  readonly status: InvoiceStatus;
  /** The encoded invoice. Undefined for a keysend or AMP payment. */
  readonly invoice: string | undefined;
  readonly description: string | undefined;
  /** The description hash, if the invoice carries a hash in place of the description. */
  readonly descriptionHash?: Uint8Array | undefined;
  /** The restricted token that made the invoice, or undefined for the full-access token. */
  readonly tokenId: number | undefined;
  readonly isTemporary: boolean;
  /**
   * Whether the invoice's blinded paths hide our node id. False if we are the introduction node of any path. Undefined
   * for an invoice without blinded paths.
   */
  readonly isHidden?: boolean | undefined;
  /** True if the caller chose the route hints. */
  readonly hasOwnHints?: boolean | undefined;
  readonly amp?: AmpTerms | undefined;
  /** Failed HTLCs are not kept, since a payer could make us store any number of them. */
  readonly htlcs: readonly InvoiceHtlcRecord[];
  /** The custom TLV records of a keysend or AMP payment. */
  readonly customRecords: readonly RawRecord[];
  readonly amountMsat: Msat | undefined;
  /** The original price, if the amount was converted from another currency. */
  readonly price?: Conversion | undefined;
  /** The channel opening fee that an LSP deducted from the payment. */
  readonly liquidityFeeMsat?: Msat;
  readonly isHold: boolean;
  /**
   * The accepted payment of a hold invoice. This field is set once all parts have arrived, and cleared when the owner
   * settles or cancels. The node cancels the invoice automatically at block `cancelHeight`.
   */
  readonly held: { readonly amountMsat: Msat; readonly cancelHeight: number } | undefined;
  readonly createdAtMs: number;
  readonly expiresAtMs: number | undefined;
  readonly paidAtMs: number | undefined;
  readonly receivedMsat: Msat | undefined;
  /**
   * The total of all refunds, including routing fees. For a refund that is still in flight, we count its fee limit as
   * its fee.
   */
  readonly refundedMsat?: Msat;
  /** The part of the amount that this node has paid itself. See `Transfers`. */
  readonly transferredMsat?: Msat;
  /** Undefined until the invoice is paid, and for AMP, where each HTLC has its own. */
  readonly preimage: Uint8Array | undefined;
}

/** An invoice with the terms that events and Runnel's own API do not show. */
export interface InvoiceDetails extends InvoiceRecord {
  /** The preimage if we know it, even of an unpaid invoice. Whoever learns it can take a payment on its way to us. */
  readonly secretPreimage: Uint8Array | undefined;
  /** Undefined for an invoice with blinded paths, whose secret no payer may learn. */
  readonly paymentSecret: Uint8Array | undefined;
  readonly finalCltvDelta: number;
  /** The total that the payer has announced for the parts. */
  readonly totalMsat: Msat | undefined;
}

/** The status `lost` means that we paid the outgoing HTLC but could not claim the incoming HTLC. */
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
  /** The outgoing short channel id, as specified in the onion. */
  readonly outgoingShortChannelId: bigint;
  readonly outgoingChannelIndex: number | undefined;
  readonly outgoingHtlcId: bigint | undefined;
  readonly outgoingMsat: Msat;
  /** A hook gave the preimage, so no outgoing HTLC was offered, and we keep `outgoingMsat` too. */
  readonly isSettledByHook: boolean;
  /**
   * The fee that we earned. It is 0 until the forward is settled. If we lost the forwarded amount, the value is
   * negative.
   */
  readonly feeMsat: Msat;
  /**
   * Why the HTLC failed. If this node failed the HTLC, the value is the BOLT 4 name of the failure. If a later node on
   * the route failed it, the value is `downstream`.
   */
  readonly failureCode: string | undefined;
  /**
   * Set if we failed the HTLC because the incoming peer had used up its share of the outgoing channel. The value says
   * whether the peer ran out of HTLC slots or of liquidity.
   */
  readonly limit: ShareLimit | undefined;
  readonly createdAtMs: number;
  readonly finishedAtMs: number | undefined;
}

/** A notification about a payment, probe, invoice or forward. It is published once the change is on disk. */
export type PaymentsNotice =
  | { readonly type: 'payment'; readonly payment: PaymentRecord }
  | { readonly type: 'probe'; readonly probe: ProbeRecord }
  | { readonly type: 'invoice'; readonly invoice: InvoiceRecord }
  | { readonly type: 'forward'; readonly forward: ForwardRecord }
  | JamNotice
  /** A channel jam has ended. `key` identifies the earlier `JamNotice`. */
  | { readonly type: 'jamOver'; readonly key: string }
  | LossNotice
  /** The funds are safe again. `key` identifies the earlier notice that reported them at risk. */
  | { readonly type: 'lossAverted'; readonly key: string };

/**
 * Reports that we rejected a forward because the incoming peer has used up its share of the outgoing channel's HTLC
 * slots or liquidity.
 */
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
  /** Identifies the affected HTLC or forward. A later notice with the same key replaces this notice. */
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
  /**
   * Identifies the actor. Depending on `actor`, this is a payment hash, an HTLC, the payee of a tip, or the id of an
   * offer or a payout.
   */
  readonly key: string;
  readonly state: string;
  readonly event: string;
}

export interface Page {
  /** For payments and invoices: true selects the transfers, and false all others. By default, a list has both. */
  readonly transfers?: boolean;
  /** The maximum number of entries to return, newest first. The default is 100. */
  readonly limit?: number;
  /** The number of entries to skip, starting from the newest. */
  readonly offset?: number;
  /** The `next` value of the previous page. */
  readonly cursor?: string;
  /** Omits entries that were made before this time. */
  readonly sinceMs?: number;
  /** Omits entries that were made after this time. */
  readonly untilMs?: number;
  /**
   * Selects only the entries that were settled between `paidSinceMs` and `paidUntilMs`. Applies only to payments,
   * invoices and forwards.
   */
  readonly paidSinceMs?: number;
  readonly paidUntilMs?: number;
  /** Selects only the entries that have an HTLC in this channel. */
  readonly channelIndex?: number;
}

export const DEFAULT_PAGE_LIMIT = 100;
