/**
 * Finds the funding output of a dual-funded channel after data loss. A backup or a stale database may have no record of
 * the RBF attempt that confirmed. We can still find the funding output on chain, because all attempts pay to the same
 * script. We have no commitment that spends that output, so only the peer can close the channel.
 *
 * An attacker could pay to the same script to create a decoy output, but could never get that money back. Since we pick
 * the largest matching output, misleading us would cost the attacker more than the channel's capacity.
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

/** Returns whether the channel may have been funded by an RBF attempt that is missing from our stored state. */
export function mayFindFunding(data: ChannelData): boolean {
  if (data.funding === undefined || (data.fundingSpend ?? data.foundSplices) !== undefined) return false;
  return data.seeksFunding === true || (isDualFundingPending(data) && data.confirmation === undefined);
}

/**
 * Returns whether an output of `amountSat` is large enough to be the funding output that we are searching for after
 * data loss.
 * - If we have already found a confirmed candidate, `amountSat` must exceed that candidate's amount.
 * - Otherwise `amountSat` must be at least half of our contribution, or half of the capacity if we contributed nothing.
 *
 * We require only half because the channel may have been funded by an RBF attempt that is missing from our stored
 * state. That attempt may have a smaller funding output: it may have paid its fee out of our contribution, and may lack
 * the peer's contribution.
 */
export function isLargeEnough({ confirmation, dualFunding, fundingSatoshis }: ChannelData, amountSat: Sat): boolean {
  if (confirmation !== undefined) return amountSat > fundingSatoshis;
  const ownSat = dualFunding?.localContributionSat ?? 0n;
  return 2n * amountSat >= (ownSat > 0n ? ownSat : fundingSatoshis);
}

/**
 * Returns whether `transaction` may be an RBF attempt that is missing from our stored state. The caller must have
 * checked that `transaction` pays to the funding script. The first matching rule applies:
 * - A splice never qualifies, although splices also pay to the funding script.
 * - If we already know that we lost data (`seeksFunding`), the transaction qualifies.
 * - If we contributed inputs, the transaction qualifies only if it spends one of our inputs. Such a spend proves that
 *   we signed the transaction.
 * - Otherwise the transaction qualifies only if it double-spends a stored attempt.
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
  // We contributed no inputs, so the peer can broadcast a funding attempt without waiting for our tx_signatures. Even
  // an attempt that we recorded as unsigned or aborted can therefore confirm. If that happens, it does not mean that we
  // lost data.
  const known = [...attempts.map(({ funding }) => funding), ...(data.abortedSplices ?? [])];
  if (known.some((each) => equals(each.txid, txid))) return false;
  const spent = transaction.ins.map(({ hash, index }) => ({ txid: hash, outputIndex: index }));
  return attempts
    .flatMap((attempt) => readTransaction(attempt.transaction)?.ins ?? [])
    .some(({ hash, index }) => spent.some((each) => isSameOutpoint(each, { txid: hash, outputIndex: index })));
}

/**
 * Switches the channel to the funding output that we found on chain. From now on, we treat the channel as if it had
 * been restored from a backup.
 *
 * If we have only just learned of the data loss, we also disconnect. We need a new connection in order to send another
 * channel_reestablish, which is how we ask the peer to force close.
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
