/** These functions say what blocks mean for the splices of a channel. `ChainFeed` gives their events to the channel. */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { ANNOUNCEMENT_DEPTH } from '../../../machines/channel/announcing.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import type { SpliceDepth, SpliceFound } from '../../../machines/channel/events.ts';
import { isFoundSplice } from '../../../machines/channel/found-splices.ts';
import { outputsToFollow } from '../../../machines/channel/spending.ts';
import { confirmedSplice, spliceNamed, splicesOf } from '../../../machines/channel/splice/fundings.ts';

/**
 * Returns the outputs whose spend concerns the channel: its funding, and that of each pending splice. The former
 * fundings count too while a reorg has removed the last splice.
 */
export function fundingsToWatch(data: ChannelData): Funding[] {
  const formers = data.confirmation === undefined ? (data.formerFundings ?? []) : [];
  return [data, ...formers, ...splicesOf(data)].flatMap(({ funding }) => funding ?? []);
}

/** Tells whether a transaction that spends one of these outputs is a splice that the channel knows. */
export function isOwnSplice(data: ChannelData, transaction: Transaction): boolean {
  const txid = transaction.getHash();
  return fundingsToWatch(data).some((funding) => equals(funding.txid, txid)) || isFoundSplice(data, txid);
}

/** Returns the event for any other spend of the funding, if it looks like a splice. */
export function spliceFound(data: ChannelData, transaction: Transaction, blockHeight: number): SpliceFound | undefined {
  const outputIndexes = outputsToFollow(data, transaction);
  if (outputIndexes.length === 0) return undefined;
  return { type: 'spliceFound', transaction: transaction.toBuffer(), blockHeight, outputIndexes, depth: 1 };
}

/** Returns the events for the found splices that a reorg removes with the block of this height, the last one first. */
export const foundSplicesRemoved = ({ foundSplices = [] }: ChannelData, height: number): SpliceFound[] =>
  foundSplices
    .filter(({ blockHeight }) => blockHeight >= height)
    .map((each): SpliceFound => ({ type: 'spliceFound', depth: 0, ...each }))
    .toReversed();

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
