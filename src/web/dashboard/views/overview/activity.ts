/** Joins a node's latest payments, receipts and forwards into one list, in which nodes have their names. */
import type { Msat } from '../../../../../protocols/units.ts';
import { isPayeeHidden } from '../../../../api/hidden-payee.ts';
import { msatOf } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { harmless, nameOr, roughSatText } from '../../lib/text.ts';

export const MOST_RECENT = 8;
/** A busy node's forwards leave the other rows to its own payments. */
const FORWARDS_AMONG_OTHERS = 3;

export interface Activity {
  readonly key: string;
  readonly kind: 'sent' | 'received' | 'forwarded';
  readonly paymentHash: string;
  readonly title: string;
  readonly note: string;
  readonly timeMs: number;
  readonly amountMsat: Msat;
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
    const fee = status === 'succeeded' && msatOf(feeMsat) > 0n && `fee ${roughSatText(msatOf(feeMsat))}`;
    return {
      key: `sent ${paymentHash}`,
      kind: 'sent',
      paymentHash,
      title: `To ${payee}`,
      note: noteOf(payment.description || payment.label, fee),
      timeMs: payment.createdAt * 1_000,
      amountMsat: msatOf(payment.amountMsat),
      status: status === 'succeeded' ? undefined : status,
    };
  });
  const received = [...new Map(recent.invoices.map((invoice) => [invoice.paymentHash, invoice])).values()]
    .filter(({ status }) => status === 'paid' || status === 'accepted')
    .map(({ paymentHash, status, ...invoice }): Activity => ({
      key: `received ${paymentHash}`,
      kind: 'received',
      paymentHash,
      title: status === 'paid' ? 'Received' : 'Incoming',
      // A payer's message must not pass for the description of an order.
      note: noteOf(invoice.description || (invoice.message && `the payer writes: ${invoice.message}`) || invoice.label),
      timeMs: (invoice.paidAt ?? invoice.createdAt) * 1_000,
      amountMsat: msatOf(invoice.paidMsat ?? invoice.amountMsat),
      status: status === 'paid' ? undefined : status,
    }));
  const peerAt = (end: { readonly channelId?: string | undefined }): string => {
    const peer = peers.find(({ channelId }) => channelId === end.channelId);
    return peer === undefined ? 'another node' : nameOr(nameOf(peer.nodeId) ?? peer.alias, peer.nodeId);
  };
  const forwarded = recent.forwards
    .slice(0, Math.max(FORWARDS_AMONG_OTHERS, MOST_RECENT - sent.length - received.length))
    .map(({ paymentHash, incoming, outgoing, status, feeMsat, failureCode, createdAtMs }): Activity => ({
      key: `forwarded ${incoming.channelId} ${incoming.htlcId}`,
      kind: 'forwarded',
      paymentHash,
      title: `From ${peerAt(incoming)} to ${peerAt(outgoing)}`,
      note: noteOf('forward', status === 'settled' ? `earned ${roughSatText(msatOf(feeMsat))}` : failureCode),
      timeMs: createdAtMs,
      amountMsat: msatOf(outgoing.amountMsat),
      status: status === 'settled' ? undefined : status,
    }));
  return [...sent, ...received, ...forwarded].sort((a, b) => b.timeMs - a.timeMs).slice(0, MOST_RECENT);
}
