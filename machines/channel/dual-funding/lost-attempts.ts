/**
 * A backup or a stale database may lack the RBF attempt that opened a dual-funded channel. All attempts pay to the same
 * script, so we can find the funding output on chain. We have no commitment that spends it, so only the peer can close.
 *
 * Anybody can pay to that script as a decoy, but can never spend the output. We pick the largest output, so a decoy has
 * to burn more than the channel's capacity.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import type { Sat } from '../../../protocols/units.ts';
import { isSameOutpoint } from '../../interactive/construction.ts';
import { inputSpending } from '../../onchain/spend.ts';
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData, ChannelFailure } from '../data.ts';
import type { FundingFound } from '../events.ts';
import { peerKeyIn, readTransaction } from '../resolution/found-splices.ts';
import { attemptsOf, isDualFundingPending } from '../splice/attempts.ts';
import { signedOpenings } from './funding-views.ts';

export const FUNDED_UNSEEN: ChannelFailure = {
  code: 'fallen_behind',
  reason: 'this node has lost state: a block holds a funding that it does not remember',
  by: 'local',
};

/** Returns whether the real funding transaction could be one that we have not stored. */
export function mayFindFunding(data: ChannelData): boolean {
  if (data.funding === undefined || (data.fundingSpend ?? data.foundSplices) !== undefined) return false;
  return data.seeksFunding === true || (isDualFundingPending(data) && data.confirmation === undefined);
}

/**
 * Returns whether an output is large enough to be the funding output. An RBF attempt may pay its fee from our
 * contribution, and may omit the peer's.
 */
export function isLargeEnough({ confirmation, dualFunding, fundingSatoshis }: ChannelData, amountSat: Sat): boolean {
  if (confirmation !== undefined) return amountSat > fundingSatoshis;
  const ownSat = dualFunding?.localContributionSat ?? 0n;
  return 2n * amountSat >= (ownSat > 0n ? ownSat : fundingSatoshis);
}

/**
 * Returns whether a transaction that pays to the funding script may be an RBF attempt that we have lost. Splices pay to
 * that script too, and are excluded. Unless data loss is already known, the transaction must double-spend a stored
 * attempt. If we contributed inputs, the transaction must spend one of them. Such a spend proves that we signed the
 * transaction.
 */
export function isLostAttempt(data: ChannelData, transaction: Transaction): boolean {
  if (transaction.ins.some(({ witness }) => peerKeyIn(witness, data.local.fundingPubkey) !== undefined)) return false;
  if (data.seeksFunding === true) return true;
  const txid = transaction.getHash();
  const attempts = attemptsOf(data);
  const ownInputs = attempts.flatMap(({ contribution }) => contribution.inputs);
  if (ownInputs.length > 0) {
    const isSigned = signedOpenings(data).some(({ funding }) => equals(funding.txid, txid));
    return !isSigned && ownInputs.some((outpoint) => inputSpending({ outpoint }, transaction) !== undefined);
  }
  // If we contributed no inputs, the peer can broadcast an attempt without finishing the signature exchange.
  const known = [...attempts.map(({ funding }) => funding), ...(data.abortedSplices ?? [])];
  if (known.some((each) => equals(each.txid, txid))) return false;
  const spent = transaction.ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index }));
  return attempts
    .flatMap((attempt) => readTransaction(attempt.transaction)?.ins ?? [])
    .some(({ hash, index }) => spent.some((each) => isSameOutpoint(each, { txid: hash, outputIndex: index })));
}

/**
 * Switches the channel to the funding output that was found, and treats it as restored from a backup. If the data loss
 * was unknown until now, we disconnect, since we can ask the peer to close only on a new connection.
 */
export function switchToFoundFunding({ data }: ChannelContext, { funding, amountSat }: FundingFound): Step {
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
