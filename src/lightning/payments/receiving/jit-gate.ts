import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import type { InvoiceState } from '../../../../machines/invoice/invoice.machine.ts';
import type { InvoiceData } from '../../../../machines/invoice/invoice.ts';
import type { Msat } from '../../../../protocols/units.ts';

/** Implemented by the LSP client, which decides what may be received over just-in-time channels (bLIP 52). */
export interface JitGate {
  /**
   * Looks up the channel's funding transaction, if that is necessary before we process the HTLC. Returns undefined if
   * no lookup is needed. Otherwise returns a promise that resolves when the lookup is done. The promise never rejects.
   */
  fundingCheck(channelIndex: number, htlc: HtlcDetails): Promise<void> | undefined;
  /** Returns whether we may accept the HTLC, given the owner's limit on how much money we entrust to LSPs. */
  admits(channelIndex: number, htlc: HtlcDetails, isForward: boolean): boolean;
  /**
   * Returns whether we may receive a payment with this hash over the channel. Over a new just-in-time channel, we
   * accept only payments that can cover the channel's opening fee.
   */
  isPayable(channelIndex: number, paymentHash: Uint8Array): boolean;
  /** Returns the maximum fee that this channel's peer may deduct from a payment, summed over all parts. */
  allowedFeeMsat(paymentHash: Uint8Array, channelIndex: number, totalMsat: Msat): Msat;
  /** Called within the turn for every invoice event. `key` is the payment hash in hex. */
  invoiceChanged(key: string, state: InvoiceState, data: InvoiceData): void;
  feePaidMsat(paymentHash: Uint8Array): Msat;
}
