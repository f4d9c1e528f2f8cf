/** These functions say what blocks mean for the splices of a channel. `ChainFeed` gives their events to the channel. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { ANNOUNCEMENT_DEPTH } from '../../../machines/channel/announcing.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import type { SpliceDepth } from '../../../machines/channel/events.ts';
import { confirmedSplice, spliceNamed, splicesOf } from '../../../machines/channel/splice/fundings.ts';

/**
 * Returns the outputs whose spend concerns the channel: its funding, and that of each pending splice. The funding before
 * the last splice counts too while a reorg has removed that splice.
 */
export function fundingsToWatch(data: ChannelData): Funding[] {
  const former = data.confirmation === undefined ? data.formerFundings?.at(-1) : undefined;
  return [data, former, ...splicesOf(data)].flatMap((each) => each?.funding ?? []);
}

/** Tells whether a transaction that spends one of these outputs is a splice of the channel, pending or locked. */
export function isOwnSplice(data: ChannelData, transaction: Transaction): boolean {
  const txid = transaction.getHash();
  return spliceNamed(data, txid) !== undefined || (data.funding !== undefined && equals(data.funding.txid, txid));
}

/** Returns the event for a transaction in a new block, if it is a pending splice. */
export function spliceConfirmed(
  data: ChannelData,
  transaction: Transaction,
  place: Pick<SpliceDepth, 'blockHeight' | 'transactionIndex'>,
): SpliceDepth | undefined {
  const splice = spliceNamed(data, transaction.getHash());
  return splice && { type: 'spliceDepth', txid: splice.funding.txid, depth: 1, ...place };
}

/** Returns the event for a pending splice in a block, once the best block has this height. */
export function spliceAt(data: ChannelData, height: number): SpliceDepth | undefined {
  const splice = confirmedSplice(data);
  if (splice?.confirmation === undefined) return undefined;
  const { blockHeight, transactionIndex, depth: known } = splice.confirmation;
  const depth = Math.max(0, height - blockHeight + 1);
  const isDeepEnough = splice.isLockedLocally === true && Math.min(known, depth) >= ANNOUNCEMENT_DEPTH;
  if (depth === known || isDeepEnough) return undefined;
  return { type: 'spliceDepth', txid: splice.funding.txid, depth, blockHeight, transactionIndex };
}
