/**
 * A backup or an old database may lack the attempt that has opened a dual-funded channel. All attempts pay to the same
 * script, so the chain shows it. This node has no commitment on that funding, and only the peer can close.
 *
 * Anybody may pay to that script, although nobody can spend such an output. So the largest one counts, and a decoy has
 * to burn more than the funding has.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Sat } from '../../../protocols/units.ts';
import { isSameOutpoint } from '../../interactive/construction.ts';
import { inputSpending } from '../../onchain/spend.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData, ChannelFailure } from '../data.ts';
import { peerKeyIn, readTransaction } from '../ending/found-splices.ts';
import type { FundingFound } from '../events.ts';
import { attemptsOf, isOpeningTogether } from '../splice/attempts.ts';
import { signedOpenings } from './fundings.ts';

export const FUNDED_UNSEEN: ChannelFailure = {
  code: 'fallen_behind',
  reason: 'this node has lost state: a block holds a funding that it does not remember',
  by: 'local',
};

/** Tells whether a transaction that the row does not name may turn out to be the channel's funding. */
export function mayFindFunding(data: ChannelData): boolean {
  if (data.funding === undefined || (data.fundingSpend ?? data.foundSplices) !== undefined) return false;
  return data.seeksFunding === true || (isOpeningTogether(data) && data.confirmation === undefined);
}

/** A replacement may take its fee from our contribution, and may lack the peer's. */
export function isLargeEnough({ confirmation, dualFunding, fundingSatoshis }: ChannelData, amountSat: Sat): boolean {
  if (confirmation !== undefined) return amountSat > fundingSatoshis;
  const ownSat = dualFunding?.localContributionSat ?? 0n;
  return 2n * amountSat >= (ownSat > 0n ? ownSat : fundingSatoshis);
}

/**
 * Tells whether a transaction that pays to the funding script may have opened the channel. A splice pays to it too. A
 * node that has its state gives that up only for the replacement of an attempt. If it has coins in the funding, the
 * spend of one proves that it has signed the transaction.
 */
export function isLostAttempt(data: ChannelData, transaction: Transaction): boolean {
  if (transaction.ins.some(({ witness }) => peerKeyIn(witness, data.local.fundingPubkey) !== undefined)) return false;
  if (data.seeksFunding === true) return true;
  const txid = transaction.getHash();
  const attempts = attemptsOf(data);
  const ownCoins = attempts.flatMap(({ contribution }) => contribution.inputs);
  if (ownCoins.length > 0) {
    const isSigned = signedOpenings(data).some(({ funding }) => equals(funding.txid, txid));
    return !isSigned && ownCoins.some((outpoint) => inputSpending({ outpoint }, transaction) !== undefined);
  }
  // Without coins of ours, the peer can broadcast an attempt that it has never completed.
  const known = [...attempts.map(({ funding }) => funding), ...(data.abortedSplices ?? [])];
  if (known.some((each) => equals(each.txid, txid))) return false;
  const spent = transaction.ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index }));
  return attempts
    .flatMap((attempt) => readTransaction(attempt.transaction)?.ins ?? [])
    .some(({ hash, index }) => spent.some((each) => isSameOutpoint(each, { txid: hash, outputIndex: index })));
}

/**
 * Makes the row that of a channel from a backup, on this funding. A channel that did not know of its loss hangs up, since
 * only a new connection asks for the close.
 */
export function takeUpFoundFunding({ data }: ChannelContext, { funding, amountSat }: FundingFound): Step {
  const found = { funding, fundingSatoshis: amountSat };
  if (data.isRecovered) return { data: found };
  const told = data.failure === undefined ? [{ type: 'channelFailed', failure: FUNDED_UNSEEN } as const] : [];
  return {
    data: {
      ...found,
      isRecovered: true,
      seeksFunding: true,
      toLocalMsat: 0n,
      toRemoteMsat: 0n,
      localSignatures: undefined,
      openingAttempts: undefined,
      abortedSplices: undefined,
      spliceRequest: undefined,
      spliceConstruction: undefined,
      failure: FUNDED_UNSEEN,
    },
    effects: [...told, { type: 'disconnect', reason: FUNDED_UNSEEN.reason }],
  };
}
