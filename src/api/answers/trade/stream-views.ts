import { refundDescriptor } from '../../../../machines/stream/descriptor.ts';
import type { Voucher } from '../../../../machines/stream/terms.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import type { StreamSigner } from '../../../bitcoin/keys/signer-api.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import type { Sweeper } from '../../../bitcoin/sweep/sweeper.ts';
import { claimsOf } from '../../../lightning/streams/claims.ts';
import { leftMsat, paidMsat } from '../../../lightning/streams/money.ts';
import type { PayeeStream, Stream } from '../../../lightning/streams/stream.ts';
import { isSigned } from '../../../lightning/streams/vouchers.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import type { NodeEvent } from '../../events.ts';
import type { ChannelRole } from '../channels/channel-transactions.ts';

export type StreamView = Output<'closestream'>;

/** The parts of a node that say how far a stream channel has come on chain. */
export interface StreamViewParts {
  readonly height: number;
  readonly sweeper: Pick<Sweeper, 'status' | 'isPostponed'>;
}

export function streamView({ height, sweeper }: StreamViewParts, stream: Stream): StreamView {
  const { terms, spend, confirmedHeight, createdAtMs } = stream;
  const closingTxid = spend === undefined ? sweeper.status(terms.outpoint)?.txid : displayTxid(spend.txid);
  const isPostponed = claimsOf(stream).some(({ outpoint }) => sweeper.isPostponed(outpoint));
  return {
    ...streamStateView(stream),
    leftMsat: leftMsat(stream),
    confirmations: confirmedHeight === undefined ? 0 : height - confirmedHeight + 1,
    expiryHeight: terms.expiryHeight,
    createdAt: Math.floor(createdAtMs / 1_000),
    ...(isPostponed && { postponed: true }),
    ...(closingTxid !== undefined && { closingTxid }),
    ...(spend !== undefined && { returnedSat: spend.returnedSat }),
  };
}

/**
 * Adds what a paywall may have forgotten. Whoever has a signature can spend what is left of its total, so only a caller
 * that has `shown` an earlier one gets it.
 */
export function paywallView(
  parts: StreamViewParts,
  stream: PayeeStream,
  shown: Voucher | undefined,
): Output<'acceptstream'> {
  const { terms, voucher, spentMsat = 0n } = stream;
  const isBehind = shown !== undefined && shown.totalMsat < voucher.totalMsat && isSigned(terms, shown);
  const view = { spentMsat, ...streamView(parts, stream) };
  return isBehind ? { ...view, paidMsat: voucher.totalMsat, signature: hexOf(voucher.signature) } : view;
}

/** Returns what another wallet needs for the refund of a channel whose funding output is unspent. */
export function refundView(
  signer: Pick<StreamSigner, 'refundKeyOrigin'>,
  { role, terms, channelIndex, spend, state }: Stream,
): Pick<StreamView, 'descriptor'> {
  if (role === 'payee' || spend !== undefined || state === 'abandoned') return {};
  return { descriptor: refundDescriptor(terms, signer.refundKeyOrigin(channelIndex) + hexOf(terms.refundKey)) };
}

/** The event for the API's listeners. */
export const streamEvent = (stream: Stream, timeMs: number): NodeEvent => ({
  type: 'stream',
  timeMs,
  ...streamStateView(stream),
});

function streamStateView(stream: Stream) {
  const { terms, role, state } = stream;
  const reason = stream.role === 'payee' ? stream.data.reason : undefined;
  return {
    channel: outpointKey(terms.outpoint),
    role,
    state,
    peer: stream.role === 'payer' ? stream.payee : stream.shop,
    capacitySat: terms.capacitySat,
    paidMsat: paidMsat(stream),
    ...(reason !== undefined && { reason }),
  };
}

/** What a transaction does for stream channels, and the outpoints that name them. */
export interface StreamTransaction {
  readonly role: ChannelRole;
  readonly streams: string[];
}

/** Finds those of the wallet's transactions that open or close stream channels, or take what came back from them. */
export function streamTransactions(
  node: ApiNode,
  txids: readonly DisplayTxid[],
): ReadonlyMap<DisplayTxid, StreamTransaction> {
  const found = new Map<DisplayTxid, StreamTransaction>();
  for (const stream of [...node.streams.all(), ...node.streamStore.endedWith(txids)]) {
    const channel = outpointKey(stream.terms.outpoint);
    for (const [txid, role] of rolesOf(node, stream)) {
      if (txid === undefined) continue;
      const transaction = found.get(txid) ?? { role, streams: [] };
      if (!transaction.streams.includes(channel)) transaction.streams.push(channel);
      found.set(txid, transaction);
    }
  }
  return found;
}

function rolesOf({ sweeper }: ApiNode, stream: Stream): [DisplayTxid | undefined, ChannelRole][] {
  const { terms, spend } = stream;
  // The sweeper knows the transaction that waits for a block.
  const [claim] = claimsOf(stream);
  const waiting = claim && sweeper.status(claim.outpoint)?.txid;
  const closing = spend === undefined ? waiting : displayTxid(spend.txid);
  if (stream.role === 'payee') return [[closing, 'channelClose']];
  const sweep = stream.sweepTxid === undefined ? spend && waiting : displayTxid(stream.sweepTxid);
  return [
    [displayTxid(terms.outpoint.txid), 'channelOpen'],
    [closing, 'channelClose'],
    [sweep, 'sweep'],
  ];
}
