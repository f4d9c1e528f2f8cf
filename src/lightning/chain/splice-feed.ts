/** These functions say what blocks mean for the splices of a channel. `ChainFeed` gives their events to the channel. */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { ANNOUNCEMENT_DEPTH } from '../../../machines/channel/announcement/rules.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import { signedOpenings } from '../../../machines/channel/dual-funding/fundings.ts';
import { possibleOpenings } from '../../../machines/channel/dual-funding/other-openings.ts';
import { isFoundSplice } from '../../../machines/channel/ending/found-splices.ts';
import { outputsToFollow } from '../../../machines/channel/ending/spending.ts';
import type { RivalDepth, SpliceDepth, SpliceFound } from '../../../machines/channel/events.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { confirmedSplice, spliceNamed, splicesOf } from '../../../machines/channel/splice/fundings.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { isSameOutpoint } from '../../../machines/interactive/construction.ts';

/**
 * Returns the outputs whose spend concerns the channel: its funding, and that of each pending attempt. The former
 * fundings and the other attempts to open the channel count too while a reorg has removed the present funding.
 */
export function fundingsToWatch(data: ChannelData): Funding[] {
  const formers = data.confirmation === undefined ? (data.formerFundings ?? []) : [];
  const attempts = [...splicesOf(data), ...signedOpenings(data), ...possibleOpenings(data)];
  return [data, ...formers, ...attempts].flatMap(({ funding }) => funding ?? []);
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
  const isLocked = splice.isLockedLocally === true && splice.isLockDeferred !== true;
  const isDeepEnough = isLocked && Math.min(known, depth) >= ANNOUNCEMENT_DEPTH;
  if (depth === known || isDeepEnough) return undefined;
  return { type: 'spliceDepth', txid: splice.funding.txid, depth, blockHeight, transactionIndex };
}

/** Returns the coins that either side has brought into a splice. */
export const coinsIn = (data: ChannelData, { transaction }: Splice): Funding[] =>
  Transaction.fromBuffer(transaction)
    .ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index }))
    .filter((coin) => !isSameOutpoint(coin, data.funding));

/** Returns the events for the rivals of pending splices, once the best block has this height. */
export const rivalsAt = (data: ChannelData, height: number, isReorg: boolean): RivalDepth[] =>
  attemptsOf(data).flatMap(({ funding: { txid }, rival }) => {
    if (rival === undefined) return [];
    const { blockHeight, isDeep } = rival;
    const depth = Math.max(0, height - blockHeight + 1);
    // A block that is read a second time must not be taken for a reorg.
    return isReorg || (!isDeep && depth > 1) ? { type: 'rivalDepth', txid, depth, blockHeight } : [];
  });
