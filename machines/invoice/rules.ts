import { equals } from 'uint8arrays';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { PaymentData } from '../../protocols/onion/payload.ts';
import { maxOf, sumOf, type Msat } from '../../protocols/units.ts';
import { FULFILMENT_BLOCKS } from '../channel/resolution/deadlines.ts';
import type { HtlcLoss } from '../channel/resolution/lost-htlcs.ts';
import type { InvoiceData, InvoicePart, PartArrived } from './invoice.ts';

/** How long we wait for the remaining parts after the first has arrived (BOLT 4, "Basic Multi-Part Payments"). */
export const MPP_TIMEOUT_MS = 60_000;

/**
 * Returns the sender's `total_msat`. Without that field, this part is the whole payment (BOLT 4, "`payload` format").
 */
export const totalMsatOf = ({ payment, amtToForwardMsat }: PartArrived): Msat => payment?.totalMsat ?? amtToForwardMsat;

/**
 * We return the same failure for every mistake of the payer, so that a prober cannot learn which check failed
 * (BOLT 4, "Failure Messages").
 */
export const unknownDetails = (part: Pick<InvoicePart, 'amountMsat'>, height: number): FailureMessage => ({
  type: 'incorrect_or_unknown_payment_details',
  htlcMsat: part.amountMsat,
  height,
});

/**
 * Returns why a part cannot be accepted, or undefined (BOLT 4, "Failure Messages"). The payment secret is checked
 * first: a sender who does not know it must not learn that this invoice exists. The HTLC's expiry and amount are
 * checked next. The previous hop may have changed them, and the payer should not blame us for that.
 */
export function partFailure(invoice: InvoiceData, event: PartArrived): FailureMessage | undefined {
  const { part, blockHeight } = event;
  if (!knowsSecret(invoice, event.payment)) return unknownDetails(part, blockHeight);
  if (part.cltvExpiry < event.outgoingCltvValue) {
    return { type: 'final_incorrect_cltv_expiry', cltvExpiry: part.cltvExpiry };
  }
  const isDeducted = part.amountMsat < event.amtToForwardMsat || (event.deduction?.extraFeeMsat ?? 0n) > 0n;
  if (isDeducted && !isAgreedDeduction(invoice, event)) {
    return { type: 'final_incorrect_htlc_amount', incomingHtlcAmtMsat: part.amountMsat };
  }
  const isAcceptable =
    paysEnough(invoice, totalMsatOf(event)) &&
    !isExpired(invoice, event.nowMs) &&
    part.cltvExpiry >= blockHeight + invoice.minFinalCltvExpiryDelta;
  return isAcceptable ? undefined : unknownDetails(part, blockHeight);
}

/** Returns the total by which these HTLCs fall short of their `amt_to_forward`. */
export const deductedMsat = (parts: readonly InvoicePart[]): Msat =>
  sumOf(parts.map(({ amountMsat, amtToForwardMsat }) => maxOf(0n, amtToForwardMsat - amountMsat)));

/**
 * bLIP 52: the LSP must declare exactly what it deducts from each part, and the total must not exceed the agreed fee.
 */
const isAgreedDeduction = ({ parts }: InvoiceData, { part, deduction }: PartArrived): boolean =>
  deduction !== undefined &&
  deductedMsat([part]) === deduction.extraFeeMsat &&
  deductedMsat([...parts, part]) <= deduction.allowedMsat;

/**
 * Returns whether the `amt_to_forward` of the held parts and the new part add up to `total_msat` (BOLT 4, "Basic
 * Multi-Part Payments").
 */
export function completesSet({ parts }: InvoiceData, event: PartArrived): boolean {
  const held = parts.reduce((sum, part) => sum + part.amtToForwardMsat, 0n);
  return held + event.amtToForwardMsat >= totalMsatOf(event);
}

/**
 * Returns whether a held part is too close to its expiry to be fulfilled. We force close if a fulfilled HTLC is still
 * pending `FULFILMENT_BLOCKS` before its expiry. So we must fulfill early enough for the peer to remove the HTLC before
 * that deadline (BOLT 2, "`cltv_expiry_delta` Selection").
 */
export const isTooLate = (part: InvoicePart, blockHeight: number): boolean =>
  part.cltvExpiry < blockHeight + MIN_BLOCKS_TO_FULFILL;

/**
 * Returns whether the held parts must be failed, because settling would count funds that we cannot claim.
 *
 * For a fully paid hold invoice, the user may already have delivered the goods. We then fail the set only if all parts
 * are lost, or if a loss is confirmed on chain. Otherwise the payer could cancel at any moment by failing the channel
 * of one tiny part.
 */
export const isSetLost = (losses: readonly (HtlcLoss | undefined)[], isComplete: boolean): boolean =>
  losses.includes('confirmed') || (losses.includes('unconfirmed') && !(isComplete && losses.includes(undefined)));

/** Returns the first block height at which it is too late to fulfill one of these parts. */
export const lateHeightOf = (parts: readonly InvoicePart[]): number =>
  Math.min(...parts.map(({ cltvExpiry }) => cltvExpiry)) - MIN_BLOCKS_TO_FULFILL + 1;

export const heldMsatOf = (parts: readonly InvoicePart[]): Msat =>
  parts.reduce((sum, { amountMsat }) => sum + amountMsat, 0n);

/** The blocks that we allow the peer for removing an HTLC that we have fulfilled. */
const REMOVAL_BLOCKS = 3;
/** A part with fewer blocks until its expiry is failed instead of fulfilled. */
export const MIN_BLOCKS_TO_FULFILL = FULFILMENT_BLOCKS + REMOVAL_BLOCKS;

/**
 * Returns whether a part carries the invoice's payment secret. If no secret is expected, the part must not carry one.
 */
export function knowsSecret({ paymentSecret }: InvoiceData, payment: PaymentData | undefined): boolean {
  if (paymentSecret === undefined) return payment === undefined;
  return payment !== undefined && equals(payment.paymentSecret, paymentSecret);
}

/** The payment must be at least the amount, and at most twice as much (BOLT 4, "Failure Messages"). */
function paysEnough({ amountMsat }: InvoiceData, totalMsat: Msat): boolean {
  return amountMsat === undefined ? totalMsat > 0n : totalMsat >= amountMsat && totalMsat <= 2n * amountMsat;
}

/** An invoice is not paid after its expiry (BOLT 11, "Payer / Payee Requirements"). */
function isExpired({ expiresAtMs }: InvoiceData, nowMs: number): boolean {
  return expiresAtMs !== undefined && nowMs >= expiresAtMs;
}
