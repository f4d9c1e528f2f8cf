/** Joins a node's latest payments, receipts and forwards into one list, in which nodes have their names. */

import type { Msat } from '../../../../../protocols/units.ts';
import { isPayeeHidden } from '../../../../api/hidden-payee.ts';
import { formatMsat } from '../../../../common/amounts.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import { zapSummary } from '../../../../common/zap-description.ts';
import type { Output } from '../../api/types.ts';
import { refundStatusOf } from '../../lib/refunds.ts';
import { harmless, nameOr } from '../../lib/text.ts';

export const MOST_RECENT = 8;
/** A busy node's forwards leave the other rows to its own payments. */
const FORWARDS_AMONG_OTHERS = 3;

export interface Activity {
  readonly key: string;
  readonly kind: 'sent' | 'received' | 'forwarded' | 'channelPrice';
  readonly paymentHash: string;
  readonly title: string;
  readonly note: string;
  readonly timeMs: number;
  /** A payment includes its routing fee, so that the rows add up to the change of the balance. */
  readonly amountMsat: Msat;
  /** The invoice of a receipt. */
  readonly invoice?: Recent['invoices'][number];
  /** Only what has not succeeded has this. */
  readonly status: string | undefined;
}

export interface Recent {
  readonly overview: Pick<Output<'overview'>, 'liquidity'>;
  readonly payments: Output<'payments'>['payments'];
  readonly invoices: Output<'invoices'>['invoices'];
  readonly forwards: Output<'forwards'>['forwards'];
}

const noteOf = (...parts: readonly (string | false | undefined)[]): string =>
  parts.flatMap((part) => harmless(part || '', 80).trim() || []).join(' · ');

/** Returns the newest first. `nameOf` knows the nodes of a cluster. */
export function activityOf(recent: Recent, nameOf: (nodeId: string) => string | undefined): Activity[] {
  const peers = recent.overview.liquidity;
  const sent = recent.payments.map((payment): Activity => {
    const { paymentHash, destination, destinationAlias, status, feeMsat } = payment;
    const alias = nameOf(destination) ?? destinationAlias ?? peers.find(({ nodeId }) => nodeId === destination)?.alias;
    const payee = isPayeeHidden(payment) ? 'a hidden payee' : nameOr(alias, '') || 'an unnamed node';
    const paidFeeMsat = status === 'succeeded' ? msatOf(feeMsat) : 0n;
    const fee = paidFeeMsat > 0n && `including a fee of ${formatMsat(paidFeeMsat)}`;
    const row: Activity = {
      key: `sent ${paymentHash}`,
      kind: 'sent',
      paymentHash,
      title: `${payment.refundOf === undefined ? 'To' : 'Refund to'} ${payee}`,
      note: noteOf(payment.description || payment.label, fee),
      timeMs: payment.createdAt * 1_000,
      amountMsat: msatOf(payment.amountMsat) + paidFeeMsat,
      status: status === 'succeeded' ? undefined : status,
    };
    if (payment.transfer !== true) return row;
    const note = `moved ${formatMsat(msatOf(payment.amountMsat))} between your channels`;
    return { ...row, title: 'Fee of a transfer', note, amountMsat: paidFeeMsat };
  });
  const received = [...new Map(recent.invoices.map((invoice) => [invoice.paymentHash, invoice])).values()]
    .filter(({ status }) => status === 'paid' || status === 'accepted')
    .filter(({ status, transferredMsat }) => status === 'paid' || transferredMsat === undefined)
    .flatMap(rowsOfInvoice);
  const peerAt = (end: { readonly channelId?: string | undefined }): string => {
    const peer = peers.find(({ channelId }) => channelId === end.channelId);
    return peer === undefined ? 'another node' : nameOr(nameOf(peer.nodeId) ?? peer.alias, peer.nodeId);
  };
  const forwarded = recent.forwards
    .slice(0, Math.max(FORWARDS_AMONG_OTHERS, MOST_RECENT - sent.length - received.length))
    .map(
      ({
        paymentHash,
        incoming,
        outgoing,
        status,
        state,
        settledByHook,
        feeMsat,
        failureCode,
        createdAtMs,
      }): Activity => {
        const outcome = status === 'settled' ? `earned ${formatMsat(msatOf(feeMsat))}` : failureCode;
        const row: Activity = {
          key: `forwarded ${incoming.channelId} ${incoming.htlcId}`,
          kind: 'forwarded',
          paymentHash,
          title: `From ${peerAt(incoming)} to ${peerAt(outgoing)}`,
          note: noteOf('forward', state === 'intercepted' ? 'waiting for a hook' : outcome),
          timeMs: createdAtMs,
          amountMsat: msatOf(outgoing.amountMsat),
          status: status === 'settled' ? undefined : status,
        };
        if (!settledByHook) return row;
        // Nothing went out, so the node keeps the amount.
        return {
          ...row,
          kind: 'received',
          title: `From ${peerAt(incoming)}`,
          note: noteOf('settled by a hook', outcome),
        };
      },
    );
  return [...sent, ...received, ...forwarded].sort((a, b) => b.timeMs - a.timeMs).slice(0, MOST_RECENT);
}

/** A payment that bought a channel gets a second row, for the price that the LSP deducted. */
function rowsOfInvoice(invoice: Recent['invoices'][number]): Activity[] {
  const { paymentHash, status, description, message, label, liquidityFeeMsat } = invoice;
  const shared = {
    paymentHash,
    timeMs: (invoice.paidAt ?? invoice.createdAt) * 1_000,
    status: status === 'paid' ? undefined : status,
  };
  const receipt: Activity = {
    key: `received ${paymentHash}`,
    kind: 'received',
    title: status === 'paid' ? 'Received' : 'Incoming',
    // A payer's message must not pass for the description of an order.
    note: noteOf(
      refundStatusOf(invoice),
      zapSummary(description) || description || (message && `the payer writes: ${message}`) || label,
    ),
    amountMsat: msatOf(invoice.paidMsat ?? invoice.amountMsat) - msatOf(invoice.transferredMsat),
    invoice,
    ...shared,
  };
  if (status !== 'paid' || msatOf(liquidityFeeMsat) === 0n) return [receipt];
  const price: Activity = {
    key: `price ${paymentHash}`,
    kind: 'channelPrice',
    title: 'Channel price',
    note: 'deducted by the LSP',
    amountMsat: msatOf(liquidityFeeMsat),
    ...shared,
  };
  return [price, receipt];
}
