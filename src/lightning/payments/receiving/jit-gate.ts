import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import type { InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import type { InvoiceData } from '../../../../machines/invoice/invoice.ts';
import type { Msat } from '../../../../protocols/units.ts';

/** Implemented by the LSP client, which decides what may be received over just-in-time channels (bLIP 52). */
export interface JitGate {
  /** Returns a promise if the HTLC must wait while we look for the funding transaction. The promise never rejects. */
  fundingCheck(channelIndex: number, htlc: HtlcDetails): Promise<void> | undefined;
  /** Returns whether the HTLC is within the owner's limit on funds entrusted to LSPs. */
  admits(channelIndex: number, htlc: HtlcDetails, isForward: boolean): boolean;
  /**
   * Returns whether the channel accepts this payment hash. A new channel accepts only payments that can cover its
   * opening fee.
   */
  isPayable(channelIndex: number, paymentHash: Uint8Array): boolean;
  /** Returns the total fee that this channel's peer may deduct from all parts of a payment. */
  allowedFeeMsat(paymentHash: Uint8Array, channelIndex: number, totalMsat: Msat): Msat;
  /** Called within the turn for every invoice event. `key` is the payment hash in hex. */
  invoiceChanged(key: string, state: InvoiceState, data: InvoiceData): void;
  feePaidMsat(paymentHash: Uint8Array): Msat;
}
