/**
 * A node that has lost state may find its funding spent by a splice that it does not know. The peer may have changed
 * its funding key, so any P2WSH output may be the new funding. This node never changes its own, and so the witness of a
 * later spend shows which one it was.
 */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Sat } from '../../../protocols/units.ts';
import { fundingScript } from '../../commitment/scripts.ts';
import type { Output } from '../../interactive/construction.ts';
import { inputSpending } from '../../onchain/spend.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData, ChannelFailure, FoundSplice, Funding } from '../data.ts';
import type { FundingSpent, OutputRuledOut, SpliceFound } from '../events.ts';

const KEY_BYTES = 33;
/** The two keys begin at these bytes of the script (BOLT 3, "Funding Transaction Output"). */
const KEY_OFFSETS = [2, 3 + KEY_BYTES];

/** Returns the peer's key if the witness spends a funding output with this key of ours. */
export function peerKeyIn(witness: readonly Uint8Array[], ownKey: Uint8Array): Uint8Array | undefined {
  const script = witness.at(-1) ?? new Uint8Array();
  const keys = KEY_OFFSETS.map((offset) => Uint8Array.from(script.subarray(offset, offset + KEY_BYTES)));
  return keys.find((key) => key.length === KEY_BYTES && equals(script, fundingScript(ownKey, key)));
}

/** Returns the outputs of the last splice that was found, one of which is the channel's funding. */
export function possibleFundings({ foundSplices }: ChannelData): (Funding & Output)[] {
  const last = foundSplices?.at(-1);
  const transaction = last && readTransaction(last.transaction);
  if (last === undefined || transaction === undefined) return [];
  const txid = transaction.getHash();
  return transaction.outs.flatMap(({ script, value: amountSat }, outputIndex) =>
    last.outputIndexes.includes(outputIndex) ? { txid, outputIndex, script, amountSat } : [],
  );
}

/** A spend has shown that this output of a splice was the channel's funding. */
export interface FoundFunding {
  readonly funding: Funding;
  readonly fundingSatoshis: Sat;
  readonly remoteFundingPubkey: Uint8Array;
}

export function foundFundingIn(data: ChannelData, transaction: Transaction): FoundFunding | undefined {
  for (const { txid, outputIndex, amountSat: fundingSatoshis } of possibleFundings(data)) {
    const funding = { txid, outputIndex };
    const input = transaction.ins[inputSpending({ outpoint: funding }, transaction) ?? -1];
    const remoteFundingPubkey = input && peerKeyIn(input.witness, data.local.fundingPubkey);
    if (remoteFundingPubkey !== undefined) return { funding, fundingSatoshis, remoteFundingPubkey };
  }
  return undefined;
}

/**
 * Returns the channel with the funding that its ending spends. That differs from the row only after splices that the
 * node did not know, and no commitment in the row is one of that funding.
 */
export function onSpentFunding(data: ChannelData): ChannelData {
  const { foundSplices, fundingSpend, remote } = data;
  const ending = foundSplices && fundingSpend && readTransaction(fundingSpend.transaction);
  const found = ending && foundFundingIn(data, ending);
  if (found === undefined || remote === undefined) return data;
  const { remoteFundingPubkey: fundingPubkey, ...funding } = found;
  return { ...data, ...funding, remote: { ...remote, fundingPubkey }, localSignatures: undefined };
}

export const isFoundSplice = ({ foundSplices = [] }: ChannelData, txid: Uint8Array): boolean =>
  foundSplices.some((each) => hasTxid(each, txid));

export const SPLICED_UNSEEN: ChannelFailure = {
  code: 'fallen_behind',
  reason: 'this node has lost state: a block holds a splice that it does not remember',
  by: 'local',
};

/** Notes the splice. A channel that did not know of its loss hangs up, since only a new connection asks for the close. */
export function noteFoundSplice({ data }: ChannelContext, event: SpliceFound): Step {
  const { transaction, blockHeight, outputIndexes } = event;
  const earlier = (data.foundSplices ?? []).filter((each) => !equals(each.transaction, transaction));
  const foundSplices = [...earlier, { transaction, blockHeight, outputIndexes }];
  if (data.isRecovered || data.failure?.code === SPLICED_UNSEEN.code) return { data: { foundSplices } };
  const told = data.failure === undefined ? [{ type: 'channelFailed', failure: SPLICED_UNSEEN } as const] : [];
  return {
    data: { foundSplices, failure: SPLICED_UNSEEN },
    effects: [...told, { type: 'disconnect', reason: SPLICED_UNSEEN.reason }],
  };
}

/** Forgets the last splice that was found. A reorg has removed it, or it was no splice. */
export function forgetFoundSplice({ data: { foundSplices = [] } }: ChannelContext): Step {
  return { data: { foundSplices: foundSplices.length > 1 ? foundSplices.slice(0, -1) : undefined } };
}

/** A witness has shown the output's script, so no reorg can make it the funding again. */
export function ruleOutOutput({ data }: ChannelContext, { txid, outputIndex }: OutputRuledOut): Step {
  const foundSplices = data.foundSplices?.map((each) =>
    hasTxid(each, txid)
      ? { ...each, outputIndexes: each.outputIndexes.filter((index) => index !== outputIndex) }
      : each,
  );
  return { data: { foundSplices } };
}

/** Tells whether no other output can be the funding. The transaction then was no splice, and has ended the channel. */
export function rulesOutSplice({ foundSplices }: ChannelData, { txid, outputIndex }: OutputRuledOut): boolean {
  const last = foundSplices?.at(-1);
  return last !== undefined && hasTxid(last, txid) && last.outputIndexes.every((index) => index === outputIndex);
}

/** Returns the event by which the channel judges the last splice that was found as its ending. */
export function asEnding({ foundSplices }: ChannelData): FundingSpent {
  const last = foundSplices?.at(-1);
  if (last === undefined) throw new RangeError('expected a splice that was found');
  return { type: 'fundingSpent', transaction: last.transaction, blockHeight: last.blockHeight, depth: 1 };
}

const hasTxid = ({ transaction }: FoundSplice, txid: Uint8Array): boolean =>
  equals(readTransaction(transaction)?.getHash() ?? new Uint8Array(), txid);

/** Returns undefined for bytes that are no transaction, which an audit file may have. */
export function readTransaction(bytes: Uint8Array): Transaction | undefined {
  try {
    return Transaction.fromBuffer(bytes);
  } catch {
    return undefined;
  }
}
