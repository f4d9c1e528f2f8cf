import { equals } from 'uint8arrays';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { PaymentData } from '../../protocols/onion/payload.ts';
import { maxOf, sumOf, type Msat } from '../../protocols/units.ts';
import { FULFILMENT_BLOCKS } from '../channel/resolution/deadlines.ts';
import type { HtlcLoss } from '../channel/resolution/lost-htlcs.ts';
import { isRightKind } from './amp.ts';
import type { InvoiceData, InvoicePart, PartArrived } from './invoice.ts';

/** How long we wait for the remaining parts after the first has arrived (BOLT 4, "Basic Multi-Part Payments"). */
export const MPP_TIMEOUT_MS = 60_000;

/**
 * Returns the sender's `total_msat`. If the payload has no `total_msat`, the arriving part is the whole payment
 * (BOLT 4, "`payload` format").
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
 * Returns why a part cannot be accepted, or undefined (BOLT 4, "Failure Messages"). The order of the checks matters:
 * 1. The payment secret, and whether the HTLC must use AMP. A sender without the secret must not learn that this
 *    invoice exists.
 * 2. The HTLC's expiry and amount, compared with the onion. A mismatch may be the previous hop's fault, so we return a
 *    specific failure that keeps the payer from blaming us.
 * 3. The terms of the invoice.
 */
export function partFailure(invoice: InvoiceData, event: PartArrived): FailureMessage | undefined {
  const { part, blockHeight } = event;
  if (!knowsSecret(invoice, event.payment) || !isRightKind(invoice, part)) return unknownDetails(part, blockHeight);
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
    (event.isCrowded !== true || completesSet(invoice, event)) &&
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
 * Returns true if the new part completes the payment: the sum of `amt_to_forward` over all parts reaches `total_msat`
 * (BOLT 4, "Basic Multi-Part Payments").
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
 * Returns true if we must fail a whole MPP set because some of its parts are lost. A part is lost if we can no longer
 * claim its funds. Normally, one lost part is enough to fail the whole payment.
 *
 * The exception is a hold invoice whose full amount has arrived (`isComplete`), since the user may already have
 * delivered the goods. We fail such a payment only if all parts are lost, or if a loss is confirmed on chain. Without
 * this exception, the payer could cancel the payment at any moment, by force closing a channel that carries one tiny
 * part.
 */
export const isSetLost = (losses: readonly (HtlcLoss | undefined)[], isComplete: boolean): boolean =>
  losses.includes('confirmed') || (losses.includes('unconfirmed') && !(isComplete && losses.includes(undefined)));

/** Returns the first block height at which at least one of these parts is too close to its expiry to be fulfilled. */
export const lateHeightOf = (parts: readonly InvoicePart[]): number =>
  Math.min(...parts.map(({ cltvExpiry }) => cltvExpiry)) - MIN_BLOCKS_TO_FULFILL + 1;

export const heldMsatOf = (parts: readonly InvoicePart[]): Msat =>
  parts.reduce((sum, { amountMsat }) => sum + amountMsat, 0n);

/** After we fulfill an HTLC, the peer has at least this many blocks to remove it before we force close. */
const REMOVAL_BLOCKS = 3;
/** We fulfill a part only if at least this many blocks remain until its expiry. Otherwise we fail the part. */
export const MIN_BLOCKS_TO_FULFILL = FULFILMENT_BLOCKS + REMOVAL_BLOCKS;

/**
 * Returns whether a part carries the invoice's payment secret. If no secret is expected, the part must not carry one.
 */
export function knowsSecret({ paymentSecret }: InvoiceData, payment: PaymentData | undefined): boolean {
  if (paymentSecret === undefined) return payment === undefined;
  return payment !== undefined && equals(payment.paymentSecret, paymentSecret);
}

/** The payment must be at least the invoice amount, and at most twice that amount (BOLT 4, "Failure Messages"). */
function paysEnough({ amountMsat }: InvoiceData, totalMsat: Msat): boolean {
  return amountMsat === undefined ? totalMsat > 0n : totalMsat >= amountMsat && totalMsat <= 2n * amountMsat;
}

/** We accept no payment for an expired invoice (BOLT 11, "Payer / Payee Requirements"). */
function isExpired({ expiresAtMs }: InvoiceData, nowMs: number): boolean {
  return expiresAtMs !== undefined && nowMs >= expiresAtMs;
}
