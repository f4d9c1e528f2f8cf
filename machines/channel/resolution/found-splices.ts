/**
 * After data loss, we may find the funding output spent by an unknown splice. The peer may have changed its funding
 * key, so any P2WSH output of the splice could be the new funding output. Our funding key never changes, so we can
 * recognize the right output once it is spent: the witness script then shows our key.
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
/** The byte offsets of the two keys in the funding script (BOLT 3, "Funding Transaction Output"). */
const KEY_OFFSETS = [2, 3 + KEY_BYTES];

/** Returns the peer's key if the witness spends a funding output with this key of ours. */
export function peerKeyIn(witness: readonly Uint8Array[], ownKey: Uint8Array): Uint8Array | undefined {
  const script = witness.at(-1) ?? new Uint8Array();
  const keys = KEY_OFFSETS.map((offset) => Uint8Array.from(script.subarray(offset, offset + KEY_BYTES)));
  return keys.find((key) => key.length === KEY_BYTES && equals(script, fundingScript(ownKey, key)));
}

/** Returns the outputs of the latest unknown splice that could be the channel's funding output. */
export function candidateFundingOutputs({ foundSplices }: ChannelData): (Funding & Output)[] {
  const last = foundSplices?.at(-1);
  const transaction = last && readTransaction(last.transaction);
  if (last === undefined || transaction === undefined) return [];
  const txid = transaction.getHash();
  return transaction.outs.flatMap(({ script, value: amountSat }, outputIndex) =>
    last.outputIndexes.includes(outputIndex) ? { txid, outputIndex, script, amountSat } : [],
  );
}

/** The channel's funding output in an unknown splice. We identified the output by the witness that spends it. */
export interface FoundFunding {
  readonly funding: Funding;
  readonly fundingSatoshis: Sat;
  readonly remoteFundingPubkey: Uint8Array;
}

export function foundFundingIn(data: ChannelData, transaction: Transaction): FoundFunding | undefined {
  for (const { txid, outputIndex, amountSat: fundingSatoshis } of candidateFundingOutputs(data)) {
    const funding = { txid, outputIndex };
    const input = transaction.ins[inputSpending({ outpoint: funding }, transaction) ?? -1];
    const remoteFundingPubkey = input && peerKeyIn(input.witness, data.local.fundingPubkey);
    if (remoteFundingPubkey !== undefined) return { funding, fundingSatoshis, remoteFundingPubkey };
  }
  return undefined;
}

/**
 * Returns a view of the channel in which the funding output is the one that the closing transaction spends. The view
 * differs from `data` only after unknown splices, and then has no commitment signatures.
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

/**
 * Records an unknown splice. If it is the first sign of data loss, we disconnect, since we can ask the peer to close
 * only on a new connection.
 */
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

/** Forgets the latest unknown splice, because a reorg removed it or it turned out not to be a splice. */
export function forgetFoundSplice({ data: { foundSplices = [] } }: ChannelContext): Step {
  return { data: { foundSplices: foundSplices.length > 1 ? foundSplices.slice(0, -1) : undefined } };
}

/**
 * Removes a candidate for the funding output. A spend of the candidate has revealed that its script is not a funding
 * script of ours. A reorg cannot change that fact.
 */
export function ruleOutOutput({ data }: ChannelContext, { txid, outputIndex }: OutputRuledOut): Step {
  const foundSplices = data.foundSplices?.map((each) =>
    hasTxid(each, txid)
      ? { ...each, outputIndexes: each.outputIndexes.filter((index) => index !== outputIndex) }
      : each,
  );
  return { data: { foundSplices } };
}

/**
 * Returns whether the event rules out the last candidate for the funding output. The transaction was then a close and
 * not a splice.
 */
export function rulesOutSplice({ foundSplices }: ChannelData, { txid, outputIndex }: OutputRuledOut): boolean {
  const last = foundSplices?.at(-1);
  return last !== undefined && hasTxid(last, txid) && last.outputIndexes.every((index) => index === outputIndex);
}

/**
 * Returns a `fundingSpent` event that makes the channel treat the latest suspected splice as its closing transaction.
 */
export function asFundingSpent({ foundSplices }: ChannelData): FundingSpent {
  const last = foundSplices?.at(-1);
  if (last === undefined) throw new RangeError('expected a splice that was found');
  return { type: 'fundingSpent', transaction: last.transaction, blockHeight: last.blockHeight, depth: 1 };
}

const hasTxid = ({ transaction }: FoundSplice, txid: Uint8Array): boolean =>
  equals(readTransaction(transaction)?.getHash() ?? new Uint8Array(), txid);

/** Returns undefined if the bytes are not a valid transaction, which can happen with an audit file. */
export function readTransaction(bytes: Uint8Array): Transaction | undefined {
  try {
    return Transaction.fromBuffer(bytes);
  } catch {
    return undefined;
  }
}
