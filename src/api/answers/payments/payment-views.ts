import type { PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { paidMsatOf } from '../../../common/paid-amount.ts';
import type { AttemptRecord, InvoiceRecord, PaymentRecord, ProbeRecord } from '../../../lightning/payments/records.ts';
import type { Output } from '../../contract.ts';
import { aliasOf, nodeName } from '../channels/shown-channel.ts';
import type { NodeNames } from '../reads.ts';
import { attemptFailureText, failureText } from './failure-text.ts';
import { learntView, type NodeName } from './learnt-view.ts';
import { priceView } from './rates-api.ts';
import { recordsView } from './record-views.ts';
import { requestFactsOf } from './request-facts.ts';

type PaymentView = Output<'payment'>;
type RouteView = PaymentView['attempts'][number]['route'];

/** An invoice repeats the code of its payout, with which a reader could take the money while that is not paid. */
const isWorthMoney = ({ payoutId }: { readonly payoutId?: string | undefined }, isPaid: boolean): boolean =>
  payoutId !== undefined && !isPaid;

export const ampView = ({ amp }: InvoiceRecord): Pick<Output<'settleinvoice'>, 'setId' | 'ampInvoice'> =>
  amp?.kind === 'set'
    ? { setId: hexOf(amp.setId), ...(amp.invoiceHash && { ampInvoice: hexOf(amp.invoiceHash) }) }
    : {};

export function invoiceView(invoice: InvoiceRecord): Output<'settleinvoice'> {
  const {
    paymentHash,
    status,
    invoice: text,
    description,
    label,
    amountMsat,
    tokenId,
    isTemporary,
    isHold,
    isHidden,
    held,
    createdAtMs,
    expiresAtMs,
    paidAtMs,
    receivedMsat,
    refundedMsat,
    preimage,
    customRecords,
  } = invoice;
  const asked = requestFactsOf(text);
  return {
    paymentHash: hexOf(paymentHash),
    ...(text !== undefined && !isWorthMoney(asked, status === 'paid') && { invoice: text }),
    ...(description !== undefined && { description }),
    ...(invoice.descriptionHash && { descriptionHash: hexOf(invoice.descriptionHash) }),
    ...(label !== undefined && { label }),
    ...(amountMsat !== undefined && { amountMsat }),
    ...(invoice.price && { price: priceView(invoice.price) }),
    status,
    ...(tokenId !== undefined && { tokenId }),
    ...(isTemporary && { temporary: true }),
    ...(invoice.transferredMsat !== undefined && { transferredMsat: invoice.transferredMsat }),
    ...(isHold && { hold: true }),
    ...(invoice.amp?.kind === 'invoice' && { amp: true }),
    ...ampView(invoice),
    ...(isHidden !== undefined && { blind: true, hidden: isHidden }),
    ...(held && { heldMsat: held.amountMsat, cancelHeight: held.cancelHeight }),
    createdAt: seconds(createdAtMs),
    ...(expiresAtMs !== undefined && { expiresAt: seconds(expiresAtMs) }),
    ...(paidAtMs !== undefined && { paidAt: seconds(paidAtMs) }),
    ...(receivedMsat !== undefined && { paidMsat: paidMsatOf(invoice), receivedMsat }),
    ...(invoice.liquidityFeeMsat !== undefined && { liquidityFeeMsat: invoice.liquidityFeeMsat }),
    ...(refundedMsat !== undefined && { refundedMsat }),
    ...(preimage && { preimage: hexOf(preimage) }),
    ...recordsView(customRecords),
    ...asked,
  };
}

/** Shows the payment that a call has begun or found. A payment that begins now is in flight at first. */
export const begunView = (node: NodeNames, payment: PaymentRecord): Output<'pay'> => ({
  ...paymentView(payment, node),
  ...(payment.status === 'succeeded' && { alreadyPaid: true }),
});

export function paymentView(payment: PaymentRecord, node: NodeNames): PaymentView {
  const nameOf: NodeName = (nodeId) => nodeName(node, nodeId);
  const { status, feeMsat, isKeysend, isBlinded, refundOf, preimage, attempts, label } = payment;
  const asked = requestFactsOf(payment.invoice);
  const isSecret = isWorthMoney(asked, status === 'succeeded');
  return {
    status,
    ...paymentFacts(isSecret ? { ...payment, invoice: undefined } : payment, node),
    ...asked,
    feeMsat,
    keysend: isKeysend,
    ...(payment.isAmp && { amp: true }),
    ...(payment.isTransfer === true && { transfer: true }),
    ...(isBlinded && { blinded: true }),
    ...(refundOf && { refundOf: hexOf(refundOf) }),
    ...(label !== undefined && { label }),
    ...(preimage && { preimage: hexOf(preimage) }),
    ...(payment.successAction && { successAction: payment.successAction }),
    attempts: attempts.map((attempt) => attemptView(attempt, nameOf)),
  };
}

/** The fields that payments and probes share. */
export function paymentFacts(record: PaymentRecord | ProbeRecord, node: NodeNames) {
  const { paymentHash, payee, tokenId, amountMsat, invoice, description, createdAtMs, finishedAtMs, failure } = record;
  const alias = aliasOf(node, payee);
  const text = failureText(record, (nodeId) => nodeName(node, nodeId));
  return {
    paymentHash: hexOf(paymentHash),
    destination: payee,
    ...(alias !== undefined && { destinationAlias: alias }),
    ...(tokenId !== undefined && { tokenId }),
    amountMsat,
    ...(invoice !== undefined && { invoice }),
    ...(description !== undefined && { description }),
    createdAt: seconds(createdAtMs),
    ...(finishedAtMs !== undefined && { finishedAt: seconds(finishedAtMs) }),
    ...(failure && { failure: failureView(failure, text) }),
  };
}

function attemptView(
  { status, route, paymentHash, failure, learnt }: AttemptRecord,
  nameOf: NodeName,
): PaymentView['attempts'][number] {
  const failedHop = failedHopOf(route, failure);
  return {
    status,
    route: routeView(route),
    ...(paymentHash && { paymentHash: hexOf(paymentHash) }),
    ...(failure && { failure: failureView(failure, attemptFailureText(route, failure, nameOf)) }),
    ...(failedHop !== undefined && { failedHop }),
    learnt: learnt.map((lesson) => learntView(lesson, nameOf)),
  };
}

/** The index of the hop at whose end the payment failed. */
export function failedHopOf({ hops }: Route, failure: PaymentFailure | undefined): number | undefined {
  const at = failure?.nodeId === undefined ? -1 : hops.findIndex(({ nodeId }) => nodeId === failure.nodeId);
  return at === -1 ? undefined : at;
}

/** `message` is the failure in plain words. The failure's own message follows as the evidence. */
export function failureView(
  { code, message: why, nodeId, shortChannelId }: PaymentFailure,
  message: string = why,
): NonNullable<PaymentView['failure']> {
  return {
    code,
    message,
    ...(why !== message && { why }),
    ...(nodeId !== undefined && { nodeId }),
    ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
  };
}

/** A hop in the API is a channel. Its amount is what the node at its end gets: what it forwards, and its fee. */
export function routeView({
  hops,
  amountMsat,
  totalAmountMsat,
  totalFeeMsat,
  cltvExpiry,
  blindedPath,
}: Route): RouteView {
  return {
    amountMsat,
    feeMsat: totalFeeMsat,
    totalMsat: totalAmountMsat,
    cltvExpiry,
    hops: hops.map((hop, index) => ({
      nodeId: hop.nodeId,
      shortChannelId: formatScid(hop.shortChannelId),
      amountMsat: hop.amountToForwardMsat + hop.feeMsat,
      feeMsat: hop.feeMsat,
      cltvExpiry: index === 0 ? cltvExpiry : (hops[index - 1]?.outgoingCltvExpiry ?? cltvExpiry),
    })),
    ...(blindedPath && { blindedPath }),
  };
}

export const seconds = (milliseconds: number): number => Math.floor(milliseconds / 1_000);

/** Removes the properties that are undefined, so that the callee's defaults apply. */
export function defined<T extends object>(value: T): { [K in keyof T]: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(value).filter(([, item]) => item !== undefined)) as {
    [K in keyof T]: Exclude<T[K], undefined>;
  };
}

export function newInvoiceView(record: InvoiceRecord): Output<'invoice'> {
  const view = invoiceView(record);
  const { invoice } = view;
  if (invoice === undefined) throw new Error('expected the text of an invoice that was just made');
  return { ...view, invoice };
}
