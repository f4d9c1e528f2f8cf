import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import type { InvoiceState } from '../../../machines/invoice/invoice.machine.ts';
import type { InvoiceData } from '../../../machines/invoice/invoice.ts';
import type { Msat } from '../../../protocols/units.ts';

/** The part that buys just-in-time channels decides by these methods what may be received over them (bLIP 52). */
export interface JitGate {
  /** Returns a promise if the HTLC must wait while the node looks for its channel's funding. It never rejects. */
  fundingCheck(channelIndex: number, htlc: HtlcDetails): Promise<void> | undefined;
  /** Tells whether the HTLC stays within what the owner trusts providers with. */
  admits(channelIndex: number, htlc: HtlcDetails, isForward: boolean): boolean;
  /** Tells whether the channel takes a payment with this hash. A new one takes only those that may buy it. */
  isPayable(channelIndex: number, paymentHash: Uint8Array): boolean;
  /** Returns what the peer of this channel may deduct from all parts of a payment together. */
  allowedFeeMsat(paymentHash: Uint8Array, channelIndex: number, totalMsat: Msat): Msat;
  /** Hears of each step of an invoice within its turn. `key` is the payment hash in hex. */
  invoiceChanged(key: string, state: InvoiceState, data: InvoiceData): void;
  feePaidMsat(paymentHash: Uint8Array): Msat;
}
