/** Tells what a payer has paid from what has arrived. The price of a channel is the payee's cost, and no shortfall. */
import { maxOf, type Msat } from '../../protocols/units.ts';

export interface ReceivedAmounts {
  readonly receivedMsat?: Msat | undefined;
  /** An LSP deducted this from the payment, as the price of a channel. */
  readonly liquidityFeeMsat?: Msat | undefined;
  /** This node has paid this part itself. */
  readonly transferredMsat?: Msat | undefined;
}

/** Returns undefined for an invoice that is not paid. */
export const paidMsatOf = ({ receivedMsat, liquidityFeeMsat = 0n }: ReceivedAmounts): Msat | undefined =>
  receivedMsat === undefined ? undefined : receivedMsat + liquidityFeeMsat;

/** Returns what other nodes have paid, or undefined for an invoice that is not paid. */
export function incomeMsatOf(invoice: ReceivedAmounts): Msat | undefined {
  const paidMsat = paidMsatOf(invoice);
  return paidMsat && maxOf(paidMsat - (invoice.transferredMsat ?? 0n), 0n);
}

/** Returns what refunds have taken of an invoice's payment, and what they may still take. */
export function refundAmountsOf(invoice: ReceivedAmounts & { readonly refundedMsat?: Msat | undefined }): {
  readonly refundedMsat: Msat;
  readonly leftMsat: Msat;
} {
  const { refundedMsat = 0n } = invoice;
  return { refundedMsat, leftMsat: maxOf((incomeMsatOf(invoice) ?? 0n) - refundedMsat, 0n) };
}
