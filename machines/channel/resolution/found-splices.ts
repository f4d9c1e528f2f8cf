/**
 * Tracks unknown splices on chain. A splice of our own channel can be unknown to us after data loss.
 *
 * The peer may have changed its funding key in the splice, so any P2WSH output could be the new funding output. We can
 * identify the right output only when a spend reveals the witness script. We recognize that script by our own funding
 * key, which never changes.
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

/** Returns the peer's funding key from `witness`, if the witness script is a funding script containing `ownKey`. */
export function peerKeyIn(witness: readonly Uint8Array[], ownKey: Uint8Array): Uint8Array | undefined {
  const script = witness.at(-1) ?? new Uint8Array();
  const keys = KEY_OFFSETS.map((offset) => Uint8Array.from(script.subarray(offset, offset + KEY_BYTES)));
  return keys.find((key) => key.length === KEY_BYTES && equals(script, fundingScript(ownKey, key)));
}

/**
 * Returns the outputs that could be the channel's new funding output. They belong to the latest splice that we found on
 * chain after data loss.
 */
export function candidateFundingOutputs({ foundSplices }: ChannelData): (Funding & Output)[] {
  const last = foundSplices?.at(-1);
  const transaction = last && readTransaction(last.transaction);
  if (last === undefined || transaction === undefined) return [];
  const txid = transaction.getHash();
  return transaction.outs.flatMap(({ script, value: amountSat }, outputIndex) =>
    last.outputIndexes.includes(outputIndex) ? { txid, outputIndex, script, amountSat } : [],
  );
}

/**
 * The funding output of a splice that is unknown to us because of data loss. We can recognize such an output once it is
 * spent, because the spending witness contains our funding key.
 */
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
 * Returns `data`, adjusted to use the funding output that the closing transaction actually spends. An adjustment is
 * needed only if data loss made us forget a splice. In that case the result has no `localSignatures`, since those
 * signatures are for the old funding output.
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
 * Records an unknown splice that we found on chain. If the splice is the first sign of data loss, we also disconnect.
 * After data loss we must ask the peer to force close, and we can make that request only at the start of a new
 * connection.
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

/**
 * Drops the latest entry of `foundSplices`. Either a reorg removed that transaction, or the transaction turned out not
 * to be a splice.
 */
export function forgetFoundSplice({ data: { foundSplices = [] } }: ChannelContext): Step {
  return { data: { foundSplices: foundSplices.length > 1 ? foundSplices.slice(0, -1) : undefined } };
}

/**
 * Records that an output of a suspected splice is not our new funding output. We learn this when the output is spent
 * and the witness does not contain our funding script. The conclusion is permanent, because a reorg cannot change an
 * output's script.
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
 * Returns whether a suspected splice has turned out to be a closing transaction. The event reports that output
 * `outputIndex` of the transaction is not our new funding output. If that output was the last candidate, the
 * transaction cannot be a splice.
 */
export function rulesOutSplice({ foundSplices }: ChannelData, { txid, outputIndex }: OutputRuledOut): boolean {
  const last = foundSplices?.at(-1);
  return last !== undefined && hasTxid(last, txid) && last.outputIndexes.every((index) => index === outputIndex);
}

/**
 * Returns a `fundingSpent` event for the latest entry of `foundSplices`. We suspected that transaction of being a
 * splice. The event makes the channel treat it as the closing transaction instead.
 */
export function asFundingSpent({ foundSplices }: ChannelData): FundingSpent {
  const last = foundSplices?.at(-1);
  if (last === undefined) throw new RangeError('expected a splice that was found');
  return { type: 'fundingSpent', transaction: last.transaction, blockHeight: last.blockHeight, depth: 1 };
}

const hasTxid = ({ transaction }: FoundSplice, txid: Uint8Array): boolean =>
  equals(readTransaction(transaction)?.getHash() ?? new Uint8Array(), txid);

/**
 * Parses a transaction, or returns undefined if `bytes` are invalid. The bytes may be invalid when we replay a
 * channel's journal from an audit file.
 */
export function readTransaction(bytes: Uint8Array): Transaction | undefined {
  try {
    return Transaction.fromBuffer(bytes);
  } catch {
    return undefined;
  }
}
