/** Turns what a turn has changed into entries of the feed, and entries into the events that the API shows. */
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../../machines/channel/data.ts';
import { bytesOf, displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { decodeJson, encodeJson } from '../../../../protocols/json.ts';
import { paidMsatOf, type ReceivedAmounts } from '../../../common/paid-amount.ts';
import { atOnce } from '../../../common/runtime/slices.ts';
import { InvalidValue, readRow, unlessDamaged } from '../../../common/storage/damaged-rows.ts';
import {
  CHANNEL_LOST,
  ORDER_EXPIRED,
  readMovement,
  rowIdOf,
  type FeedEntry,
  type NewEntry,
} from '../../../lightning/feed/money-feed.ts';
import type { MoneyChange } from '../../../lightning/payments/money-changes.ts';
import type { PaymentService } from '../../../lightning/payments/payment-service.ts';
import type { Order } from '../../../lightning/payments/receiving/orders.ts';
import { safeEncode } from '../../compiled.ts';
import { feedEvent, type FeedEvent } from '../../contract/feed.ts';
import type { ApiNode } from '../../core-parts.ts';
import { invoiceView, paymentView, seconds } from '../payments/payment-views.ts';
import type { NodeNames } from '../reads.ts';
import { transactionViews } from '../transactions-api.ts';

type PaymentParts = NodeNames & {
  readonly payments: Pick<PaymentService, 'getInvoice' | 'getPayment' | 'liquidityFeeMsat' | 'transfers'>;
};

/**
 * Nearly all entries are of paid invoices and successful payments, whose rows stay, so they need no copy. A failed
 * payment is replaced when it is tried again, and a hold invoice moves on.
 */
export function paymentEntry(
  node: PaymentParts,
  { type, paymentHash: subject, tokenId, amountMsat }: MoneyChange,
): NewEntry {
  const { payments } = node;
  if (type === 'invoice.paid' || type === 'payment.succeeded') {
    const kind = type === 'invoice.paid' ? 'invoice' : 'payment';
    const isTransfer = payments.transfers.has(`${kind}s`, subject);
    return { type: isTransfer ? `${kind}.transferred` : type, subject, tokenId, amountMsat };
  }
  const view =
    type === 'payment.failed'
      ? paymentView(payments.getPayment(subject), node)
      : invoiceView(payments.getInvoice(subject));
  const snapshot = encodeJson(type === 'invoice.reversed' ? { reversedMsat: amountMsat, ...view } : view);
  return { type, subject, tokenId, snapshot };
}

export function lostChannelEntry(data: ChannelData & { readonly funding: Funding }): NewEntry {
  const fundingTxid = displayTxid(data.funding.txid);
  const lost = {
    channelId: hexOf(channelIdOf(data)),
    nodeId: hexOf(data.remoteNodeId),
    fundingTxid,
    lostMsat: data.toLocalMsat,
  };
  return { type: CHANNEL_LOST, subject: bytesOf(fundingTxid), snapshot: encodeJson(lost) };
}

/**
 * Returns the function that shows entries. It takes many at once, since transactions need a look at all channels. It
 * leaves out an entry whose row is damaged, or whose payment or invoice is.
 */
export function feedEvents(node: ApiNode): (entries: readonly FeedEntry[]) => FeedEvent[] {
  const viewsOf = transactionViews(node);
  function each<Item>(entries: readonly FeedEntry[], read: (entry: FeedEntry) => Item): Item[] {
    const { database } = node.options;
    return entries.flatMap(
      (entry) => unlessDamaged(() => readRow(database, rowIdOf(entry), () => [read(entry)])) ?? [],
    );
  }
  return (entries) => {
    const onchain = each(
      entries.filter(({ type }) => type.startsWith('onchain.')),
      ({ id, snapshot = '' }) => [id, readMovement(snapshot)] as const,
    );
    const views = onchain.length === 0 ? [] : atOnce(viewsOf(onchain.map(([, movement]) => movement)));
    const transactions = new Map(onchain.map(([id, { outputs }], at) => [id, { outputs, ...views[at] }]));
    return each(entries, (entry) => eventOf(entry, transactions.get(entry.id) ?? paymentData(node, entry)));
  };
}

/** Throws unless the entry and its data make a valid event. */
export function eventOf({ id, type, timeMs }: Pick<FeedEntry, 'id' | 'type' | 'timeMs'>, data: unknown): FeedEvent {
  const event = { id, type, timestamp: new Date(timeMs).toISOString(), data } as FeedEvent;
  if (safeEncode(feedEvent, event).error !== undefined) throw new InvalidValue('it is not a valid event');
  return event;
}

export const readSnapshot = (snapshot: string): unknown => withPaid(decodeJson(snapshot) as ReceivedAmounts);

function paymentData(node: PaymentParts, { type, subject, snapshot, amountMsat, timeMs }: FeedEntry): unknown {
  if (snapshot !== undefined) return readSnapshot(snapshot);
  if (type.startsWith('payment.')) return paymentView(node.payments.getPayment(subject), node);
  // The chain may have taken the payment back since. That is an event of its own, and must not count twice.
  const view = invoiceView(node.payments.getInvoice(subject));
  const liquidityFeeMsat = node.payments.liquidityFeeMsat(subject);
  const amounts = { receivedMsat: amountMsat, ...(liquidityFeeMsat > 0n && { liquidityFeeMsat }) };
  return withPaid({ ...view, ...amounts, status: 'paid', paidAt: view.paidAt ?? seconds(timeMs) });
}

/** Adds what the payer had paid at the time of an event. The copies that earlier versions stored lack it. */
function withPaid<Data extends ReceivedAmounts>(data: Data): Data {
  return data.receivedMsat === undefined ? data : { ...data, paidMsat: paidMsatOf(data) };
}

/** An expired order is soon deleted, so its entry has a copy. The invoice's text is long, and of no use any more. */
export function expiryEntry(payments: Pick<PaymentService, 'getInvoice'>, { orderId, paymentHash }: Order): NewEntry {
  const { invoice: _text, ...view } = invoiceView(payments.getInvoice(paymentHash));
  return { type: ORDER_EXPIRED, subject: paymentHash, snapshot: encodeJson({ orderId, ...view }) };
}
