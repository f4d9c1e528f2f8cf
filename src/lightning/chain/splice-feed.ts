/** Derives a channel's splice events from blocks. `ChainFeed` dispatches the events to the channel. */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { ANNOUNCEMENT_DEPTH } from '../../../machines/channel/announcement/rules.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import { signedOpenings } from '../../../machines/channel/dual-funding/funding-views.ts';
import { possibleOpenings } from '../../../machines/channel/dual-funding/other-openings.ts';
import type { RivalDepth, SpliceDepth, SpliceFound } from '../../../machines/channel/events.ts';
import { isFoundSplice } from '../../../machines/channel/resolution/found-splices.ts';
import { outputsToFollow } from '../../../machines/channel/resolution/spending.ts';
import { attemptsOf } from '../../../machines/channel/splice/attempts.ts';
import { confirmedSplice, spliceNamed, splicesOf } from '../../../machines/channel/splice/funding-views.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { isSameOutpoint } from '../../../machines/interactive/construction.ts';

/**
 * Returns the funding outputs to watch for spends: the current funding output, and the output of each pending splice or
 * dual-funding attempt.
 *
 * If a reorg has removed the current funding transaction, the list also includes:
 * - the channel's funding outputs from before its splices
 * - for a dual-funded channel, the outputs of the RBF attempts that were not locked in
 */
export function fundingOutputsToWatch(data: ChannelData): Funding[] {
  const formers = data.confirmation === undefined ? (data.formerFundings ?? []) : [];
  const attempts = [...splicesOf(data), ...signedOpenings(data), ...possibleOpenings(data)];
  return [data, ...formers, ...attempts].flatMap(({ funding }) => funding ?? []);
}

/** Given a transaction that spends a funding output, returns true if it is one of the channel's known splices. */
export function isOwnSplice(data: ChannelData, transaction: Transaction): boolean {
  const txid = transaction.getHash();
  return fundingOutputsToWatch(data).some((funding) => equals(funding.txid, txid)) || isFoundSplice(data, txid);
}

/** Returns the event for an unknown spend of the funding output, if that spend looks like a splice. */
export function spliceFound(data: ChannelData, transaction: Transaction, blockHeight: number): SpliceFound | undefined {
  const outputIndexes = outputsToFollow(data, transaction);
  if (outputIndexes.length === 0) return undefined;
  return { type: 'spliceFound', transaction: transaction.toBuffer(), blockHeight, outputIndexes, depth: 1 };
}

/**
 * Returns the events that undo `spliceFound` after a reorg has removed the block at `height`. We return one event for
 * each entry of `foundSplices` that confirmed at or above that height, starting with the latest splice.
 */
export const foundSplicesRemoved = ({ foundSplices = [] }: ChannelData, height: number): SpliceFound[] =>
  foundSplices
    .filter(({ blockHeight }) => blockHeight >= height)
    .map((each): SpliceFound => ({ type: 'spliceFound', depth: 0, ...each }))
    .toReversed();

/**
 * Returns the `spliceDepth` event for a newly confirmed transaction, or undefined if the transaction is not one of the
 * channel's pending splices.
 */
export function spliceConfirmed(
  data: ChannelData,
  transaction: Transaction,
  place: Pick<SpliceDepth, 'blockHeight' | 'transactionIndex'>,
): SpliceDepth | undefined {
  const splice = spliceNamed(data, transaction.getHash());
  return splice && { type: 'spliceDepth', txid: splice.funding.txid, depth: 1, ...place };
}

/**
 * Returns the `spliceDepth` event for a splice that has confirmed but is not locked yet. `height` is the height of the
 * chain tip.
 */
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

/** Returns the UTXOs that either side contributed to a splice. */
export const contributedInputs = (data: ChannelData, { transaction }: Splice): Funding[] =>
  Transaction.fromBuffer(transaction)
    .ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index }))
    .filter((utxo) => !isSameOutpoint(utxo, data.funding));

/**
 * Returns a depth event for each confirmed transaction that double-spends a pending splice. `height` is the height of
 * the chain tip.
 */
export const rivalsAt = (data: ChannelData, height: number, isReorg: boolean): RivalDepth[] =>
  attemptsOf(data).flatMap(({ funding: { txid }, rival }) => {
    if (rival === undefined) return [];
    const { blockHeight, isDeep } = rival;
    const depth = Math.max(0, height - blockHeight + 1);
    // Unless we are handling a reorg, report only depths above 1. When we process an old block a second time, the
    // computed depth can be 0, and the channel would mistake a depth of 0 for a reorg.
    return isReorg || (!isDeep && depth > 1) ? { type: 'rivalDepth', txid, depth, blockHeight } : [];
  });
