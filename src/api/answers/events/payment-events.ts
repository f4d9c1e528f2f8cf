import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { feeReserveWarning } from '../../../bitcoin/wallet/fee-reserve.ts';
import type { FeeReserve } from '../../../bitcoin/wallet/types.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { paidMsatOf } from '../../../common/paid-amount.ts';
import type { PurchaseRecord } from '../../../lightning/payments/http-records/purchases.ts';
import type {
  JamNotice,
  LossNotice,
  PaymentRecord,
  PaymentsNotice,
  ProbeRecord,
} from '../../../lightning/payments/records.ts';
import type { NodeEvent } from '../../events.ts';
import { attemptFailureText, failureText } from '../payments/failure-text.ts';
import type { NodeName } from '../payments/learnt-view.ts';
import { ampView, failedHopOf } from '../payments/payment-views.ts';
import { recordsView } from '../payments/record-views.ts';
import { requestFactsOf } from '../payments/request-facts.ts';

/** The text of the alarm about money that is lost or at risk. */
export function lossMessage({ paymentHash, amountMsat, reason, isCertain }: LossNotice, reserve?: FeeReserve): string {
  const shortage = reserve && feeReserveWarning(reserve);
  const cause = shortage === undefined ? '' : `; an on-chain claim needs UTXOs for its fee, and ${shortage}`;
  return `${isCertain ? 'lost' : 'at risk'}: ${formatMsat(amountMsat)} of payment ${hexOf(paymentHash)}: ${reason}${cause}`;
}

/** The text of the alarm about a peer whose forwards take its share of a channel. */
export const jamMessage = ({ count, amountMsat, limit }: JamNotice, peerName: string): string =>
  `stalled forwards from ${peerName} use up that peer's share of the channel's ${limit} (${count} with ` +
  `${formatMsat(amountMsat)}), so the node rejects further forwards from that peer`;

/** The event for the API's listeners. Forwards, jams and losses have none. */
export function paymentsEvent(notice: PaymentsNotice, timeMs: number, nameOf: NodeName): NodeEvent | undefined {
  switch (notice.type) {
    case 'payment': {
      const { paymentHash, label, status, amountMsat, feeMsat } = notice.payment;
      return {
        type: 'payment',
        timeMs,
        paymentHash: hexOf(paymentHash),
        ...(label !== undefined && { label }),
        status,
        amountMsat,
        feeMsat,
        ...(notice.payment.isTransfer === true && { transfer: true }),
        ...lastAttempt(notice.payment, nameOf),
      };
    }
    case 'probe': {
      const { paymentHash, status, amountMsat } = notice.probe;
      return {
        type: 'probe',
        timeMs,
        paymentHash: hexOf(paymentHash),
        status,
        amountMsat,
        ...lastAttempt(notice.probe, nameOf),
      };
    }
    case 'invoice': {
      const { paymentHash, label, status, receivedMsat, transferredMsat, held, customRecords } = notice.invoice;
      return {
        type: 'invoice',
        timeMs,
        paymentHash: hexOf(paymentHash),
        ...(label !== undefined && { label }),
        status,
        ...(receivedMsat !== undefined && { paidMsat: paidMsatOf(notice.invoice), receivedMsat }),
        ...ampView(notice.invoice),
        ...(transferredMsat !== undefined && { transferredMsat }),
        ...recordsView(customRecords),
        ...requestFactsOf(notice.invoice.invoice),
        ...(held && { heldMsat: held.amountMsat, cancelHeight: held.cancelHeight }),
      };
    }
    case 'forward':
    case 'jam':
    case 'jamOver':
    case 'loss':
    case 'lossAverted':
      return undefined;
  }
}

/** The event for a purchase whose payment has ended, or whose credit was used. */
export function purchaseEvent(purchase: PurchaseRecord, timeMs: number): NodeEvent {
  const { paymentHash, tokenId, url, host, status, amountMsat, feeMsat, requests, spentMsat, leftMsat } = purchase;
  return {
    type: 'purchase',
    timeMs,
    paymentHash: hexOf(paymentHash),
    ...(tokenId !== undefined && { tokenId }),
    url,
    host,
    status,
    amountMsat,
    feeMsat,
    requests,
    spentMsat,
    leftMsat,
  };
}

function lastAttempt(record: PaymentRecord | ProbeRecord, nameOf: NodeName) {
  const { tokenId, attempts } = record;
  const last = attempts.at(-1);
  const message =
    failureText(record, nameOf) ?? (last?.failure && attemptFailureText(last.route, last.failure, nameOf));
  const failedHop = last && failedHopOf(last.route, last.failure);
  return {
    ...(tokenId !== undefined && { tokenId }),
    attempt: attempts.length,
    ...(message !== undefined && { message }),
    ...(last && {
      route: last.route.hops.map(({ nodeId, shortChannelId }) => ({
        nodeId,
        shortChannelId: formatScid(shortChannelId),
      })),
    }),
    ...(failedHop !== undefined && { failedHop }),
  };
}
