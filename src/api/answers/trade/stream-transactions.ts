import { displayTxid } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { outpointKey } from '../../../bitcoin/sweep/sweep.ts';
import { claimsOf } from '../../../lightning/streams/claims.ts';
import type { Stream } from '../../../lightning/streams/stream.ts';
import type { ApiNode } from '../../core-parts.ts';
import type { ChannelRole } from '../channels/channel-transactions.ts';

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
